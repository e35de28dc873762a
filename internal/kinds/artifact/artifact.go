package artifact

import (
	"fmt"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/internal/base/quote"
	"github.com/gatesync/gatesync/internal/base/remedy"
	"github.com/gatesync/gatesync/manifest"
)

// State is what a gateway has said about a file, or about its deletion.
type State string

// The states. `status --json` shows these names.
const (
	Runs         State = "runs"          // it has loaded the file, or has undeployed a deleted one
	Stuck        State = "stuck"         // it runs the file, and takes no change of it before a restart
	Refused      State = "refused"       // it does not run the file, and waiting does not help
	Pending      State = "pending"       // its answer is expected
	Unconfirmed  State = "unconfirmed"   // no answer is expected
	NeedsRestart State = "needs-restart" // it loads files only when it starts, and this one has changed since
	Lost         State = "lost"          // a change that was made through it has reached no file
	Failed       State = "failed"        // a save through it has failed halfway, and it does not run the committed files yet
	Undone       State = "undone"        // it has confirmed the committed files since, so the save fails one wait at most
	Abandoned    State = "abandoned"     // the same some time later, or if its log has not confirmed them
	Cached       State = "cached"        // it may still use the earlier version of a user store, and nothing clears its cache
)

// Item is the state of one file.
type Item struct {
	Path  string `json:"path"`
	State State  `json:"state"`
	// Revision has made this version of the file. It is 0 for a local edit that is not committed.
	Revision manifest.Revision `json:"revision,omitempty"`
	// Why is for people. After a refusal it says what is served, and what a restart would do.
	Why    string `json:"why,omitempty"`
	Advice string `json:"advice,omitempty"`
	// AdvisesRevert is set if Advice is to revert a change, for which the gateway knows no command.
	AdvisesRevert bool `json:"advises_revert,omitempty"`
	// Output is the gateway's own error. Like the output of a hook, it may quote a file.
	Output string `json:"output,omitempty"`
	// LastRun is the version that the gateway has run in the place of a refused file, if that is known. Other nodes are not told.
	LastRun Version `json:"last_run,omitzero"`
	// Cause is what gatesync itself has found wrong, in words that stay true after a take-back.
	Cause string `json:"-"`
	// Sticks is set if the gateway needs a restart even after the file is corrected.
	Sticks bool `json:"-"`
	// Blameless is set for a refusal that says nothing about the file, because the gateway needs a restart for any version,
	// or the deletion of the version that it runs.
	Blameless bool `json:"-"`
	// AwaitsDeletion is set in the second of those cases.
	AwaitsDeletion bool `json:"-"`
	// Clashes is set for a refusal because another file has one of its names. That may belong to any application.
	Clashes bool `json:"-"`
	// AwaitsReload is set if the gateway runs earlier code, and loads the present one only when a person asks for that.
	AwaitsReload bool `json:"-"`
	// IsRetried is set for a refusal of an earlier attempt, while the gateway is about to try the file again.
	IsRetried bool `json:"-"`
}

// NeedsPerson reports whether the state lasts until somebody acts.
func (it Item) NeedsPerson() bool {
	return it.State == Refused || it.State == Stuck || it.State == NeedsRestart || it.State == Cached || it.IsOfSave()
}

// IsOfSave reports whether the item is about a save that has not become a revision, and not about the file.
func (it Item) IsOfSave() bool { return it.State == Lost || it.IsFailedSave() || it.IsUndone() }

// IsFailedSave reports whether the item is about a save that has failed halfway, and still fails commands.
func (it Item) IsFailedSave() bool { return it.State == Failed }

// IsUndone reports whether the item is about a failed save whose gateway has the committed files again.
func (it Item) IsUndone() bool { return it.State == Undone || it.State == Abandoned }

// UndoAdvice says how to get rid of a refused version. A local edit has no revision to revert.
func UndoAdvice(isLocalEdit bool) string {
	if isLocalEdit {
		return "discard the edit with " + remedy.At(remedy.Reporter, "gatesync restore").String()
	}
	return "revert the change"
}

// UntilRestart returns the item of a changed file for a gateway that does not look for changes.
func (it Item) UntilRestart() Item {
	it.State = NeedsRestart
	it.Why = "Hot deployment is off in its settings, so it serves what it has loaded at its start."
	it.Advice = "Restart the gateways that report this, one after the other."
	return it
}

