package remote

import (
	"fmt"
	"strings"
	"time"

	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/policy/repair"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// This file words the actions of the table in calls.go.

// maxListed bounds the paths or ids in the description of an action.
const maxListed = 10

func conflictsAction(r *pb.ConflictsRequest) []string {
	if r.GetAction() != "list" {
		return []string{"conflicts", r.GetAction(), when(r.GetAll(), "--all"), listed(r.GetIds())}
	}
	return nil
}

func resolveAction(r *pb.ResolveRequest) []string {
	if strings.HasPrefix(r.GetAction(), repair.Preview) {
		return nil
	}
	return []string{r.GetAction(), when(r.GetForce(), "--force"), option("--tree", r.GetTree()), listed(r.GetPaths())}
}

func holdTreeAction(r *pb.HoldTreeRequest) []string {
	return []string{"hold", when(r.GetEnd(), "--end"), r.GetTree() + when(r.GetRevision() > 0, fmt.Sprint("@", r.GetRevision()))}
}

func drainAction(r *pb.DrainRequest) []string {
	stops := !r.GetStay() && !r.GetUndo()
	return []string{
		"drain", when(r.GetStay(), "--stay"), when(r.GetUndo(), "--undo"), when(stops, "--for "+time.Duration(r.GetForNs()).String()),
	}
}

func moveTreeAction(r *pb.MoveTreeRequest) []string {
	if !r.GetDryRun() {
		return []string{"move", option("--tree", r.GetTree()), when(r.GetBack(), "--back"), r.GetDir()}
	}
	return nil
}

func steerRolloutAction(r *pb.SteerRolloutRequest) []string {
	return []string{"rollout", r.GetAction(), option("--tree", r.GetTree())}
}

func proposeChangesetAction(r *pb.ProposeChangesetRequest) []string {
	// Programs name no author. They may commit many times a second, and the log has their revisions.
	if h := r.GetHeader(); h.GetAuthor() != "" {
		return []string{"commit", option("--tree", h.GetTree()), option("--message", h.GetMessage())}
	}
	return nil
}

func setRulesAction(r *pb.PutRules) []string { // it has all rules that the tree gets
	var rules []string
	for _, rule := range r.GetRules() {
		rules = append(rules, rule.GetKey()+"="+rule.GetValue())
	}
	return []string{"set the rules of", text.Quote(r.GetTree()), "to", listed(rules), when(len(rules) == 0, "none")}
}

func beginDeploymentAction(r *pb.BeginDeploymentRequest) []string {
	return []string{"deploy begin", option("--tree", r.GetHeader().GetTree())}
}

func commitGuardedDeploymentAction(r *pb.CommitDeploymentRequest) []string {
	return append(commitDeploymentAction(r), "--guard")
}

func commitDeploymentAction(r *pb.CommitDeploymentRequest) []string {
	return []string{"deploy commit", option("--tree", r.GetHeader().GetTree())}
}

func abortDeploymentAction(r *pb.AbortDeploymentRequest) []string {
	return []string{"deploy abort", option("--tree", r.GetTree())}
}

func leaveAction(r *pb.LeaveRequest) []string {
	return []string{"leave", when(r.GetForce(), "--force")}
}

func removeNodeAction(r *pb.RemoveNodeRequest) []string {
	return []string{"remove", r.GetNode(), when(r.GetForce(), "--force")}
}

func nodeRoleAction(r *pb.NodeRoleRequest) []string {
	return []string{"set the role of", r.GetNode(), "to", r.GetRole(), when(r.GetRole() == "", "automatic")}
}

func transferLeaderAction(r *pb.TransferLeaderRequest) []string {
	return []string{"transfer", r.GetNode()}
}

func rotateCAAction(r *pb.RotateCARequest) []string {
	return []string{"rotate-ca", when(r.GetFinish(), "--finish")}
}

func addTargetAction(r *pb.AddTargetRequest) []string {
	return []string{"targets add", r.GetTarget().GetName()}
}

func removeTargetAction(r *pb.RemoveTargetRequest) []string {
	return []string{"targets remove", r.GetName()}
}

func settingsAction(r *pb.SettingsRequest) []string {
	return []string{when(r.GetReload(), "reload the settings")}
}

func when(condition bool, word string) string {
	if condition {
		return word
	}
	return ""
}

func option(flag, value string) string { return when(value != "", flag+" "+text.Quote(value)) }

func listed[S string | []byte](items []S) string {
	var words []string
	for _, item := range items[:min(len(items), maxListed)] {
		words = append(words, text.Quote(string(item)))
	}
	return strings.Join(words, " ") + when(len(items) > maxListed, fmt.Sprintf(" and %d more", len(items)-maxListed))
}
