package up

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/datadir"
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
	f, err := readCloneFacts(ctx, o, former)
	if err != nil {
		return err
	}
	if f.newList && o.Join.Secret.IsZero() {
		address, _, err := datadir.AddressToward(o.Config, "", node.Address, o.Members)
		if f.newAddress = err == nil && address != node.Address; f.newAddress {
			ids := await.All(spellings(ctx, o.Members), func(address string) string {
				id, _ := transport.ClusterAt(ctx, address) // "" where no cluster answers
				return id
			})
			f.onlyOthers = cmp.Or(ids...) != "" && !slices.Contains(ids, node.Cluster)
		}
	}
	return f.refusal(o, node.Cluster)
}

// cloneFacts compare the list and the credentials of a start with the node's cluster. A fact that is not known is false.
type cloneFacts struct {
	token       tokenFacts
	newList     bool // the node has not been started with one of the listed addresses before
	listsMember bool // a listed address is that of a member, or another spelling of a former one
	otherSecret bool // the cluster has secrets, and the given one is not among them
	newAddress  bool // this machine has another address than the node had
	onlyOthers  bool // the list leads to another cluster, and not to the node's
}

// refusal returns an error if this machine is meant for another cluster than own. A member with only a
// wrong list keeps running, and reports two clusters.
func (f cloneFacts) refusal(o Options, own string) error {
	dir, list := o.Config.DataDir, strings.Join(o.Members, ",")
	switch {
	case f.token.foreign():
		return fmt.Errorf("the token is of another cluster: this node belongs to cluster %s, and nothing was changed.\n"+
			"To join the other cluster, stop the daemon, remove %s and the .gatesync directory in each tree, and run this command again. "+
			"The trees keep their files.\nTo stay, omit the token", own, dir)
	case f.newList && f.otherSecret && !f.listsMember:
		return fmt.Errorf("%s belongs to cluster %s, which has neither the list %s nor this secret. "+
			cloneAdvice+" or the former secret", dir, own, list)
	case f.newList && f.newAddress && f.onlyOthers:
		return fmt.Errorf("%s belongs to cluster %s, but this machine has a new address, and its new list %s leads only to another cluster. "+
			cloneAdvice, dir, own, list)
	}
	return nil
}

// cloneAdvice ends a format whose first arguments are the data directory and the cluster.
const cloneAdvice = "This machine seems to be a clone, so it does not connect.\n" +
	"For another cluster, remove %[1]s and the .gatesync directory in each tree, and run `gatesync up`. The trees keep their files.\n" +
	"To stay in cluster %[2]s, start once with the former list"
