package hazard

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/host/vfs"
)

// linkedGateway returns a gateway in dir/apim whose tree has a copy, and is a link into the file server at dir/mnt.
func linkedGateway(t *testing.T, dir string) Gateway {
	tree := dir + "/apim/repository/deployment/server"
	link(t, dir+"/mnt/server", tree)
	return Gateway{
		Home: dir + "/apim", Trees: []config.Tree{{Path: tree, Standby: dir + "/copy"}},
		Mounts: []vfs.Mount{{Point: dir + "/mnt", Type: "nfs4"}},
	}
}

func link(t *testing.T, target, at string) {
	if err := errors.Join(os.MkdirAll(filepath.Dir(at), 0o755), os.Symlink(target, at)); err != nil {
		t.Fatal(err)
	}
}

func subjects(g Gateway, dir string) (all string) {
	for _, h := range g.Find() {
		all += strings.ReplaceAll(h.Subject, dir, "~")
	}
	return all
}

func TestUnitThatNamesAPathOnTheMount(t *testing.T) {
	for _, c := range []struct{ unit, dropIn, want string }{
		{"ConditionPathIsMountPoint=~/mnt", "", "ConditionPathIsMountPoint=~/mnt"},
		{"", "AssertPathExists = ~/mnt/server", "AssertPathExists=~/mnt/server"},
		{"ExecStartPre=/bin/sh -c \\\n 'mountpoint -q ~/mnt'", "", "ExecStartPre=~/mnt"},
		{"EnvironmentFile=-~/mnt/env", "", "EnvironmentFile=~/mnt/env"},
		{"StandardOutput=append:~/mnt/log", "", "StandardOutput=~/mnt/log"},
		{"ReadWritePaths=~/apim ~/mnt", "", "ReadWritePaths=~/mnt"},
		{"ExecStart=~/mnt/start.sh", "", "ExecStart=~/mnt/start.sh"},
		{"ExecStart=~/apim/start.sh --backup ~/mnt", "", ""},
		{"ConditionPathExists=~/apim/repository/deployment/server/webapps", "", ""},
		{"#EnvironmentFile=~/mnt/env\nExecStopPost=/bin/ls ~/mnt", "", ""},
		{"ConditionPathIsMountPoint=~/mnt", "ConditionPathExists=", ""},
		{"StandardOutput=append:~/mnt/log", "StandardOutput=journal", ""},
	} {
		dir := t.TempDir()
		for name, content := range map[string]string{"unit": c.unit, "drop-in": c.dropIn} {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(strings.ReplaceAll(content, "~", dir)), 0o644); err != nil {
				t.Fatal(err)
			}
		}

		g := linkedGateway(t, dir)
		g.Requires = Required("DropInPaths=" + dir + "/drop-in\nFragmentPath=" + dir + "/unit\n")
		if got := subjects(g, dir); got != c.want {
			t.Errorf("%q and %q: got %q, want %q", c.unit, c.dropIn, got, c.want)
		}
	}
}

func TestFolderOfTheProductOnTheMount(t *testing.T) {
	for _, c := range []struct{ folder, target, want string }{
		{"repository/logs", "/mnt/logs", "~/apim/repository/logs"},
		{"repository/components/dropins", "/mnt/jars", "~/apim/repository/components/dropins"},
		{"repository/logs", "/disk/logs", ""},
		{"backup", "/mnt/backup", ""},
	} {
		dir := t.TempDir()
		g := linkedGateway(t, dir)
		link(t, dir+c.target, filepath.Join(g.Home, c.folder))
		if got := subjects(g, dir); got != c.want {
			t.Errorf("%s to %s: got %q, want %q", c.folder, c.target, got, c.want)
		}
	}
}

func TestAUnitThatRefusesAStartIsAHazard(t *testing.T) {
	for shown, want := range map[string]int{"RefuseManualStart=yes\n": 1, "RefuseManualStart=no\n": 0} {
		if found := (Gateway{Requires: Required(shown)}).Find(); len(found) != want {
			t.Errorf("%q has the hazards %v", shown, found)
		}
	}
}
