package brief

import (
	"os"
	"testing"
)

func TestARunIsBriefWhileItsCommandLives(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(markPath(dir), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	var ordinary, started Run
	if ordinary.Lasts(dir) {
		t.Error("the file of a killed command counts")
	}

	end, err := Begin(dir)
	if err != nil {
		t.Fatal(err)
	}
	if !started.Lasts(dir) || ordinary.Lasts(dir) {
		t.Error("only the run that began after the mark should be brief")
	}
	end()
	if started.Lasts(dir) {
		t.Error("the run is brief after the end of its command")
	}
}
