package systemd

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/config"
)

func TestWritableForATree(t *testing.T) {
	for tree, want := range map[string]string{
		"/conf":                           "/conf",
		"/etc/nginx":                      "/etc/nginx",
		"/etc/nginx/conf.d":               "/etc/nginx/conf.d",
		"/usr/local/etc/haproxy":          "/usr/local/etc/haproxy",
		"/usr/local/nginx":                "/usr/local/nginx",
		"/usr/share/nginx":                "/usr/share/nginx",
		"/usr/lib/systemd/conf":           "/usr/lib/systemd/conf",
		"/usr/local/tomcat/webapps":       "/usr/local/tomcat",
		"/var/conf":                       "/var/conf",
		"/var/lib/conf":                   "/var/lib/conf",
		"/var/spool/cron/conf":            "/var/spool/cron/conf",
		"/var/lib/tomcat10/webapps":       "/var/lib/tomcat10",
		"/var/www/html":                   "/var/www",
		"/opt/conf":                       "/opt/conf",
		"/opt/apim/repository/tenants":    "/opt/apim/repository",
		"/srv/conf":                       "/srv",
		"/root/conf":                      "/root/conf",
		"/home/ann/conf":                  "/home/ann/conf",
		"/home/ann/.config/conf":          "/home/ann/.config/conf",
		"/home/ann/gateway/conf":          "/home/ann/gateway",
		"/users/bob/conf":                 "/users/bob/conf",
		"/users/conf":                     "/users/conf",
		"/tmp/conf":                       "/tmp /var/tmp",
		"/var/tmp/a/conf":                 "/tmp /var/tmp",
		"/mnt/nfs/gateways/conf":          "/mnt",
		"/mnt/nfs-local/conf":             "/mnt/nfs-local",
		"/nfs/gateways/conf":              "/nfs/gateways",
		"/etcetera/gateway/configuration": "/etcetera/gateway",
	} {
		l := Layout{Trees: []Place{{Real: tree}}, Homes: []string{"/users/bob"}, Remote: []string{"/mnt/nfs", "/nfs"}}
		if got := strings.Join(l.writable(), " "); got != want {
			t.Errorf("tree %s opens %s, want %s", tree, got, want)
		}
	}
}

func TestASwitchedLinkOpensItsDirectory(t *testing.T) {
	l := Layout{Trees: []Place{{Real: "/nfs/conf"}, {Real: "/var/lib/copy"}}, Switched: []string{"/etc"}, Remote: []string{"/nfs"}}
	if got := strings.Join(l.writable(), " "); got != "/etc /nfs /var/lib/copy" {
		t.Errorf("opens %s", got)
	}
	if got := strings.Join(l.Warnings(), "\n"); !strings.Contains(got, "all of /etc") || !strings.Contains(got, "while /nfs hangs") {
		t.Errorf("warns of %s", got)
	}
}

func TestTreesDropIn(t *testing.T) {
	for name, c := range map[string]struct {
		layout Layout
		want   string
	}{
		"a witness": {},
		"quoting, nesting and the share": {
			Layout{Trees: []Place{{Real: "/opt/a/b/one"}, {Real: "/opt/a/two"}, {Real: `/srv/50% "x/y`}}, Share: &Place{Real: "/data/share"}},
			`[Service]
ReadWritePaths="-/data/share"
ReadWritePaths="-/opt/a"
ReadWritePaths="-/srv/50%% \"x"
`,
		},
		"links": {
			Layout{Trees: []Place{{Real: "/srv/app/releases/1/conf", Links: []string{"/etc/nginx", "/srv/app/current"}}}},
			"[Service]\nReadWritePaths=\"-/srv/app\"\n",
		},
		"a link in /tmp": {
			Layout{Share: &Place{Real: "/share", Links: []string{"/tmp/share"}}},
			"[Service]\nPrivateTmp=no\nReadWritePaths=\"-/share\"\nReadWritePaths=\"-/tmp\"\nReadWritePaths=\"-/var/tmp\"\n",
		},
	} {
		b, err := TreesDropIn(c.layout)
		if _, got, _ := strings.Cut(string(b), "\n"); err != nil || got != c.want {
			t.Errorf("%s: %v\n%s", name, err, got)
		}
	}
	if _, err := TreesDropIn(Layout{Trees: []Place{{Real: "/etc/a\nUser=root"}}}); err == nil {
		t.Error("a path with a line break is accepted")
	}
}

func TestLocateFollowsLinksToMissingDirectories(t *testing.T) {
	dir, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	for link, target := range map[string]string{"a": dir + "/b", "b": "releases/../missing", "loop": "loop"} {
		if err := os.Symlink(target, filepath.Join(dir, link)); err != nil {
			t.Fatal(err)
		}
	}
	if p := locate(dir + "/a/conf"); p.Real != dir+"/missing/conf" || !slices.Equal(p.Links, []string{dir + "/a", dir + "/b"}) {
		t.Errorf("%+v", p)
	}
	if p := locate(dir + "/loop"); p.Real != dir+"/loop" {
		t.Errorf("%+v", p)
	}
}

func TestListsOfTheMachine(t *testing.T) {
	got := homes("bob:x:1000:1000::/users/bob/:/bin/bash\ntomcat:x:99:99::/var/lib/tomcat:/usr/sbin/nologin\n")
	if !slices.Equal(got, []string{"/users/bob"}) {
		t.Errorf("homes: %q", got)
	}
	got = remoteMounts("22 1 8:1 / / rw - ext4 /dev/sda1 rw\n23 22 0:40 / /mnt/a rw - nfs4 files:/a rw\n",
		"# files:/c /mnt/c nfs\n//files/b /mnt/b\\040b/ cifs nofail 0 0\n/dev/sdb /data xfs defaults\n/data /mnt/d none bind\n")
	if !slices.Equal(got, []string{"/mnt/a", "/mnt/b b"}) {
		t.Errorf("remote mounts: %q", got)
	}
}

func TestOnlyALinkedDataDirectoryIsInTheDropIn(t *testing.T) {
	dir, link := locate(t.TempDir()).Real, filepath.Join(t.TempDir(), "link")
	if err := os.Symlink(dir, link); err != nil {
		t.Fatal(err)
	}
	if l := Inspect(config.Config{DataDir: dir}, nil, nil); l.Data != nil {
		t.Errorf("a directory: %v", l.Data)
	}
	if l := Inspect(config.Config{DataDir: link}, nil, nil); l.Data == nil || l.Data.Real != dir {
		t.Errorf("a link: %v", l.Data)
	}
	got, err := TreesDropIn(Layout{Data: &Place{Real: "/srv/node"}})
	want := "[Unit]\nRequiresMountsFor=\"/srv/node\"\n[Service]\nStateDirectory=\nReadWritePaths=\"-/srv/node\"\n"
	if err != nil || !strings.HasSuffix(string(got), want) {
		t.Errorf("%s%v", got, err)
	}
}

func TestASwitchMayRemoveTheCompiledPages(t *testing.T) {
	for unit, want := range map[string]bool{"apim": true, "": false} {
		tree := config.Tree{Name: "server", Preset: "wso2", Path: "/opt/no-apim/repository/deployment/server", Unit: unit}
		writable := Inspect(config.Config{Trees: []config.Tree{tree}}, nil, nil).writable()
		if slices.Contains(writable, "/opt/no-apim/lib") != want {
			t.Errorf("with the unit %q it may write to %v", unit, writable)
		}
	}
}