// Awaited says what a node that has the files of a revision still waits for.
func Awaited(isPending bool) string {
	if isPending {
		return "the files are there, and the gateway has yet to load them"
	}
	return "the files are there, and the hooks still run"
}

// Headline says in a clause what has happened to the file.
func (it Item) Headline() string {
	switch it.State {
	case Refused:
		return fmt.Sprintf("the gateway has refused %q", it.Path)
	case Stuck:
		return fmt.Sprintf("the gateway takes no change of %q until it is restarted", it.Path)
	case NeedsRestart:
		return fmt.Sprintf("the gateway needs a restart for the change of %q", it.Path)
	case Lost:
		return fmt.Sprintf("the gateway has lost a save of %q", it.Path)
	case Cached:
		return fmt.Sprintf("the gateway may still accept the users of %q as it was", it.Path)
	case Failed:
		return fmt.Sprintf("a save of %q has failed", it.Path)
	case Abandoned:
		return fmt.Sprintf("a save of %q has failed, and was not corrected", it.Path)
	case Undone:
		return fmt.Sprintf("a save of %q has failed, and the committed files are back", it.Path)
	case Runs:
		return fmt.Sprintf("the gateway has confirmed %q", it.Path)
	}
	return fmt.Sprintf("%q is not confirmed", it.Path)
}

// Quote returns the gateway's error with its lead-in, or "".
func (it Item) Quote() string {
	if it.Output == "" {
		return ""
	}
	return quote.Text{Words: "The gateway's log says: ", Output: it.Output}.String()
}

// String returns all about the file in one line. The error comes last, because the public page cuts the text there.
func (it Item) String() string {
	if it.State == Pending && it.Output != "" {
		return fmt.Sprintf("%s: %s. Its last error may be about something else. %s", it.Headline(), it.Why, it.Quote())
	}
	if !it.NeedsPerson() {
		return strings.TrimSuffix(it.Headline()+": "+it.Why, ": ")
	}
	return strings.TrimSpace(fmt.Sprintf("%s. %s %s %s", it.Headline(), it.Why, it.Advice, it.Quote()))
}

// AfterTakeBack is String for a refusal that fails a rollout. What it says stays true when the change is taken back.
func (it Item) AfterTakeBack() string {
	text := it.Headline() + ". "
	if it.Cause != "" {
		text += it.Cause + " "
	}
	if it.Sticks {
		text += "It serves the earlier version, and takes no change of the file until it is restarted. "
	}
	return strings.TrimSpace(text + it.Quote())
}

// AfterStop returns the item of a gateway that no longer runs, and so serves nothing.
func (it Item) AfterStop() Item {
	switch it.State {
	case Refused, Stuck:
		it.Why = "The gateway is stopped now. This was true while it ran: " + it.Why
	case NeedsRestart:
		it.State, it.Why, it.Advice = Unconfirmed, "the gateway reads it when it starts", ""
	}
	return it
}

