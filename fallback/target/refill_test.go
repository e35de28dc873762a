package target_test

import (
	"context"
	"errors"
	"os"
	"testing"
	"testing/synctest"
	"time"
)

func TestUpkeepRefillsAReplacedDirectory(t *testing.T) {
	for name, replace := range map[string]func(dir string) error{
		"removed":  os.RemoveAll,
		"made new": func(dir string) error { return errors.Join(os.RemoveAll(dir), os.Mkdir(dir, 0o755)) },
		"swapped": func(dir string) error {
			return errors.Join(os.Rename(dir, dir+".old"), os.Mkdir(dir, 0o755), os.WriteFile(dir+"/x", []byte("shipped"), 0o644))
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newUpkeepFixture(t, "server")
			defer w.end()
			dst := w.receiver("a:1", "server")
			w.m.commit("server", "x", "1")
			w.m.setTargets(newTarget(t, "a", 1))
			w.current("a")
			if err := replace(dst); err != nil {
				t.Fatal(err)
			}
			time.Sleep(50 * time.Second)
			if got := read(t, dst); got["x"] != "1" {
				t.Fatalf("%s: %v, %+v", name, got, w.up.States())
			}
			write(t, dst, map[string]string{"x": "edited"})
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			defer cancel()
			if err := w.up.Compare(ctx, "a"); err != nil || read(t, dst)["x"] != "1" {
				t.Errorf("a comparison has left an edit: %v", err)
			}
			w.setReceiver("a:1", nil)
			if w.up.Compare(ctx, "a") == nil || w.up.Compare(t.Context(), "unknown") == nil {
				t.Error("a target was compared without a connection")
			}
		})
	}
}
