package rsync

import (
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/gatesync/gatesync/cmd/gatesync/internal/push"
	"github.com/gatesync/gatesync/cmd/gatesync/internal/rsync/transfer"
	"github.com/gatesync/gatesync/fallback/target"
	"github.com/gatesync/gatesync/internal/base/text"
)

// maxHeldShown is how many held files a run names unless it lists its changes.
const maxHeldShown = 20

// report prints what a transfer does in rsync's formats, and chooses the exit code. Only event is safe for concurrent use.
type report struct {
	*Command
	stdout, stderr io.Writer
	to             push.Options // how to reach the receiver
	brought        string       // the program there, if it was brought
	began          time.Time
	traffic        transfer.Traffic
	log            *logFile // nil without --log-file

	mu                              sync.Mutex
	all, created, deleted, written  transfer.Totals
	failed, held, limited, vanished int64
	file                            transfer.Event // the last one that is written
	fileBegan                       time.Time
	inProgress                      bool // a line of progress has no end yet
}

// notice prints a line, unless -q is given.
func (r *report) notice(format string, args ...any) {
	r.endProgress()
	if !r.quiet {
		fmt.Fprintf(r.stdout, format+"\n", args...)
	}
}

func (r *report) warn(message string) {
	r.endProgress()
	fmt.Fprintf(r.stderr, "gatesync: %s\n", display(message))
}

func (r *report) fail(message string) {
	r.failed++
	r.warn(message)
}

// event implements transfer.Report.
func (r *report) event(e transfer.Event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.copyToLog(e)

	switch e.What {
	case transfer.Listed:
		r.listed(e)
	case transfer.Created:
		if r.info["name"] > 0 || r.formatHas("i") {
			r.notice("created directory %s", display(e.Text))
		}
	case transfer.Changed:
		r.changed(e)
	case transfer.Deleted:
		r.noteDeletion(e)
	case transfer.Progressed, transfer.Arrived:
		r.progress(e.Count, e.What == transfer.Arrived)
	case transfer.Noticed:
		r.notice("%s", display(e.Text))
	case transfer.Warned:
		r.warn(e.Text)
	case transfer.Failed:
		r.fail(e.Text)
	case transfer.Vanished:
		r.vanished++
		r.warn(`file has vanished: "` + e.Text + `"`)
	case transfer.Held:
		r.noteHold(e.Text)
	case transfer.Limited:
		r.limited += e.Count
	case transfer.Remarked:
		if r.info[e.Topic] > 0 {
			r.notice("%s", display(e.Text))
		}
	case transfer.Saved, transfer.Restorable:
		r.saved(e)
	}
}

// copyToLog passes an event on to the report of --log-file, unless it is meant only for the terminal.
func (r *report) copyToLog(e transfer.Event) {
	onlyForTerminal := e.What == transfer.Progressed || e.What == transfer.Arrived || e.What == transfer.Created
	if r.log == nil || onlyForTerminal {
		return
	}
	r.log.to = r.to
	r.log.brought = r.brought
	r.log.event(e)
}

// listed takes the totals of the sender's list, and prints rsync's first line.
func (r *report) listed(e transfer.Event) {
	if e.Totals != nil {
		r.all = *e.Totals
	}
	if r.info["flist"] > 0 && r.Recursive {
		r.notice("%s incremental file list", choose(r.Pull, "receiving", "sending"))
	}
}

// noteDeletion counts a deletion, and prints it if the options ask for that.
func (r *report) noteDeletion(e transfer.Event) {
	r.deleted.Add(e.Entry)
	if r.info["del"] > 0 || r.format != "" {
		format := choose(r.formatHas("io"), r.format, "deleting %n") // only %i and %o tell a deletion from a copy
		r.notice("%s", r.line(format, e))
	}
}

// noteHold counts a held deletion. Only the first ones are named, unless the run lists its files.
func (r *report) noteHold(path string) {
	r.held++
	switch {
	case r.held <= maxHeldShown || r.format != "":
		r.warn(path + ": held by the deletion guard")
	case r.held == maxHeldShown+1:
		r.warn("more files are held; -v lists all")
	}
}

