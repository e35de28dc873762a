package content

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/obsolete"
)

func TestTheHistoryAsksAgainForAbandonedContent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old := manifest.Entry{Kind: manifest.File, Digest: manifest.DigestOf([]byte("old")), Size: obsolete.MinBytes}
		log := newFakeCluster()
		log.commits = []manifest.Commit{{Revision: 1, Changes: []manifest.Committed{{Path: "deleted", New: old}}}}
		var carrier Carrier
		keeper := Keeper{Log: log, Blobs: log, Abandoned: carrier.Abandoned}

		ended, end := context.WithCancelCause(t.Context())
		end(&obsolete.Error{Digests: []manifest.Digest{old.Digest}})
		carrier.noteAbandoned(ended)
		if missing, _ := keeper.lacks(1, true); len(missing) != 0 {
			t.Errorf("right after the end of its transfer, the keeper wants %v", missing)
		}

		time.Sleep(abandonedTime)
		if missing, _ := keeper.lacks(1, true); len(missing) != 1 {
			t.Errorf("an hour later, the keeper wants %v", missing)
		}
	})
}
