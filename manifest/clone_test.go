package manifest

import (
	"sync"
	"testing"
)

// The log gives one view to all of its readers. The race detector checks that their clones do not meet.
func TestReadersCloneAtTheSameTime(t *testing.T) {
	shared := New()
	shared.Set("a", Node{Entry: Entry{Kind: Dir}})
	var readers sync.WaitGroup
	for range 4 {
		readers.Go(func() {
			own := shared.Clone()
			if own.Delete("a"); own.Len() != 0 || !shared.Entry("a").IsDir() {
				t.Errorf("the clone has %d entries, and the original %d", own.Len(), shared.Len())
			}
		})
	}
	readers.Wait()
}
