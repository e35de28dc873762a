package standby

import "time"

const (
	// StepInterval is how often the mount is probed and State.Next is called.
	StepInterval = time.Second
	// maxStep is the most time that one step counts for. A daemon that was suspended has not
	// watched the mount meanwhile.
	maxStep = 3 * time.Second
	// switchRetryInterval and returnRetryInterval are the pauses after an attempt that had no effect.
	switchRetryInterval = 3 * time.Second
	returnRetryInterval = time.Minute
	// stableTime is how long a tree must stay on the mount for a return to count as a success.
	stableTime = time.Hour
	// maxDoublings limits how often the wait before a return is doubled.
	maxDoublings = 6
)

// Health is the result of a probe of the tree's directory on the mount.
type Health uint8

// The results of a probe.
const (
	Unknown     Health = iota // no probe has ended or timed out yet
	Healthy                   // the directory answers and belongs to the tree
	Unreachable               // calls hang, or fail as with EIO or ESTALE
	Unmounted                 // the file system is gone, or another one has taken its place
	Empty                     // the mount answers, but the directory is missing or has lost all files
	Replaced                  // the mount answers with a directory that the tree does not accept
)

// Failed reports whether a gateway cannot rely on the directory.
func (h Health) Failed() bool { return h != Unknown && h != Healthy }

// Answers reports whether the mount is there, so that the tree can be moved back to it.
func (h Health) Answers() bool { return h == Healthy || h == Empty || h == Replaced }

// HidesFiles reports whether a gateway finds no files or other ones, and so undeploys what it serves. One whose calls fail does not.
func (h Health) HidesFiles() bool { return h == Unmounted || h == Empty || h == Replaced }

// String describes the result for people.
func (h Health) String() string {
	return [...]string{
		"the mount has not been probed yet", "the mount answers", "the mount does not answer",
		"the file system is not mounted, or another one has taken its place",
		"the directory on the mount is empty or missing", "the directory on the mount was replaced by an unknown one",
	}[h]
}

// Policy holds the settings of the decision.
type Policy struct {
	After  time.Duration // for how long the mount must have failed before a switch
	Return time.Duration // for how long it must have answered before a return; 0 means never
}

// Input is what a node knows at one moment.
type Input struct {
	Now      time.Time
	Health   Health
	Active   bool // the tree is on the copy
	Complete bool // the copy has held the whole tree at some time
}

// Action is what the node has to do next.
type Action uint8

// The actions. Whether one has succeeded shows in Input.Active of the following steps.
const (
	Stay   Action = iota
	Switch        // to the copy, without touching the mount
	Return        // to the mount
)

// State is the memory of the decision. The zero value is the state of a daemon that has just started.
type State struct {
	// Failing and Answering are for how long the mount has failed or answered without a break.
	Failing, Answering time.Duration

	last      Input
	retryAt   time.Time // no action is repeated before
	returned  time.Time // when the tree last went back to the mount
	doublings int       // how many returns in a row were soon followed by a switch
}

// Next returns the state after one more observation, and what to do.
func (s State) Next(p Policy, in Input) (State, Action) {
	step := min(max(in.Now.Sub(s.last.Now), 0), maxStep)
	s.Failing = extend(s.Failing, step, s.last.Health.Failed() && in.Health.Failed())
	s.Answering = extend(s.Answering, step, s.last.Health.Answers() && in.Health.Answers())
	if in.Active != s.last.Active {
		s = s.moved(in)
	}
	s.last = in
	action := s.Due(p)
	switch {
	case in.Now.Before(s.retryAt):
		return s, Stay
	case action == Switch:
		s.retryAt = in.Now.Add(switchRetryInterval)
	case action == Return:
		s.retryAt = in.Now.Add(returnRetryInterval)
	}
	return s, action
}

// Due returns what the last observation asks for, also in the pause after an attempt.
func (s State) Due(p Policy) Action {
	switch in := s.last; {
	case !in.Active && in.Complete && in.Health.Failed() && s.Failing >= p.After:
		return Switch
	case in.Active && p.Return > 0 && s.Answering >= p.Return<<s.doublings:
		// The time doubles whenever the mount fails again soon after a return.
		return Return
	}
	return Stay
}

// moved starts the clocks again after the tree has changed its directory.
func (s State) moved(in Input) State {
	s.Failing, s.Answering, s.retryAt = 0, 0, time.Time{}
	switch {
	case !in.Active:
		s.returned = in.Now
	case !s.returned.IsZero() && in.Now.Sub(s.returned) < stableTime:
		s.doublings = min(s.doublings+1, maxDoublings)
	default:
		s.doublings = 0
	}
	return s
}

func extend(d, step time.Duration, unbroken bool) time.Duration {
	if !unbroken {
		return 0
	}
	return d + step
}
