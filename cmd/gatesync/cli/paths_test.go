package cli

import (
	"strings"
	"testing"
)

func TestEmptyPathsAreRefused(t *testing.T) {
	for _, line := range []string{
		"rollback 4 _", "rollback 4 a _", "log _", "show 4 _", "diff 4 _", "cat _", "why _", "approve _", "restore _", "retry _",
		"publish _", "publish --from _ .", "publish --to _ a", "publish --remove _", "publish --remove a --remove _",
		"push _", "push --from _ /srv/copy", "backup _", "restore-cluster _", "config check _", "status --data-dir _",
	} {
		args := strings.Split(strings.ReplaceAll(line, "_", ""), " ")
		r := runWith(t, []string{"GATESYNC_DATA_DIR=" + t.TempDir()}, args...)
		if r.code != exitUsage || !strings.Contains(r.stderr, "is empty") {
			t.Errorf("%s: %+v", line, r)
		}
	}
}
