package remote

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/text"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer/repair"
)

// maxListed bounds the paths or ids in the description of an action.
const maxListed = 10

// describe returns the action that a request stands for, or "". gRPC passes the request without a type.
func describe(method string, req any) string {
	return strings.Join(slices.DeleteFunc(actionWords(method, req), func(s string) bool { return s == "" }), " ")
}

// actionWords returns a request like the arguments of its command, and never a secret. It returns nothing for a request
// that only reads, or does what the daemon does by itself, and for a lock, which is renewed every few seconds.
func actionWords(method string, req any) []string {
	switch r := req.(type) {
	case *pb.ConflictsRequest:
		if r.GetAction() != "list" {
			return []string{"conflicts", r.GetAction(), when(r.GetAll(), "--all"), listed(r.GetIds())}
		}
	case *pb.ResolveRequest:
		if !strings.HasPrefix(r.GetAction(), repair.Preview) {
			return []string{r.GetAction(), when(r.GetForce(), "--force"), option("--tree", r.GetTree()), listed(r.GetPaths())}
		}
	case *pb.HoldTreeRequest:
		return []string{"hold", when(r.GetEnd(), "--end"), r.GetTree() + when(r.GetRevision() > 0, fmt.Sprint("@", r.GetRevision()))}
	case *pb.DrainRequest:
		stops := !r.GetStay() && !r.GetUndo()
		return []string{
			"drain", when(r.GetStay(), "--stay"), when(r.GetUndo(), "--undo"), when(r.GetForce(), "--force"),
			when(stops, "--for "+time.Duration(r.GetForNs()).String()),
		}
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
		rules := lists.Map(r.GetRules(), func(rule *pb.Rule) string { return rule.GetKey() + "=" + rule.GetValue() })
		return []string{"set the rules of", text.Quote(r.GetTree()), "to", listed(rules), when(len(rules) == 0, "none")}
	case *pb.BeginDeploymentRequest:
		return []string{"deploy begin", option("--tree", r.GetHeader().GetTree())}
	case *pb.CommitDeploymentRequest:
		guarded := method == pb.Local_CommitGuardedDeployment_FullMethodName
		return []string{"deploy commit", option("--tree", r.GetHeader().GetTree()), when(guarded, "--guard")}
	case *pb.AbortDeploymentRequest:
		return []string{"deploy abort", option("--tree", r.GetTree())}
	case *pb.LeaveRequest:
		return []string{"leave", when(r.GetForce(), "--force")}
	case *pb.RemoveNodeRequest:
		if method != pb.Local_PreviewRemoveNode_FullMethodName {
			return []string{"remove", r.GetNode(), when(r.GetForce(), "--force")}
		}
	case *pb.NodeRoleRequest:
		return []string{"set the role of", r.GetNode(), "to", r.GetRole(), when(r.GetRole() == "", "automatic")}
	case *pb.TransferLeaderRequest:
		return []string{"transfer", r.GetNode()}
	case *pb.RotateCARequest:
		return []string{"rotate-ca", when(r.GetFinish(), "--finish")}
	case *pb.AddTargetRequest:
		return []string{"targets add", r.GetTarget().GetName()}
	case *pb.RemoveTargetRequest:
		return []string{"targets remove", r.GetName()}
	case *pb.SettingsRequest:
		return []string{when(r.GetReload(), "reload the settings")}
	case *pb.PutSecret: // the offer that `up` makes at each start never replaces a secret
		return []string{when(!r.GetOnlyFirst(), "secret rotate")}
	case *pb.TokenRequest:
		return []string{"token"}
	case *pb.RevokeTokenRequest:
		return []string{"token revoke"}
	case *pb.RevokeSecrets:
		return []string{"secret revoke"}
	case *pb.OpenPageRequest:
		return []string{"open"}
	case *pb.ClosePageRequest:
		return []string{"end the sessions of the page"}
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
	words := lists.Map(items[:min(len(items), maxListed)], func(item S) string { return text.Quote(string(item)) })
	return strings.Join(words, " ") + when(len(items) > maxListed, fmt.Sprintf(" and %d more", len(items)-maxListed))
}
