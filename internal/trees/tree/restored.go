package tree

import (
	"context"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/syncer/loop"
)

const (
	// inquiryTimeout bounds the wait for the other trees, one of which may hang.
	inquiryTimeout  = 15 * time.Second
	inquiryInterval = 50 * time.Millisecond
)

// otherTreeRestored waits until the other trees have judged their old files, and reports whether one was restored.
func (p *parts) otherTreeRestored(ctx context.Context) (restored bool) {
	ctx, cancel := context.WithTimeout(ctx, inquiryTimeout)
	defer cancel()

	_ = await.Poll(ctx, inquiryInterval, func() bool { // after the timeout, this tree decides alone
		judged := await.IsClosed(p.node.Trees.Opened())
		for _, t := range p.node.Trees.All() {
			if t.Config.Name == p.name {
				continue
			}
			st, err := t.Syncer.LoopStatus(ctx)
			judged = judged && err == nil && !st.Inquiring
			restored = restored || len(st.Noted[loop.GuardRestored]) > 0
		}
		return judged || restored
	})
	return restored
}
