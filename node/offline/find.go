package offline

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/datadir"
	"github.com/gatesync/gatesync/internal/host/platform"
	"github.com/gatesync/gatesync/internal/kinds/kind"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/transport"
)

// FoundTree is a tree that a joiner did not name and found in the cluster.
type FoundTree struct {
	Name string `json:"name"`
	Path string `json:"path"`
}

// findSettings completes the settings of a joiner from a member's answer, as far as o asks
// for that. It does not change cfg.
func findSettings(ctx context.Context, cfg config.Config, tok transport.Token, o JoinOptions) (config.Config, []FoundTree, error) {
	if o.Again || !o.FindTrees && !o.FindName && !o.Witness && len(o.Optional) == 0 {
		return cfg, nil, nil
	}
	res, err := describe(ctx, datadir.Dir(cfg.DataDir), tok, o)
	if err != nil {
		return cfg, nil, err
	}
	if o.Witness {
		own, _, err := datadir.AddressToward(cfg, "", "", []string{o.Via})
		if err != nil {
			return cfg, nil, err
		}
		here, err := net.InterfaceAddrs()
		if err == nil {
			err = checkWitness(ctx, withoutPredecessor(res.GetRaftAddresses(), own, o.Via), here)
		}
		if err != nil {
			return cfg, nil, err
		}
	}
	if o.FindName {
		cfg.Name = text.FreeName(cfg.Name, res.GetNames())
	}
	var inCluster []string
	for _, t := range res.GetTrees() {
		inCluster = append(inCluster, t.GetName())
	}
	cfg.Trees = kind.JoinerTrees(cfg.Trees, o.Optional, inCluster)
	if !o.FindTrees {
		if len(o.Optional) > 0 && o.CheckFound != nil {
			return cfg, nil, o.CheckFound(cfg.Trees)
		}
		return cfg, nil, nil
	}
	found, err := missingTrees(cfg.Trees, res.GetTrees())
	if err != nil {
		return cfg, nil, err
	}
	cfg.Trees = slices.Clone(cfg.Trees)
	for _, t := range found {
		cfg.Trees = append(cfg.Trees, config.Tree{Name: t.Name, Path: t.Path})
	}
	if o.Equip != nil {
		kinds := map[string]string{}
		for _, t := range res.GetTrees() {
			kinds[t.GetName()] = t.GetGateway()
		}
		o.Equip(&cfg, kinds)
	}
	if o.CheckFound != nil {
		if err := o.CheckFound(cfg.Trees); err != nil {
			return cfg, nil, err
		}
	}
	if err := checkFound(cfg, found); err != nil {
		return cfg, nil, err
	}
	return cfg, found, cfg.Validate()
}

// describe asks a member about the cluster. The node shows the key with which it will join,
// because an earlier join may have used the token already.
func describe(ctx context.Context, d datadir.Dir, tok transport.Token, o JoinOptions) (*pb.DescribeResponse, error) {
	j, err := beginJoin(d)
	if err != nil {
		return nil, err
	}
	csr, err := transport.NewCSR(j.Key)
	if err != nil {
		return nil, err
	}
	req := &pb.DescribeRequest{TokenId: tok.ID, Secret: tok.Secret, CsrDer: csr}
	return askMember[pb.DescribeResponse](ctx, o.Via, tok, pb.JoinInfo_Describe_FullMethodName, req)
}

// withoutPredecessor leaves out the member at the joiner's own address, unless that has just answered.
// A rebuilt machine takes that member's place, so it gets no second vote.
func withoutPredecessor(members []string, own, via string) []string {
	return slices.DeleteFunc(slices.Clone(members), func(m string) bool { return m == own && m != via })
}

// checkWitness refuses a witness on the machine of another member, because the cluster would
// lose both votes with that machine. here has this machine's addresses. Members with loopback
// addresses are a trial on one machine.
func checkWitness(ctx context.Context, members []string, here []net.Addr) error {
	for _, m := range members {
		host, _, err := net.SplitHostPort(m)
		if ip := net.ParseIP(host); err != nil || host == "localhost" || ip != nil && ip.IsLoopback() {
			continue
		}
		ips, err := net.DefaultResolver.LookupIPAddr(ctx, host) // fails for a name that only other machines know
		if err == nil && slices.ContainsFunc(ips, func(ip net.IPAddr) bool { return ip.IP.IsLoopback() || platform.HasIP(here, ip.IP) }) {
			return fmt.Errorf("the member at %s is on this machine, too, so one failure would take two votes, and the cluster would stop: let the witness join on another machine, which may be small", m)
		}
	}
	return nil
}

// missingTrees returns the trees of the cluster that the settings do not name, as far as the member has them.
func missingTrees(have []config.Tree, all []*pb.DescribedTree) (found []FoundTree, err error) {
	var nowhere []string
	for _, t := range all {
		switch {
		case slices.ContainsFunc(have, func(h config.Tree) bool { return h.Name == t.GetName() }):
		case t.GetPath() == "":
			nowhere = append(nowhere, "--tree "+t.GetName()+"=PATH")
		default:
			found = append(found, FoundTree{Name: t.GetName(), Path: t.GetPath()})
		}
	}
	if len(nowhere) > 0 && len(have)+len(found) == 0 {
		return nil, fmt.Errorf("that member is a witness, which has no tree itself, so it cannot say where yours belong: add %s", strings.Join(nowhere, " "))
	}
	return found, nil
}

// checkFound refuses a found directory that a node of a cluster uses already. The member may
// run on this machine, or the directory may lie on a mount that several gateways share. Only
// the operator knows which.
func checkFound(cfg config.Config, found []FoundTree) error {
	for _, t := range found {
		_, clusters, err := datadir.CheckRoots(config.Config{DataDir: cfg.DataDir, Trees: []config.Tree{{Name: t.Name, Path: t.Path}}})
		if err != nil {
			return err
		}
		if len(clusters) > 0 {
			return fmt.Errorf("a node has used %s for tree %s already. If that was this machine's earlier node, or the gateways share it as a mount, add --tree %[2]s=%[1]s. If another node of this machine uses it, name another directory there, or join without a tree, as a --witness", t.Path, t.Name)
		}
	}
	return nil
}
