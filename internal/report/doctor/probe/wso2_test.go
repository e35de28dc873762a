package probe

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestAWSO2WorkerIsFound(t *testing.T) {
	for line, want := range map[string]int{
		"java\x00-DworkerNode=true\x00Bootstrap\x00": 42, "sh\x00wso2server.sh\x00-DworkerNode\x00": 42,
		"java\x00-DworkerNode=false\x00": 0, "java\x00-DworkerNodes=3\x00": 0, "sh\x00-c\x00echo -DworkerNode\x00": 0,
	} {
		m := Machine{Proc: t.TempDir()}
		dir := filepath.Join(m.Proc, "42")
		if err := errors.Join(os.Mkdir(dir, 0o755), os.WriteFile(dir+"/cmdline", []byte(line), 0o644)); err != nil {
			t.Fatal(err)
		}
		if got := m.WSO2Worker(); got != want {
			t.Errorf("%q: process %d, want %d", line, got, want)
		}
	}
}

func TestMissingDirectoriesOfAPIManagerAreNamed(t *testing.T) {
	for _, c := range []struct{ preset, dirs, want string }{
		{"wso2", "synapse-configs", "webapps/ jaggeryapps/"},
		{"wso2", "synapse-configs jaggeryapps", "webapps/"},
		{"wso2", "synapse-configs webapps", ""},
		{"wso2", "1/synapse-configs", ""}, // repository/tenants
		{"plain", "synapse-configs", ""},
	} {
		root := t.TempDir()
		for dir := range strings.FieldsSeq(c.dirs) {
			if err := os.MkdirAll(filepath.Join(root, dir), 0o755); err != nil {
				t.Fatal(err)
			}
		}
		v := Machine{}.Visit(Asked{Path: root, Preset: c.preset, Judge: judge(nil)})
		v.Close()
		if got := strings.Join(v.Tree.Lacks, " "); got != c.want {
			t.Errorf("%s with %s: lacks %q, want %q", c.preset, c.dirs, got, c.want)
		}
	}
}

func TestMicroIntegratorNeedsNoWebApplications(t *testing.T) {
	for product, want := range map[string]int{"Micro Integrator v4.6.0": 0, "API Manager v2.6.0": 2} {
		home := t.TempDir()
		root := home + "/repository/deployment/server"
		err := errors.Join(os.MkdirAll(root+"/synapse-configs", 0o755), os.Mkdir(home+"/bin", 0o755),
			os.WriteFile(home+"/bin/version.txt", []byte("WSO2 "+product), 0o644))
		if err != nil {
			t.Fatal(err)
		}

		v := Machine{}.Visit(Asked{Path: root, Preset: "wso2", Judge: judge(nil)})
		v.Close()
		if len(v.Tree.Lacks) != want {
			t.Errorf("%s lacks %q", product, v.Tree.Lacks)
		}
	}
}
