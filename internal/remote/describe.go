package remote

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gatesync/gatesync/internal/text"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// maxListed bounds the paths or ids in the description of an action.
const maxListed = 10

// describe returns a request like the arguments of its command, or "" if it changes nothing. It never
// returns a secret.
func describe(req any) string {
	return strings.Join(slices.DeleteFunc(append(treeAction(req), clusterAction(req)...), func(s string) bool { return s == "" }), " ")
}

func treeAction(req any) []string {
	switch r := req.(type) {
	case *pb.ResolveRequest:
		return []string{r.GetAction(), option("--tree", r.GetTree()), listed(r.GetPaths())}
	case *pb.ConflictsRequest:
		if r.GetAction() != "list" {
			return []string{"conflicts", r.GetAction(), when(r.GetAll(), "--all"), listed(r.GetIds())}
		}
	case *pb.HoldTreeRequest:
		return []string{"hold", when(r.GetEnd(), "--end"), r.GetTree() + when(r.GetRevision() > 0, fmt.Sprint("@", r.GetRevision()))}
	case *pb.MoveTreeRequest:
		if !r.GetDryRun() {
			return []string{"move", option("--tree", r.GetTree()), when(r.GetBack(), "--back"), r.GetDir()}
		}
	case *pb.SteerRolloutRequest:
		return []string{"rollout", r.GetAction(), option("--tree", r.GetTree())}
	case *pb.ProposeChangesetRequest:
		// Programs name no author. They may commit many times a second, and the log has their revisions.
		if h := r.GetHeader(); h.GetAuthor() != "" {
			return []string{"commit", option("--tree", h.GetTree()), option("--message", h.GetMessage())}
		}
	case *pb.PutRules: // it has all rules that the tree gets
		var rules []string
		for _, rule := range r.GetRules() {
			rules = append(rules, rule.GetKey()+"="+rule.GetValue())
		}
		return []string{"set the rules of", text.Quote(r.GetTree()), "to", listed(rules), when(len(rules) == 0, "none")}
	case *pb.BeginDeploymentRequest:
		return []string{"deploy begin", option("--tree", r.GetHeader().GetTree())}
	case *pb.CommitDeploymentRequest:
		return []string{"deploy commit", option("--tree", r.GetHeader().GetTree())}
	case *pb.AbortDeploymentRequest:
		return []string{"deploy abort", option("--tree", r.GetTree())}
	}
	return nil
}

func clusterAction(req any) []string {
	switch r := req.(type) {
	case *pb.DrainRequest:
		stops := !r.GetStay() && !r.GetUndo()
		return []string{
			"drain", when(r.GetStay(), "--stay"), when(r.GetUndo(), "--undo"), when(stops, "--for "+time.Duration(r.GetForNs()).String()),
		}
	case *pb.LeaveRequest:
		return []string{"leave", when(r.GetForce(), "--force")}
	case *pb.RemoveNodeRequest:
		return []string{"remove", r.GetNode(), when(r.GetForce(), "--force")}
	case *pb.NodeRoleRequest:
		return []string{"set the role of", r.GetNode(), "to", r.GetRole(), when(r.GetRole() == "", "automatic")}
	case *pb.TransferLeaderRequest:
		return []string{"transfer", r.GetNode()}
	case *pb.RotateCARequest:
		return []string{"rotate-ca", when(r.GetFinish(), "--finish")}
	case *pb.TokenRequest:
		return []string{"token"}
	case *pb.RevokeTokenRequest:
		return []string{"token revoke"}
	case *pb.PutSecret:
		return []string{"secret rotate"}
	case *pb.RevokeSecrets:
		return []string{"secret revoke"}
	case *pb.AddTargetRequest:
		return []string{"targets add", r.GetTarget().GetName()}
	case *pb.RemoveTargetRequest:
		return []string{"targets remove", r.GetName()}
	case *pb.OpenPageRequest:
		return []string{"open"}
	case *pb.ClosePageRequest:
		return []string{"end the sessions of the page"}
	case *pb.SettingsRequest:
		return []string{when(r.GetReload(), "reload the settings")}
	}
	return nil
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
