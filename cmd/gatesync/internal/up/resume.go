package up

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/datadir"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore"
)

// Resume checks the list, the token and the secret with which an existing node starts. It refuses a clone that is
// meant for another cluster. Otherwise it saves the list, and lets `advertise` follow it.
func Resume(ctx context.Context, o Options) error {
	d := datadir.Dir(o.Config.DataDir)
	var saved []string
	former := o.Config.Seeds
	if datadir.ReadJSON(d.ListPath(), &saved) == nil {
		former = saved
	}
	f, err := readCloneFacts(ctx, o, former)
	if err != nil {
		return err
	}
	f.token = readTokenFacts(ctx, o, f.newList)
	node, _ := d.ReadNode() // the daemon reports a failure
	if err := f.refusal(o, node.Cluster); err != nil {
		return err
	}
	if len(o.Members) == 0 || slices.Equal(saved, o.Members) {
		return nil
	}
	err = followList(ctx, o, former)
	if err == nil {
		err = saveList(d, d.ListPath(), o.Members)
	}
	if err != nil { // a full disk must not keep the node from serving
		fmt.Fprintf(o.Progress, "cannot store the new list of addresses: %v\n", err)
	}
	return nil
}

// saveList gives the file to the owner of the node, because root runs `up --service` for another user.
func saveList(d datadir.Dir, file string, words []string) error {
	if err := datadir.WriteJSON(file, words); err != nil || os.Geteuid() != 0 {
		return err
	}
	var node syscall.Stat_t
	if err := syscall.Stat(d.NodePath(), &node); err != nil {
		return err
	}
	return os.Lchown(file, int(node.Uid), int(node.Gid))
}

// readCloneFacts compares the list with the former one. If it is new, it compares it and the secret with the log.
func readCloneFacts(ctx context.Context, o Options, former []string) (cloneFacts, error) {
	f := cloneFacts{newList: len(o.Members) > 0 && !overlap(former, o.Members)}
	if !f.newList || o.Join.Secret.IsZero() {
		return f, nil
	}
	d := datadir.Dir(o.Config.DataDir)
	lock, err := d.Lock()
	if err != nil {
		return f, nil // the daemon runs already, or reports the cause
	}
	defer lock.Close()
	log, err := raftstore.Replay(d.Raft(), 0, 0, func(raftstore.Tailing) {})
	if err != nil {
		return f, nil // the daemon reports or replaces a damaged log
	}
	id, _, _ := log.Machine.Cluster()
	given, err := o.Join.Secret.Verifier(id)
	if err != nil {
		return f, err
	}
	secrets := log.Machine.Secrets().GetSecrets()
	if len(secrets) == 0 || slices.ContainsFunc(secrets, func(s *pb.StoredSecret) bool { return bytes.Equal(s.GetJoinKey(), given.JoinKey) }) {
		return f, nil
	}
	known := slices.Clone(former)
	for _, m := range log.Machine.Members() {
		known = append(known, m.Address)
	}
	f.otherSecret, f.listsMember = true, overlap(spellings(ctx, known), spellings(ctx, o.Members))
	return f, nil
}

func overlap(a, b []string) bool {
	return slices.ContainsFunc(a, func(address string) bool { return slices.Contains(b, address) })
}

func resolved(ctx context.Context, addresses []string) list {
	l := listOfAddresses(addresses)
	l.resolve(ctx)
	return l
}

// spellings returns the addresses together with those that their names stand for.
func spellings(ctx context.Context, addresses []string) (all []string) {
	for _, e := range resolved(ctx, addresses) {
		all = append(all, e.address)
		for _, ip := range e.ips {
			all = append(all, ip.String())
		}
	}
	return all
}

// followList replaces an advertised address that came from a former list by this node's entry in the new one.
func followList(ctx context.Context, o Options, former []string) error {
	cfg := o.Config
	if !slices.Contains(slices.Concat(former, cfg.Seeds), cfg.Advertise) || slices.Contains(o.Members, cfg.Advertise) {
		return nil
	}
	me := identify(ctx, cfg, machineName(ctx))
	seats := resolved(ctx, o.Members).seats(me)
	me.findByName(seats, "")
	i := slices.IndexFunc(seats, func(s seat) bool { return s.self })
	if i < 0 {
		return nil
	}
	if err := config.Set(cfg.DataDir, "seeds", strings.Join(o.Members, ",")); err != nil {
		return err
	}
	fmt.Fprintf(o.Progress, "the list has this node at %s, so it no longer advertises %s\n", seats[i].address, cfg.Advertise)
	if seats[i].grouped || len(o.Members) == 1 { // as for a new node
		return config.Unset(cfg.DataDir, "advertise")
	}
	return config.Set(cfg.DataDir, "advertise", seats[i].address)
}
