package probe

import (
	"errors"
	"os"
	"path/filepath"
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
