package author

import (
	"bytes"
	"io"
	"io/fs"
	"testing"

	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/manifest"
)

// fixedLog gives the same answers about any file.
type fixedLog struct {
	artifact.Delay
	fate            artifact.Fate
	printedAncestor bool
	asked           bool
}

func (l *fixedLog) Judge(artifact.Difference) artifact.Verdict {
	l.asked = true
	return artifact.Verdict{Fate: l.fate}
}

func (l *fixedLog) WroteBack(manifest.Path, manifest.Digest, manifest.Digest) bool {
	return l.printedAncestor
}

// noBackups is a directory without files.
type noBackups struct{ vfs.FS }

func (noBackups) Lstat(manifest.Path) (vfs.Stat, error) { return vfs.Stat{}, fs.ErrNotExist }

func TestTheLogAndTheGuessesGiveOneAnswer(t *testing.T) {
	const (
		earlier  = PrintedStart + `<api v="1"/>`
		reprint  = PrintedStart + `<api v="1"></api>`
		ancestor = `<api v="2"/>`
		edit     = `<api v="3"/>`
	)
	stored := map[manifest.Digest][]byte{}
	entry := func(text string) manifest.Entry {
		digest := manifest.DigestOf([]byte(text))
		stored[digest] = []byte(text)
		return manifest.Entry{Kind: manifest.File, Size: int64(len(text)), Digest: digest}
	}

	tests := map[string]struct {
		is     string
		writer artifact.Writer
		log    fixedLog
		shared bool
		want   artifact.Fate
	}{
		"a person":                  {is: edit, want: artifact.Edit},
		"a person on a shared disk": {is: edit, shared: true, want: artifact.Edit},
		"a save of earlier content": {
			is: earlier, writer: artifact.AdminService, log: fixedLog{fate: artifact.WholeSave}, want: artifact.WholeSave,
		},
		"earlier bytes":               {is: earlier, want: artifact.SetBack},
		"earlier bytes during a save": {is: earlier, log: fixedLog{fate: artifact.OpenSave}, want: artifact.OpenSave},
		"an earlier meaning":          {is: reprint, want: artifact.SetBackInPrint},
		"a write from memory":         {is: reprint, log: fixedLog{fate: artifact.Outdated}, want: artifact.Outdated},
		"a write-back during a save": {
			is: reprint, writer: artifact.WriteBack, log: fixedLog{fate: artifact.OpenSave}, want: artifact.WrittenBack,
		},
		"a write-back over an edit": {
			is: reprint, writer: artifact.WriteBack, log: fixedLog{printedAncestor: true}, want: artifact.WrittenOverEdit,
		},
		"a print that may get claimed": {is: reprint, shared: true, log: fixedLog{fate: artifact.Outdated}, want: artifact.Unclaimed},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			q := Inquiry{
				Path: "a.xml", Was: Version{Entry: entry(ancestor)}, Is: Version{Entry: entry(tt.is)}, Want: entry(ancestor),
				IsShared: tt.shared, Root: noBackups{}, Log: &tt.log,
				Content:  func(d manifest.Digest) (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(stored[d])), nil },
				IsRecent: func() bool { return true },
				Earlier:  func(manifest.Path) []manifest.Entry { return []manifest.Entry{entry(earlier)} },
				Writer:   func(manifest.Path, manifest.Digest) artifact.Writer { return tt.writer },
			}
			if got := q.Verdict().Fate; got != tt.want {
				t.Errorf("the fate is %d, want %d", got, tt.want)
			}
			if !tt.log.asked {
				t.Error("the log was not asked, so its wait for a claim would begin late")
			}
		})
	}
}
