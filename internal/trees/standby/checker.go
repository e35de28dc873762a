package standby

import (
	"context"
	"net/url"
	"slices"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/periodic"
	"github.com/gatesync/gatesync/internal/kinds/webprobe"
	"github.com/gatesync/gatesync/internal/rollout/turn"
)

// answerTimeout is how long a step waits for each answer of the gateway.
const answerTimeout = 5 * time.Second

// checker finds out whether the gateway answers. A slow health hook runs on beside the steps, because the other
// members rely only on a recent report.
type checker struct {
	programs programs
	patience time.Duration

	verdict    chan bool // of the hook that runs, or nil
	stop       func()
	passedLast bool
}

// ask returns Healthy, Ailing or Silent. heard is false unless the gateway has answered.
func (a *checker) ask(ctx context.Context, hooks config.Hooks) (g turn.Gateway, heard bool) {
	if a.verdict == nil {
		verdict := make(chan bool, 1)
		a.verdict = verdict
		a.stop = periodic.InBackground(ctx, func(ctx context.Context) { verdict <- a.programs.isHealthy(ctx, hooks) })
	}

	select {
	case passed := <-a.verdict:
		a.forget()
		a.passedLast = passed
		if passed {
			return turn.Healthy, true
		}
	case <-time.After(a.patience):
	}

	g, heard = a.askTop(ctx, hooks.Health)
	a.passedLast = a.passedLast && g != turn.Silent
	if a.passedLast { // until the slow hook says otherwise
		return turn.Healthy, heard
	}
	return g, heard
}

// forget ends the hook that runs, and drops what earlier ones have found.
func (a *checker) forget() {
	if a.verdict != nil {
		a.stop()
	}
	a.verdict = nil
	a.passedLast = false
}

// askTop tells Silent from Ailing. A command without a URL does not prove silence.
func (a *checker) askTop(ctx context.Context, hook string) (g turn.Gateway, heard bool) {
	words, _ := config.CommandWords(hook) // validated
	at := slices.IndexFunc(words, config.IsURL)
	if at < 0 {
		return turn.Ailing, false
	}
	health, err := url.Parse(words[at])
	if err != nil {
		return turn.Ailing, false
	}

	if webprobe.IsSilent(ctx, health, a.patience) {
		return turn.Silent, false
	}
	return turn.Ailing, true
}

// withoutUnit completes the result of ask if systemd is not asked. A gateway of which only a failing command is known
// may not run at all, so no other one may count on it. A failed mount explains the failure, and systemd is asked soon.
func withoutUnit(asked turn.Gateway, heard, stranded bool) turn.Gateway {
	if asked == turn.Ailing && !heard && !stranded {
		return turn.Unknown
	}
	return asked
}
