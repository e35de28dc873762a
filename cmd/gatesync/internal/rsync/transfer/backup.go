package transfer

import (
	"cmp"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/gatesync/gatesync/internal/base/realpath"
)

// backupDir returns the directory that gets the backups of -b.
func (r *receiver) backupDir() string {
	if r.BackupDir == "" {
		return r.root.real
	} else if filepath.IsAbs(r.BackupDir) {
		return r.BackupDir
	}
	return realpath.Of(r.root.real + "/" + r.BackupDir) // the destination may be missing yet
}

func (r *receiver) checkBackupDir() error {
	switch {
	case !r.Backup:
		return nil
	case strings.Contains(r.Suffix, "/") || r.Suffix == "" && realpath.Of(r.backupDir()) == r.root.real:
		return Errorf(ExitSyntax, "--suffix must have no slash, and can be empty only with a --backup-dir that is not the destination")
	}
	return r.host.key.check(r.backupDir())
}

// backsUp reports whether -b keeps an entry. An earlier backup that is deleted gets no further suffix,
// and the backup of a deleted file replaces no file of the source.
func (r *receiver) backsUp(old *existing, leaving bool) bool {
	unsafe := r.SafeLinks && r.Links && old.IsLink() && isUnsafe(old.Entry)
	return r.Backup && !old.IsDir() && !unsafe &&
		(!leaving || r.BackupDir != "" || !strings.HasSuffix(old.Path, r.Suffix) && r.byPath[old.Path+r.Suffix] == nil)
}

func (r *receiver) backUp(entries []*existing, leaving bool) {
	if len(entries) == 0 {
		return
	}
	unmade := r.checkBackupDir() // again, because this run may have put a link there
	if unmade == nil {
		unmade = r.host.key.mkdirAll(r.backupDir(), 0o777)
		keeper{receiver: r, suffix: r.Suffix, links: !r.InPlace}.keepIn(r.backupDir(), r.host.key, entries, leaving)
	}
	for _, old := range entries {
		if err := cmp.Or(unmade, old.unsaved); err != nil {
			old.unsaved = fmt.Errorf("it stays, because its backup has failed: %w", err)
			continue
		}
		backup := filepath.Join(r.BackupDir, old.Path+r.Suffix)
		r.backups[backup] = true
		r.report(Event{What: Remarked, Topic: "backup", Text: "backed up " + old.Path + " to " + backup})
	}
}
