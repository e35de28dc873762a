package action

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/command/client"
	"github.com/gatesync/gatesync/internal/web/browse"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// maxPathBytes bounds the paths of one call, because a daemon limits the size of a request.
const maxPathBytes = 2 << 20

// decision is a previewed approve, restore or retry.
type decision struct {
	daemon     client.Client // of the node
	self       client.Client // only this one waits for the cluster on behalf of the page
	verb, node string
	named      map[string][]manifest.Path // by tree
	files      []*pb.HeldItem             // the held changes without the folders
	tally      browse.Tally

	accidents []client.Accident // that a restore undoes too
	user      string
}

// carryOut gives the daemon the decision, and reports what has become of it.
func (d decision) carryOut(ctx context.Context) (Result, error) {
	how := forLiveNodes()
	how.Author = d.user
	var answer *pb.ResolveResponse
	recoveries, err := d.self.Restore(ctx, d.accidents, how, func() (err error) {
		answer, err = d.resolve(ctx)
		return err
	})
	if err != nil {
		return Result{}, err
	}
	if answer.GetResolved() == 0 && len(answer.GetAgain()) == 0 && len(recoveries) == 0 {
		why := cmp.Or(answer.GetNote(), "No file can be retried, and no hook has failed.")
		return Result{Text: "Nothing was done on " + text.Name(d.node) + ".", Doubts: []string{why}}, nil
	}

	res := Result{Text: d.describe(answer), Doubts: answer.GetHints()}
	if d.verb == "restore" || answer.GetResolved() == 0 { // the daemon has waited for its own gateway
		return withRecoveries(res, recoveries), nil
	}

	doubts, err := d.awaitOthers(ctx)
	res.Doubts = append(res.Doubts, doubts...)
	return res, err
}

// withRecoveries adds to a result the files that all nodes had lost.
func withRecoveries(res Result, recoveries []client.Recovery) Result {
	for _, r := range recoveries {
		res.Text += fmt.Sprintf(" Revision %d has brought %s back on all nodes.", r.Revision, tallyOf(r.Changes))
		res.Doubts, res.Revision = append(res.Doubts, doubtsOf(r.Reached)...), uint64(r.Revision)
		if len(r.Reached.Held) > 0 {
			res.Doubts = append(res.Doubts, "Changes are held: "+strings.Join(r.Reached.Held, "; "))
		}
	}
	return res
}

// resolve sends the named paths of each tree, and returns the sum of the answers.
func (d decision) resolve(ctx context.Context) (*pb.ResolveResponse, error) {
	sum := &pb.ResolveResponse{}
	for _, tree := range slices.Sorted(maps.Keys(d.named)) {
		for _, paths := range batches(d.named[tree]) {
			res, err := d.daemon.Resolve(ctx, &pb.ResolveRequest{Action: d.verb, Tree: tree, Paths: paths})
			sum.Resolved += res.GetResolved()
			sum.Again = append(sum.Again, res.GetAgain()...)
			sum.WholeTrees = append(sum.WholeTrees, res.GetWholeTrees()...)
			sum.Hints = lists.AppendNew(sum.Hints, res.GetHints()...)
			sum.Note = cmp.Or(sum.GetNote(), res.GetNote())

			if err == nil && len(res.GetFailed()) > 0 {
				err = errors.New(strings.Join(res.GetFailed(), "; "))
			}
			if err != nil && sum.GetResolved() > 0 {
				err = fmt.Errorf("only a part could be decided: %w", err)
			}
			if err != nil {
				return nil, err
			}
		}
	}
	return sum, nil
}

// describe says what a decision has done. The daemon counts folders too, so the number is that of the preview.
func (d decision) describe(answer *pb.ResolveResponse) string {
	var sentences []string
	if answer.GetResolved() > 0 {
		scope := d.tally.String()
		if whole := answer.GetWholeTrees(); len(whole) > 0 {
			scope = text.HeldScope(uint64(len(whole)+len(d.files)), whole)
		}
		formats := map[string]string{
			"approve": "Approved %s on %s.", "restore": "Put the cluster's version of %s back on %s.", "retry": "Retried %s on %s.",
		}
		sentences = append(sentences, fmt.Sprintf(formats[d.verb], scope, text.Name(d.node)))
	}

	for _, hooks := range answer.GetAgain() {
		sentences = append(sentences, "Started again in "+hooks+".")
	}
	return strings.Join(sentences, " ")
}

// awaitOthers waits until all gateways run what the node has committed.
func (d decision) awaitOthers(ctx context.Context) (doubts []string, err error) {
	s, err := client.Status(ctx, d.daemon)
	if err != nil {
		return nil, fmt.Errorf("%s has taken the decision, but it is unknown which nodes have the changes: %w", text.Name(d.node), err)
	}

	for _, tree := range slices.Sorted(maps.Keys(d.named)) {
		how := forLiveNodes()
		how.IsForeign = true // the newest revision may be that of another writer
		files := lists.Collect(d.files, func(it *pb.HeldItem) (manifest.Path, bool) { return manifest.Path(it.GetPath()), it.GetTree() == tree })
		if len(files) <= maxJudged {
			how.Unchanged = files
		}

		more, err := awaitGateways(ctx, d.self, tree, manifest.Revision(s.Revision), how)
		if err != nil {
			return nil, err
		}
		doubts = lists.AppendNew(doubts, more...)
	}
	return doubts, nil
}

// batches splits paths into requests. A batch is empty only if there are no paths.
func batches(paths []manifest.Path) [][][]byte {
	all, size := [][][]byte{nil}, 0
	for _, path := range paths {
		if size > maxPathBytes {
			all, size = append(all, nil), 0
		}
		all[len(all)-1] = append(all[len(all)-1], []byte(path))
		size += len(path) + 4 // with its tag and length
	}
	return all
}