// saved names the commands for saved files. Without -v, a run that deletes only what copies have brought is as silent as rsync's.
func (r *report) saved(e transfer.Event) {
	to, at, where := r.to, target.Summary{DataDir: e.Text, Program: r.brought}, ""
	if e.Forced {
		to, where = push.Options{}, " on "+r.host.Host
	}
	switch {
	case r.quiet:
	case e.What == transfer.Saved:
		r.warn(fmt.Sprintf("files that were made or edited at the destination became saved copies (%d); list them%s with: %s",
			e.Count, where, to.ConflictsCommand(at)))
	case e.Edits > 0 || r.info["del"] > 0 && r.info["name"] > 0:
		r.warn(fmt.Sprintf("put this run's saved copies (%d) back%s with: %s", e.Count, where, to.ConflictsCommand(at, "restore", e.Topic)))
	}
}

func (r *report) changed(e transfer.Event) {
	written := e.Change&transfer.Written != 0
	if e.Change&transfer.IsNew != 0 {
		r.created.Add(e.Entry)
	}
	if written && e.Entry.IsFile() {
		r.written.Add(e.Entry)
		r.file, r.fileBegan = e, time.Now()
	}
	if r.format != "" && (written || e.Entry.IsDir() && e.Change != 0 || r.formatHas("i")) {
		r.notice("%s", r.line(r.format, e))
	}
}

// progress prints how much of the current file has arrived, or with progress2 of all files.
func (r *report) progress(done int64, arrived bool) {
	total, took, overall := r.file.Entry.Size, time.Since(r.fileBegan), r.info["progress"] > 1
	if overall {
		done, total, took = r.written.Size-total+done, r.all.Size, time.Since(r.began)
	}
	rate, unit := float64(done)/max(took.Seconds(), 0.001), 0
	seconds, tail := int64(float64(max(total-done, 0))/max(rate, 1)), "  "
	if arrived {
		seconds, tail = int64(took.Seconds()), fmt.Sprintf(" (xfr#%d, to-chk=%d/%d)", r.written.Files, r.file.Count, count(r.all))
	}
	for rate /= 1024; rate > 1024 && unit < 2; rate /= 1024 {
		unit++
	}
	fmt.Fprintf(r.stdout, "\r%15s %3d%% %7.2f%cB/s %4d:%02d:%02d%s",
		size(done, r.units), 100*max(done, 1)/max(total, done, 1), rate, "kMG"[unit], seconds/3600, seconds/60%60, seconds%60, tail)
	r.inProgress = true
	if arrived && !overall {
		r.endProgress()
	}
}

func (r *report) endProgress() {
	if r.inProgress {
		r.inProgress = false
		fmt.Fprintln(r.stdout)
	}
}

// finish prints the totals, and returns the error for the exit code.
func (r *report) finish() error {
	sent, received, total := size(r.traffic.Sent, r.units), size(r.traffic.Received, r.units), size(r.all.Size, r.units)
	if r.info["stats"] > 1 {
		r.notice("\nNumber of files: %s\nNumber of created files: %s", byKind(r.all), byKind(r.created))
		r.notice("Number of deleted files: %s\nNumber of regular files transferred: %s", byKind(r.deleted), text.Count(r.written.Files))
		r.notice("Total file size: %s bytes\nTotal transferred file size: %s bytes", total, size(r.written.Size, r.units))
		r.notice("Total bytes sent: %s\nTotal bytes received: %s", sent, received)
	}

	wire := float64(r.traffic.Sent + r.traffic.Received)
	if r.info["stats"] > 0 {
		r.notice("\nsent %s bytes  received %s bytes  %s bytes/sec", sent, received, decimal(wire/max(time.Since(r.began).Seconds(), 0.001)))
		r.notice("total size is %s  speedup is %s%s", total, decimal(float64(r.all.Size)/max(wire, 1)), choose(r.DryRun, " (DRY RUN)", ""))
	}
	switch {
	case r.held > 0:
		return transfer.Errorf(transfer.ExitHeld, "the deletion guard has held %d of the destination's files, because it would lose too much; "+
			"check the source, or add --allow-mass-delete", r.held)
	case r.failed > 0:
		return transfer.Errorf(transfer.ExitPartial, "some files were not transferred; see the errors above")
	case r.limited > 0:
		return transfer.Errorf(transfer.ExitHeld, "--max-delete has stopped the deletions (%d skipped)", r.limited)
	case r.vanished > 0:
		return transfer.Errorf(transfer.ExitVanished, "some files vanished before they could be transferred")
	}
	return nil
}
