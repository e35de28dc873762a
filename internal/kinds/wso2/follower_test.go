package wso2

import (
	"archive/zip"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/gatesync/gatesync/internal/host/system"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/internal/kinds/kind"
	"github.com/gatesync/gatesync/internal/kinds/wso2/carbon"
	"github.com/gatesync/gatesync/internal/kinds/wso2/deployer"
	"github.com/gatesync/gatesync/manifest"
)

const apiFile = "synapse-configs/default/api/a.xml"

// installation is a product whose directory is reached through a link.
type installation struct {
	testing.TB
	home   string // without links
	tree   kind.Followed
	stored json.RawMessage
}

func newInstallation(t testing.TB) *installation {
	dir := system.Resolved(t.TempDir())
	i := &installation{TB: t, home: dir + "/wso2am"}
	i.check(os.CopyFS(i.home, fstest.MapFS{
		logFile:                          {},
		carbon.ServerDir + "/" + apiFile: {Data: []byte(`<api name="a" version="1"/>`)},
	}))
	i.check(os.Symlink("wso2am", dir+"/apim"))

	path := filepath.Join(dir, "apim", carbon.ServerDir)
	root, err := vfs.OpenRoot(path, vfs.Options{Node: "node"})
	i.check(err)
	t.Cleanup(func() { i.check(root.Close()) })
	ignore, err := manifest.NewIgnore("wso2", nil)
	i.check(err)
	i.tree = kind.Followed{
		Paths: []string{path}, Ignore: ignore, Delay: deployDelay, Logger: slog.New(slog.DiscardHandler),
		Mates: func() []*artifact.Summary { return nil }, Proc: dir + "/proc",
		Use:  func(fn func(vfs.FS) error) error { return fn(root) },
		Load: func() (json.RawMessage, error) { return i.stored, nil },
		Save: func(data json.RawMessage) error { i.stored = data; return nil },
	}
	return i
}

func (i *installation) check(err error) {
	i.Helper()
	if err != nil {
		i.Fatal(err)
	}
}

func record(class, message string) string {
	stamp := time.Now().In(time.FixedZone("", -7*3600)).Format("2006-01-02 15:04:05,000")
	return fmt.Sprintf("TID: [-1234] [] [%s]  INFO {org.wso2.%s} - %s\n", stamp, class, message)
}

func (i *installation) log(text string) {
	f, err := os.OpenFile(filepath.Join(i.home, logFile), os.O_WRONLY|os.O_APPEND, 0)
	i.check(err)
	_, err = f.WriteString(text)
	i.check(errors.Join(err, f.Close()))
}

func (i *installation) start() {
	i.log(record("CarbonCoreActivator", "Starting WSO2 Carbon..."))
	i.log(record("DependencyTracker", "API : a:v1 was added to the Synapse configuration successfully"))
	i.log(record("StartupFinalizerServiceComponent", "WSO2 Carbon started in 1 sec"))
}

func (i *installation) want(f artifact.Follower, after time.Duration, state artifact.State) {
	i.Helper()
	report := f.Look(artifact.Facts{Now: time.Now().Add(after), Changed: true, Paths: []manifest.Path{apiFile}})
	content, err := os.ReadFile(filepath.Join(i.home, carbon.ServerDir, apiFile))
	i.check(err)
	if report.Of(apiFile, manifest.DigestOf(nil)).State == artifact.Runs {
		i.Error("another version counts as confirmed")
	}
	if got := report.Of(apiFile, manifest.DigestOf(content)); got.State != state {
		i.Errorf("%s, want %s", got, state)
	}
}

// The gateway may be writing to a file that the follower cannot find. Its silence then earns no file an offer.
func TestNoFileIsTouchedWhileTheLogIsNotHeard(t *testing.T) {
	for _, isLost := range []bool{false, true} {
		i := newInstallation(t)
		log, api := filepath.Join(i.home, logFile), filepath.Join(i.home, carbon.ServerDir, apiFile)
		i.start()
		f := Gateway{}.Follow(i.tree)
		i.want(f, 0, artifact.Runs)

		i.log(record("DependencyTracker", "API : a:v1 was added to the Synapse configuration successfully"))
		i.check(os.WriteFile(api, []byte(`<api name="a" version="1" context="/saved"/>`), 0o644))
		i.want(f, time.Second, artifact.Runs)
		f.Close()

		i.check(os.Rename(log, log+".1"))
		i.check(os.WriteFile(log, nil, 0o644))
		if isLost {
			i.check(os.Remove(log + ".1"))
		}
		f = Gateway{}.Follow(i.tree)
		i.check(os.WriteFile(api, []byte(`<api name="a" version="1" context="/skipped"/>`), 0o644))
		before, err := os.Stat(api)
		i.check(err)
		for after := range 12 {
			f.Look(artifact.Facts{Now: time.Now().Add(time.Duration(2+5*after) * time.Second), Changed: true, Paths: []manifest.Path{apiFile}})
		}
		f.Close()

		now, err := os.Stat(api)
		i.check(err)
		if isTouched := !now.ModTime().Equal(before.ModTime()); isTouched == isLost {
			t.Errorf("the log is lost: %v; the file is touched: %v", isLost, isTouched)
		}
	}
}

