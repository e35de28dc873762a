package up

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/node/datadir"
	"github.com/gatesync/gatesync/transport"
)

// CheckRun refuses a clone that `gatesync run` starts. It changes nothing. Its list is o.Members, or else the seeds.
func CheckRun(ctx context.Context, o Options) error {
	d := datadir.Dir(o.Config.DataDir)
	node, err := d.ReadNode()
	if err != nil {
		return nil // the daemon reports it
	}
	former := node.Seeds
	if former == nil { // this version has not run here yet
		saved, err := config.Load(string(d), config.Source{})
		if err != nil {
			return nil // the settings are complete only with the variables
		}
		former = saved.Seeds
	}
	var listed []string
	if datadir.ReadJSON(d.ListPath(), &listed) == nil {
		former = slices.Concat(former, listed)
	}
	if len(o.Members) == 0 {
		o.Members = o.Config.Seeds
	}
	if len(o.Members) == 0 || overlap(former, o.Members) {
		return nil
	}
	if !o.Join.Secret.IsZero() {
		return refuseClone(ctx, o, former)
	}
	if address, _, err := datadir.AddressToward(o.Config, "", node.Address, o.Members); err != nil || address == node.Address {
		return nil // a member with a wrong seed keeps running, and reports two clusters
	}
	ids := clustersAt(ctx, spellings(ctx, o.Members))
	if other := cmp.Or(ids...); other != "" && !slices.Contains(ids, node.Cluster) {
		return fmt.Errorf("%s belongs to cluster %s, but this machine has a new address, and its new list %s leads only to another cluster. "+
			cloneAdvice, string(d), node.Cluster, strings.Join(o.Members, ","))
	}
	return nil
}

// cloneAdvice ends a format whose first arguments are the data directory and the cluster.
const cloneAdvice = "This machine seems to be a clone, so it does not connect.\n" +
	"For another cluster, remove %[1]s and the .gatesync directory in each tree, and run `gatesync up`. The trees keep their files.\n" +
	"To stay in cluster %[2]s, start once with the former list"

// clustersAt returns the id of the cluster at each address, or "" where none answers.
func clustersAt(ctx context.Context, addresses []string) []string {
	ids := make([]string, len(addresses))
	var calls sync.WaitGroup
	for i, address := range addresses {
		calls.Go(func() {
			if id, err := transport.ClusterAt(ctx, address); err == nil {
				ids[i] = id
			}
		})
	}
	calls.Wait()
	return ids
}
