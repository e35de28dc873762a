package target_test

import (
	"maps"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gatesync/gatesync/fallback/target"
	"github.com/gatesync/gatesync/manifest"
)

func TestPromise_NoSurpriseDelete_TargetKeepsTheFilesOfAnEndedTree(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newUpkeepFixture(t, "server")
		defer w.end()
		dst := w.receiver("a:1", "server")
		expect := func(held int, files map[string]string) {
			t.Helper()
			time.Sleep(2 * time.Minute) // the target is compared several times
			w.current("a")
			if got, state := read(t, dst), w.up.States()[0]; !maps.Equal(got, files) || state.Held != held {
				t.Fatalf("the target has %v and holds %d; want %v and %d", got, state.Held, files, held)
			}
		}
		w.m.commit("server", "x", "1")
		w.m.commit("server", "y", "2")
		w.m.setTargets(newTarget(t, "a", 1))
		expect(0, map[string]string{"x": "1", "y": "2"})

		w.m.mu.Lock()
		w.m.trees["server"], w.m.successor = manifest.New(), "+t-2"
		w.m.mu.Unlock()
		expect(2, map[string]string{"x": "1", "y": "2"})
		w.m.commit("server", "x", "1")
		expect(1, map[string]string{"x": "1", "y": "2"})
		w.m.commit("server", "x", "")
		expect(1, map[string]string{"y": "2"})
	})
}

func (*clusterModel) Ended(name, _ string) bool { return name == "ended" }

func TestTargetWithAnUnknownTreeIsNotCurrent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newUpkeepFixture(t, "server")
		defer w.end()
		w.receiver("a:1", "server")
		a := newTarget(t, "a", 1)
		a.Trees = []string{"mistyped", "server"}
		w.m.commit("server", "x", "1")
		w.m.setTargets(a)
		time.Sleep(time.Minute)
		if s := w.up.States()[0]; s.State != target.StateRefused || !strings.Contains(s.Error, `no tree "mistyped"`) {
			t.Errorf("the target is %s: %s", s.State, s.Error)
		}
	})
}

func TestTargetGetsItsOtherTreeAfterOneHasEnded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newUpkeepFixture(t, "server")
		defer w.end()
		dst, a := w.receiver("a:1", "server"), newTarget(t, "a", 1)
		a.Trees = []string{"ended", "server"}
		w.m.commit("server", "x", "1")
		w.m.setTargets(a)
		if w.current("a"); read(t, dst)["x"] != "1" {
			t.Errorf("the target has %v", read(t, dst))
		}
	})
}
