package release

import "context"

// PauseHooks waits for the hooks that run, and starts no other until resume is called. So the tree can be
// closed without killing one. After an error nothing is paused. Calls must not overlap.
func (g *Gate) PauseHooks(ctx context.Context) (resume func(), err error) {
	resumeApply := func() {}
	if r := g.hooks; r != nil {
		r.paused.Store(true)
		resumeApply = func() { r.paused.Store(false); r.wake.Send() }
		if err := r.awaitIdle(ctx); err != nil {
			resumeApply()
			return nil, err
		}
	}
	if g.judge == nil {
		return resumeApply, nil
	}
	if !g.judge.takeTurn(ctx) {
		resumeApply()
		return nil, ctx.Err()
	}
	return func() { g.judge.endTurn(); resumeApply() }, nil
}