func TestAConfirmationOutlastsTheDaemonAndTheLog(t *testing.T) {
	i := newInstallation(t)
	i.start()
	f := Gateway{}.Follow(i.tree)
	i.want(f, 0, artifact.Runs)
	f.Close()

	i.check(os.Truncate(filepath.Join(i.home, logFile), 0))
	i.want(Gateway{}.Follow(i.tree), 0, artifact.Runs)
	i.stored = []byte("damaged")
	i.want(Gateway{}.Follow(i.tree), 0, artifact.Unconfirmed)
}

func TestAMissedFileGetsANewTime(t *testing.T) {
	i := newInstallation(t)
	i.start()
	f := Gateway{}.Follow(i.tree)
	i.want(f, 0, artifact.Runs)

	file := filepath.Join(i.home, carbon.ServerDir, apiFile)
	modified := func() time.Time {
		info, err := os.Stat(file)
		i.check(err)
		return info.ModTime()
	}
	i.check(os.WriteFile(file+".new", []byte(`<api name="a" version="1">2</api>`), 0o644))
	i.check(os.Rename(file+".new", file))
	written := modified()
	i.want(f, 10*time.Second, artifact.Pending)
	i.want(f, 25*time.Second, artifact.Pending)
	if later := modified().Sub(written); later != artifact.OfferStep {
		t.Errorf("the time has moved by %s", later)
	}

	i.log(record("APIDeployer", "API: a:v1 has been updated from the file: "+file))
	i.want(f, 30*time.Second, artifact.Runs)
}

func TestWithoutALogOnlyThePublishersKindsMayReturnToEarlierContent(t *testing.T) {
	i := newInstallation(t)
	i.check(os.Remove(filepath.Join(i.home, logFile)))
	f := Gateway{}.Follow(i.tree)
	api := f.Writer(apiFile, manifest.Digest{})
	proxy := f.Writer("synapse-configs/default/proxy-services/p.xml", manifest.Digest{})
	if api != artifact.PerhapsSaved || proxy != artifact.Untold {
		t.Errorf("the writers are %d and %d", api, proxy)
	}
}

func TestTheOtherNodesOfASharedDirectoryNameTheWriter(t *testing.T) {
	content := manifest.DigestOf([]byte("printed"))
	for mate, want := range map[*artifact.Summary]artifact.Writer{
		{WrittenBack: []string{content.String()}}: artifact.WriteBack,
		{WrittenBack: []string{"other content"}}:  artifact.Anybody,
		{Silent: "no log"}:                        artifact.PerhapsSaved,
		nil:                                       artifact.PerhapsSaved,
	} {
		i := newInstallation(t)
		i.tree.Mates = func() []*artifact.Summary { return []*artifact.Summary{mate} }
		i.start()
		f := Gateway{}.Follow(i.tree)
		i.want(f, 0, artifact.Runs)
		if got := f.Writer(apiFile, content); got != want {
			t.Errorf("beside %+v the writer is %d, want %d", mate, got, want)
		}
	}
}

func TestHasValue(t *testing.T) {
	i := newInstallation(t)
	i.check(os.WriteFile(filepath.Join(i.home, carbon.ServerDir, apiFile), []byte(`<a x="$n &lt;" y='ab'/><!-- z="c" -->`), 0o644))
	i.check(i.tree.Use(func(root vfs.FS) error {
		for value, want := range map[string]bool{"$n <": true, "ab": true, "a": false, "c": false} {
			if got := hasValue(root, apiFile, value); got != want {
				t.Errorf("%q: %t", value, got)
			}
		}
		return nil
	}))
}

