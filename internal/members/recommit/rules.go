package recommit

import (
	"google.golang.org/protobuf/proto"

	"github.com/gatesync/gatesync/internal/base/lists"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer/rules"
)

// rules repeats the oldest change of the rules that the cluster lacks. It keeps its id, so that no node repeats it again.
func (c Comparison) rules() []*pb.Command {
	later := c.Present.RuleChanges
	known := lists.SetOf(later, func(change *pb.RuleChange) string { return change.GetPut().GetId() })
	isTrimmed := len(later) > 0 && later[0].GetVersion() > 1

	lost, isFound := lists.Find(c.Old.RuleChanges, func(change *pb.RuleChange) bool {
		mayBeTrimmed := isTrimmed && change.GetTimeNs() <= later[0].GetTimeNs()
		return !known[change.GetPut().GetId()] && !mayBeTrimmed && c.knowsTree(change.GetPut().GetTree())
	})
	if !isFound {
		return nil
	}

	put := proto.CloneOf(lost.GetPut())
	present := rules.Find(c.Present.Rules.GetTrees(), put.GetTree())
	before, after := rules.FromProto(lost.GetBefore()), rules.FromProto(put.GetRules())
	put.Rules = rules.FromProto(present.GetRules()).WithChange(before, after).Proto()
	put.Expected = present.GetVersion()
	return []*pb.Command{{TimeNs: lost.GetTimeNs(), Do: &pb.Command_PutRules{PutRules: put}}}
}