// Summary has the states of the files of one tree.
type Summary struct {
	// Silent says why the gateway confirms nothing now, and Remedy how to change that. Both may be empty.
	Silent string `json:"silent,omitempty"`
	Remedy string `json:"remedy,omitempty"`
	// Starting is set while the gateway's process has begun, and has not said that it serves.
	Starting bool `json:"starting,omitempty"`

	Runs        int `json:"runs"`
	Refused     int `json:"refused"`
	Pending     int `json:"pending"`
	Unconfirmed int `json:"unconfirmed"`
	// Items has the files in other states than Runs, the newest revision first.
	Items []Item `json:"items,omitempty"`
	// OtherSavers names the other nodes whose gateways have lately got saves, if this one has got some too.
	OtherSavers []string `json:"other_savers,omitempty"`
	// SplitSave is a file that one of them and this one have both saved.
	SplitSave string `json:"split_save,omitempty"`
	// Unsent has the hand edits that wait on this node for its gateway, or that are held because of it.
	Unsent []Unsent `json:"unsent,omitempty"`
	// Halves has those of them, and of the edits that the check holds, whose other half may be on another node.
	Halves []Half `json:"-"`
	// WrittenBack has the digests of what the gateway has written over refused files, for the other nodes of a shared directory.
	WrittenBack []string `json:"-"`
	// Rereads has this node's recent changes of tenants' user stores, the newest first.
	Rereads []Reread `json:"-"`
	// Claimed has the files of the saves that are not whole yet or have just failed, for the same nodes.
	Claimed []manifest.Path `json:"-"`
	// Offered has the files that have just got a new modification time, for the same nodes. The newest is first.
	Offered []manifest.Path `json:"-"`
	// SavedAPIs has the APIs of which the gateway has just got a save, whole or not. It is sorted.
	SavedAPIs []manifest.Path `json:"-"`
	// Lacks has the artifacts of which the gateway serves no version, sorted by path.
	Lacks []Lack `json:"-"`
	// FirstAwaited has the files that the gateway has yet to load, and in whose place it runs nothing. It is sorted.
	FirstAwaited []manifest.Path `json:"-"`
	// Placed is the revision whose files Lacks and FirstAwaited cover, or 0.
	Placed manifest.Revision `json:"-"`
	// Successors has the new versions of applications that other nodes may lack, sorted by path.
	Successors []Successor `json:"-"`
	// Outages has the services that the gateway has lost to a refused file, sorted by path.
	Outages []Outage `json:"-"`
	// Versions is nil unless the gateway is of a kind that runs several versions of an application.
	Versions *Versions `json:"-"`
	// TellsLacks is set in a Brief, unless it comes from a version that is too old for Lacks.
	TellsLacks bool `json:"-"`
	// Abstains is set if the gateway answers for no change now, because it was stopped in good order or loads files only at a start.
	Abstains bool `json:"-"`
}

// Add counts a file. A lost or failed save is not counted, because its file has a state of its own.
func (s *Summary) Add(it Item) {
	switch it.State {
	case Runs, Stuck:
		s.Runs++
	case Refused:
		s.Refused++
	case Pending:
		s.Pending++
	case Unconfirmed, NeedsRestart, Cached:
		s.Unconfirmed++
	}
	if it.State != Runs {
		s.Items = append(s.Items, it)
	}
}

// The bounds of a Brief.
const (
	maxOfRevision = 3
	maxOfState    = 9
	// MaxWrittenBack bounds Summary.WrittenBack, Summary.Claimed, Summary.Offered and Summary.SavedAPIs.
	MaxWrittenBack = 256
	// MaxItems is the most that it has.
	MaxItems = 10 * maxOfState
)

// Brief returns the summary with few enough items for a heartbeat. One large revision does not hide the others.
func (s Summary) Brief() Summary {
	type group struct {
		state    State
		revision manifest.Revision
	}
	ofState, unlisted := map[State]int{}, map[State]int{}
	ofRevision := map[group]int{}

	s.WrittenBack = s.WrittenBack[:min(len(s.WrittenBack), MaxWrittenBack)]
	s.Lacks = s.Lacks[:min(len(s.Lacks), MaxLacks)]
	s.Outages = s.Outages[:min(len(s.Outages), MaxLacks)]
	s.Successors = s.Successors[:min(len(s.Successors), MaxLacks)]
	s.Unsent = s.Unsent[:min(len(s.Unsent), MaxLacks)]
	s.Halves = s.Halves[:min(len(s.Halves), MaxLacks)]
	s.TellsLacks = true
	if len(s.FirstAwaited) > MaxLacks {
		s.FirstAwaited, s.Placed = s.FirstAwaited[:MaxLacks], 0
	}
	s.Claimed = s.Claimed[:min(len(s.Claimed), MaxWrittenBack)]
	s.Offered = s.Offered[:min(len(s.Offered), MaxWrittenBack)]
	s.SavedAPIs = s.SavedAPIs[:min(len(s.SavedAPIs), MaxWrittenBack)]
	s.Rereads = s.Rereads[:min(len(s.Rereads), MaxRereads)]
	all := s.Items
	s.Items = nil
	for _, it := range all {
		g := group{it.State, it.Revision}
		switch {
		case ofState[it.State] < maxOfState && (ofRevision[g] < maxOfRevision || it.IsOfSave()):
			ofState[it.State]++
			ofRevision[g]++
			s.Items = append(s.Items, it)
		case it.IsOfSave():
			unlisted[it.State]++
		}
	}

	for i, it := range slices.Backward(s.Items) {
		if n := unlisted[it.State]; n > 0 {
			s.Items[i].Why += fmt.Sprintf(" Further saves in this state: %d.", n)
			delete(unlisted, it.State)
		}
	}
	return s
}
