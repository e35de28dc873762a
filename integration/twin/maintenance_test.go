package twin

import (
	"errors"
	"math/rand/v2"
	"slices"
	"time"
)

// This file has the operator who drains, kills and slowly starts gateways, and the choice of the balancer.

// streamOfMaintenance has those choices, so that they change no other step of a seed.
const streamOfMaintenance = 11

// drainTime is each of the pauses of the guide's rolling restart: after a drain, and after its end.
const drainTime = 15 * time.Second

// addMaintenance chooses the balancer of a random story. If no operator acts in it yet, one may do so now.
func (s *story) addMaintenance(seed uint64) {
	p := &person{dice: dice{rand.New(rand.NewPCG(seed, streamOfMaintenance))}, story: s, name: "ops"}
	if kind := pick(p.dice, withOneCheck, withOneCheck, telling, untelling); s.balancer != onlyPorts {
		s.balancer = kind
	}
	if slices.Contains(s.people(), p.name) || !p.percent(50) {
		return
	}

	start := func() time.Duration { return p.between(5*time.Second, 80*time.Second) }
	p.node = pick(p.dice, s.gateways()...)
	p.pause(time.Second, time.Minute)
	switch verb := pick(p.dice, "crash", "maintain", "roll"); verb {
	case "roll":
		for _, p.node = range s.gateways() {
			p.do("maintain 1s %s", start())
			p.do("sleep 30s")
		}
	default:
		p.do("%s %s %s", verb, p.between(time.Second, time.Minute), start())
	}
}

func parseTimes(args []string) (downtime, start time.Duration, err error) {
	downtime, firstErr := time.ParseDuration(args[0])
	start, secondErr := time.ParseDuration(args[1])
	return downtime, start, errors.Join(firstErr, secondErr)
}

// crash kills the gateway. After some time, its service manager starts it slowly.
func (o operator) crash(args []string) error {
	downtime, start, err := parseTimes(args)
	if err != nil {
		return err
	}

	o.node.Gateway.Kill()
	time.Sleep(downtime)
	o.node.Gateway.StartSlowly(start)
	return nil
}

// maintain is one turn of the guide's rolling restart. Beside a shared directory, the operator disables the server in the balancer.
// Its gate runs in the background, so that the step takes the same time in both runs. The next turn waits for it, as in the guide.
func (o operator) maintain(args []string) error {
	downtime, start, err := parseTimes(args)
	if err != nil {
		return err
	}

	o.awaitEarlierTurn()
	o.setDrained(true)
	time.Sleep(drainTime)
	o.node.Gateway.Stop()
	time.Sleep(downtime)

	o.node.Gateway.Launch()
	o.inBackground(func() {
		if o.synced {
			o.gateRestart()
		} else {
			time.Sleep(start + checkInterval)
		}
		o.setDrained(false)
	})
	o.node.Gateway.StartSlowly(start)
	return nil
}

// awaitEarlierTurn waits until the balancer has had the time to take each drained gateway back.
func (o operator) awaitEarlierTurn() {
	isAway := func(node string) bool { return o.ledger.wasDrained(node, time.Now().Add(-drainTime)) }
	for slices.ContainsFunc(o.gateways(), isAway) {
		time.Sleep(time.Second)
	}
}

// gateRestart runs the `wait` that follows a restart. Another team's mistake may fail it, but never before the gateway runs.
func (o operator) gateRestart() {
	res := o.node.Run("wait", "--timeout", "10m")
	if res.Code == 0 && !o.node.Gateway.Runs() {
		o.object(falseSuccess, "wait on %s exits with 0 while its gateway starts", o.node.Name)
	}

	for !o.node.Gateway.Runs() && !o.node.IsOff() { // the operator looks before the drain ends
		time.Sleep(time.Second)
	}
}

func (o operator) setDrained(isDrained bool) {
	o.ledger.noteDrain(o.node.Name, isDrained)
	if o.synced && isDrained {
		o.node.Run("drain", "--stay", "--force")
	} else if o.synced {
		o.node.Run("drain", "--undo")
	}
}

// noteDrain records that the drain of a node begins or ends.
func (l *ledger) noteDrain(node string, isDrained bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.drainEnds[node] = time.Now()
	if isDrained {
		l.drainEnds[node] = time.Now().AddDate(1, 0, 0)
	}
}

// wasDrained reports whether a node was drained at some moment since a time.
func (l *ledger) wasDrained(node string, since time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.drainEnds[node].After(since)
}
