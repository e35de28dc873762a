package diagnosis

import (
	"cmp"
	"fmt"
	"time"

	"github.com/gatesync/gatesync/syncer/deploy"
)

// deploying returns the finding about a tree that has a deployment.
func deploying(r deploy.Record) Finding {
	f := Finding{Code: TreeDeploying, Severity: Warning, Title: r.Describe()}
	f.Detail = fmt.Sprintf("%s began %s", cmp.Or(r.Author, "A user"), r.ID)
	if r.Message != "" {
		f.Detail += fmt.Sprintf(" (%q)", r.Message)
	}
	f.Detail += ". Nothing leaves this node, and changes of other nodes wait."
	switch {
	case r.Phase == deploy.Aborting:
		f.Detail = lines(f.Detail, "It was aborted: "+r.Why)
		f.Command, f.Advice = "gatesync deploy abort", "This command waits until the tree is put back, or says what is in the way."
	case r.Phase != deploy.Open:
	case r.Attached:
		f.Advice = "It ends with its command, or at " + timestamp(r.Deadline, time.Local) + ". `gatesync deploy abort` stops it."
	default:
		f.Advice = "`gatesync deploy commit` or `gatesync deploy abort` ends it. It is aborted at " + timestamp(r.Deadline, time.Local) + "."
	}
	return f
}
