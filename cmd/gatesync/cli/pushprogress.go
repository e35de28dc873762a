package cli

import (
	"github.com/gatesync/gatesync/fallback/target"
	"github.com/gatesync/gatesync/work"
)

// phases names the work of each phase of a push.
var phases = map[string]string{"look": "compare files", "send": "send content", "apply": "put files in place"}

// showPush displays the latest figures of a push.
func (p *progress) showPush(x target.Progress) {
	p.set(phases[x.Phase], x.Tree,
		work.Amount{Items: uint64(x.Done), Bytes: uint64(x.Bytes)}, work.Amount{Items: uint64(x.Total), Bytes: uint64(x.Of)}, x.Wire)
}
