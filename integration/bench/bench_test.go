package main

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func measured() *results {
	r := &results{}
	for _, s := range []float64{3, 1, 2} {
		r.add("sync", "rsync", sample{Seconds: s, Sent: 100})
		r.add("sync", "gatesync", sample{Seconds: 2 * s, Sent: 50})
		r.add("sync", "gatesync"+baseSuffix, sample{Seconds: 4 * s})
	}
	r.add("", "gatesync", sample{Seconds: 9})
	return r
}

func TestTableHasMediansAndRatios(t *testing.T) {
	got := measured().table()
	for _, want := range []string{"| sync | rsync          | 2 s      | 0.1 KB ", "| gatesync       | 4 s (2×) | 0.05 KB (0.5×) | 3 "} {
		if !strings.Contains(got, want) {
			t.Errorf("no %q in\n%s", want, got)
		}
	}
	if strings.Contains(got, "memory") {
		t.Errorf("a column that is empty:\n%s", got)
	}
	if got := measured().against(); !strings.Contains(got, "| sync | gatesync | 0.50× |") {
		t.Errorf("half the time of the base:\n%s", got)
	}
}

func TestLargeFiguresHaveNoExponent(t *testing.T) {
	if got := seconds(1154.8) + ", " + seconds(0.0123) + ", " + size(999_900); got != "1155 s, 12.3 ms, 999.9 KB" {
		t.Error(got)
	}
}

func TestSlowerRatiosAreReported(t *testing.T) {
	r := measured()
	last := r.ratios()
	if got := last["sync, gatesync, time"]; got != 2 {
		t.Fatalf("%v of rsync's time, want 2", got)
	}
	if lines, worse := changes(r.ratios(), last); worse != 0 || len(lines) != 0 {
		t.Errorf("nothing changed, but %q", lines)
	}
	last["sync, gatesync, time"], last["sync, gatesync, sent"] = 1, 5
	lines, worse := changes(r.ratios(), last)
	if worse != 1 || len(lines) != 2 || !strings.HasPrefix(lines[0], "better: sync, gatesync, sent") || !strings.HasPrefix(lines[1], "SLOWER: sync, gatesync, time") {
		t.Errorf("%d worse: %q", worse, lines)
	}
}

func TestArrivalNeedsANewFileOfTheRightSize(t *testing.T) {
	root := t.TempDir()
	write := func(name, text string) {
		if err := os.WriteFile(filepath.Join(root, "new"), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		if err := os.Rename(filepath.Join(root, "new"), filepath.Join(root, name)); err != nil {
			t.Fatal(err)
		}
	}
	write("a", "old")
	write("b", "old")
	a := expect([]change{{"a", 3}, {"b", gone}}, []string{root})
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if err := a.wait(ended); err == nil {
		t.Fatal("the old file counts as the new one")
	}
	write("a", "new")
	if err := a.wait(ended); err == nil {
		t.Fatal("b still exists")
	}
	if err := os.Remove(filepath.Join(root, "b")); err != nil {
		t.Fatal(err)
	}
	if err := a.wait(ended); err != nil {
		t.Fatal(err)
	}
}

// A slow program is waited for, in whatever order it works. One that stands still is not.
func TestArrivalEndsOnlyWithoutProgress(t *testing.T) {
	root := t.TempDir()
	a := expect([]change{{"a", 0}, {"b", 0}, {"c", 0}}, []string{root})
	for _, name := range []string{"c", "b"} {
		if err := os.WriteFile(filepath.Join(root, name), nil, 0o644); err != nil {
			t.Fatal(err)
		}
		if first, again := a.advanced(), a.advanced(); !first || again {
			t.Errorf("%s is progress: %v, and once more: %v", name, first, again)
		}
	}
	a.stallTimeout = 0
	if err := a.wait(t.Context()); err == nil || !strings.Contains(err.Error(), "a is not in") {
		t.Errorf("waiting for what does not come: %v", err)
	}
}

func TestSameFindsOneOtherByte(t *testing.T) {
	a, b := t.TempDir(), t.TempDir()
	for dir, text := range map[string]string{a: "one", b: "one"} {
		if err := os.WriteFile(filepath.Join(dir, "f"), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if err := checkEqual(a, b); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(b, "f"), []byte("0ne"), 0o644); err != nil {
		t.Fatal(err)
	}
	if err := checkEqual(a, b); err == nil {
		t.Fatal("another byte was not found")
	}
}

func TestProcessorTimeOfChildren(t *testing.T) {
	b, err := newSandbox(t.Context(), t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := b.run("sh", "-c", "i=0; while [ $i -lt 300000 ]; do i=$((i+1)); done"); err != nil {
		t.Fatal(err)
	}
	if got := b.processor(); got < 20*time.Millisecond || got > 20*time.Second {
		t.Errorf("%v for 300,000 rounds of a shell", got)
	}
	if err := b.close(); err != nil {
		t.Fatal(err)
	}
}

// A file that is replaced twice can have its first inode again.
func TestArrivalOfAFileWithItsOldInode(t *testing.T) {
	root := t.TempDir()
	if err := os.WriteFile(filepath.Join(root, "a"), []byte("old"), 0o644); err != nil {
		t.Fatal(err)
	}
	a := expect([]change{{"a", 5}}, []string{root})
	if err := os.WriteFile(filepath.Join(root, "a"), []byte("newer"), 0o644); err != nil {
		t.Fatal(err)
	}
	ended, end := context.WithCancel(t.Context())
	end()
	if err := a.wait(ended); err != nil {
		t.Error(err)
	}
}