func TestNames(t *testing.T) {
	carOf := func(isVersioned bool) string {
		const project = `<project><id>com.example__shop__1.0.0</id><versionedDeployment>%t</versionedDeployment></project>`
		descriptors := fstest.MapFS{
			"artifacts.xml":  {Data: []byte(`<artifacts><artifact name="shop" version="1.0.0"/></artifacts>`)},
			"descriptor.xml": {Data: fmt.Appendf(nil, project, isVersioned)},
		}
		var car bytes.Buffer
		w := zip.NewWriter(&car)
		if err := errors.Join(w.AddFS(descriptors), w.Close()); err != nil {
			t.Fatal(err)
		}
		return car.String()
	}
	for _, c := range []struct{ kind, content, want string }{
		{"api", `<?xml version="1.0"?><!-- <a name="x"/> --><api name="admin--shop" version="v1"/>`, "admin--shop:vv1"},
		{"api", `<api name="half">`, ""},
		{"api", `<api name="whole"><resource/></api>` + "\r\n", "whole"},
		{"api", `<api name="remark"></api><!-- a -->`, "remark"},
		{"sequences", `<sequence name="half"><sequence key="inner"></sequence>`, ""},
		{"local-entries", `<localEntry key="k"/>`, "k"},
		{deployer.CARs, carOf(false), "shop_1.0.0"},
		{deployer.CARs, carOf(true), "com.example__shop__1.0.0"},
	} {
		p := deployer.FolderOf(c.kind).Join("a.xml")
		if c.kind == deployer.CARs {
			p = "carbonapps/a.car"
		}

		s := scan{ledger: deployer.NewLedger(deployer.LayoutAt(carbon.ServerDir), 0)}
		got, err := s.read(p, strings.NewReader(c.content), int64(len(c.content)))
		if got.Name != c.want || got.Digest != manifest.DigestOf([]byte(c.content)).String() || err != nil {
			t.Errorf("%.40q has the name %q, the digest %s and the error %v", c.content, got.Name, got.Digest, err)
		}
	}
}

// BenchmarkLog reads the log of a gateway that logs each request.
func BenchmarkLog(b *testing.B) {
	i := newInstallation(b)
	text := strings.Repeat(record("LogMediator", "To: /orders/1, MessageID: urn:uuid:0, Direction: request"), 40_000)
	i.log(text)
	b.SetBytes(int64(len(text)))
	for b.Loop() {
		r := newLogReader(i.home, i.tree.Proc)
		r.read()
		i.check(r.err)
	}
}

func TestANewAPIIsLostOnlyIfItShouldHaveAFile(t *testing.T) {
	const file = "synapse-configs/default/api/new.xml"
	for name, c := range map[string]struct {
		prepare func(*installation)
		isLost  bool
	}{
		"it is never written": {func(*installation) {}, true},
		"no event reports it": {prepare: func(i *installation) { i.write(carbon.ServerDir+"/"+file, `<api name="new"/>`, 0) }},
		"it comes from the database": {prepare: func(i *installation) {
			i.write("repository/conf/deployment.toml", "[apim.sync_runtime_artifacts.gateway]\n", 0)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			i := newInstallation(t)
			i.start()
			f := Gateway{}.Follow(i.tree)
			f.Look(artifact.Facts{Now: time.Now()})
			i.log(record("DependencyTracker", "API : new was added to the Synapse configuration successfully"))
			f.Look(artifact.Facts{Now: time.Now()})

			c.prepare(i)
			report := f.Look(artifact.Facts{Now: time.Now().Add(11 * time.Minute)})
			if got := report.Of(file, manifest.Digest{}); (got.State == artifact.Lost) != c.isLost {
				t.Error(got)
			}
		})
	}
}

// An import asks for the writer of each file. The log is read for that only if it may have a line about the file's last write.
func TestTheLogIsReadOnlyForContentThatIsNew(t *testing.T) {
	i := newInstallation(t)
	i.start()
	f := Gateway{}.Follow(i.tree).(*follower)
	f.Look(artifact.Facts{Now: time.Now()})
	f.Look(artifact.Facts{Now: time.Now()})
	known := manifest.DigestOf([]byte(`<api name="a" version="1"/>`))
	before := f.log.position.Offset

	i.log(record("Other", "a further line"))
	f.Writer(apiFile, known)
	if f.log.position.Offset != before {
		t.Error("the log was read for content that is older than the last read")
	}
	f.Writer(apiFile, manifest.DigestOf([]byte("new")))
	if f.log.position.Offset == before {
		t.Error("the log was not read for new content")
	}
}
