package tomcat

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/gatesync/gatesync/internal/base/atomicfile"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/host/system"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/manifest"
)

// This file keeps the context descriptors in conf, which have an application's data sources and access rules.
//
// Tomcat deletes such a file when the WAR or the folder goes, and nothing can stop it. The file is outside of the tree, so no revert
// would bring it back. The node therefore puts it back at once. It removes no application if it could not do that.

// riskTime is how long Tomcat may take to notice that an application is gone. It does not look while it deploys another one.
const riskTime = 6 * startTimeout

// descriptor is a copy of one such file. It is stored only while it is at risk, because it may have passwords.
type descriptor struct {
	Folder  manifest.Path    `json:"folder"` // of its application
	Content []byte           `json:"content,omitempty"`
	Link    string           `json:"link,omitempty"` // the target, if the file is a link
	Mode    fs.FileMode      `json:"mode"`
	Owner   atomicfile.Owner `json:"owner"`
	// Extended has its access list, its security label and the other extended attributes.
	Extended map[string][]byte `json:"extended,omitempty"`

	// Source is the WAR or the folder that the application was at the last look, or "".
	Source manifest.Path `json:"source,omitempty"`
	// IsAtRisk is set while a missing file is Tomcat's work. At any other time an operator has deleted it.
	IsAtRisk bool `json:"at_risk,omitempty"`
	// ChangedAt is the last change of the application that has brought that risk.
	ChangedAt time.Time `json:"changed_at,omitzero"`
	// IsBack is set from when the node has put it back until its application is there.
	IsBack bool `json:"back,omitempty"`

	failure  error             // why the file cannot be put back
	failedAt manifest.Revision // the revision at the first of those failures
}

// descriptorFiles returns where the descriptors of an application would be, for each Host that deletes them.
func (in installation) descriptorFiles(dir manifest.Path) (files []string) {
	for _, d := range in.deployers() {
		if !isFalse(d.host.AutoDeploy) && !d.ignores(dir) {
			files = lists.AppendNew(files, filepath.Join(d.descriptorDir(), string(dir)+".xml"))
		}
	}
	return files
}

// read takes the present state of the file. It follows no link, because the daemon may read more than Tomcat.
func (d *descriptor) read(path string) error {
	if target, err := os.Readlink(path); err == nil {
		d.Content, d.Link = nil, target
		return nil
	}

	file, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
	if err != nil {
		return err
	}
	defer file.Close()

	attributes, err := atomicfile.AttributesOf(file)
	if err != nil {
		return err
	}
	content, err := io.ReadAll(io.LimitReader(file, maxEntry))
	if err != nil {
		return err
	}

	d.Content, d.Link = content, ""
	d.Mode, d.Owner, d.Extended = attributes.Mode, attributes.Owner, attributes.Extended
	return nil
}

func (d *descriptor) attributes() atomicfile.Attributes {
	return atomicfile.Attributes{Mode: d.Mode, Owner: d.Owner, Extended: d.Extended}
}

// write makes the file. loss says why it lacks some of its attributes.
func (d *descriptor) write(path string) (loss, err error) {
	if d.Link != "" {
		return nil, os.Symlink(d.Link, path)
	}

	attributes := d.attributes()
	loss = atomicfile.ReplaceAs(path, d.Content, attributes)
	if !errors.Is(loss, fs.ErrPermission) {
		return nil, loss
	}

	// No guard stops a removal by hand, and the application must not come back without its access rules.
	attributes.Owner.UID = os.Geteuid()
	if err := atomicfile.ReplaceAs(path, d.Content, attributes); !errors.Is(err, fs.ErrPermission) {
		return loss, err
	}
	return loss, atomicfile.Replace(path, d.Content, d.Mode, nil)
}

// mayBeCopy reports whether the settings let Tomcat copy such a file from its application.
func (in installation) mayBeCopy(d descriptor) bool {
	copies := isTrue(in.host.CopyXML) || strings.Contains(string(d.Content), `copyXML="true"`)
	return copies && d.Link == ""
}

// isCopy reports whether Tomcat has copied the file from the application, so that the next version brings its own.
func (in installation) isCopy(d descriptor) bool {
	original := filepath.Join(in.appBase(), string(d.Folder), contextXML)
	return in.mayBeCopy(d) && system.ContentOf(original) == string(d.Content)
}

// whyLosesDescriptor says why the removal of an application would cost it a descriptor, and names that. Or it returns nil.
func (in installation) whyLosesDescriptor(dir manifest.Path) (path string, err error) {
	for _, path := range in.descriptorFiles(dir) {
		d := descriptor{Folder: dir}
		err := d.read(path)
		if errors.Is(err, fs.ErrNotExist) || err == nil && in.isCopy(d) {
			continue
		}
		if err == nil {
			err = in.checkReturn(d, filepath.Dir(path))
		}
		if err != nil {
			return path, err
		}
	}
	return "", nil
}

// errAttributes says that the daemon can make a descriptor, but not as it was.
var errAttributes = errors.New("it would lose its owner, group, access list or label")

// checkReturn returns an error if Tomcat may be able to delete a descriptor in a folder, and the daemon cannot make it again as it is.
func (in installation) checkReturn(d descriptor, dir string) error {
	probe, err := os.CreateTemp(dir, atomicfile.TempPattern)
	if err == nil {
		if err := errors.Join(probe.Close(), os.Remove(probe.Name())); err != nil || d.Link != "" {
			return err
		}
		if err := d.attributes().TryIn(dir); err != nil {
			return fmt.Errorf("%w: %w", errAttributes, err)
		}
		return nil
	}

	var tree syscall.Stat_t
	isTomcatsUser := syscall.Stat(in.appBase(), &tree) == nil && int(tree.Uid) == os.Geteuid()
	if isTomcatsUser && errors.Is(err, fs.ErrPermission) {
		return nil
	}
	return err
}

// tendDescriptors copies the descriptors of all applications, and puts back those that Tomcat has deleted.
func (f *follower) tendDescriptors(facts artifact.Facts) {
	if f.tomcat.err != nil {
		return
	}

	for p, app := range f.memory.WARs {
		if app.isGone() && app.State == artifact.Pending {
			f.copyAfterRemoval(p)
		}
	}

	sources := map[manifest.Path]manifest.Path{}
	for p := range f.files.wars {
		sources[folderOf(p)] = p
	}
	for dir, found := range f.files.folders {
		if sources[dir] == "" && !found.hasTracker() && !found.isFilling {
			sources[dir] = dir
		}
	}

	for dir := range sources {
		for _, path := range f.tomcat.descriptorFiles(dir) {
			if f.descriptors[path] == nil {
				f.descriptors[path] = &descriptor{Folder: dir}
			}
		}
	}
	for path, d := range f.descriptors {
		f.tendDescriptor(facts, path, d, sources[d.Folder])
	}

	f.memory.Descriptors = maps.Clone(f.descriptors)
	maps.DeleteFunc(f.memory.Descriptors, func(_ string, d *descriptor) bool { return !d.IsAtRisk })
}

// copyAfterRemoval copies the descriptors that no look has seen beside their application, before Tomcat notices its removal.
// A daemon that catches up may remove an application before its first look.
func (f *follower) copyAfterRemoval(source manifest.Path) {
	for _, path := range f.tomcat.descriptorFiles(folderOf(source)) {
		if f.descriptors[path] != nil {
			continue
		}

		d, err := f.readAgain(path, descriptor{Folder: folderOf(source), Source: source})
		if err == nil && !f.tomcat.mayBeCopy(d) {
			f.descriptors[path] = &d
		}
	}
}

// readAgain returns a descriptor with the present state of its file.
func (f *follower) readAgain(path string, d descriptor) (descriptor, error) {
	return vfs.Pass(f.base, "read", func() (descriptor, error) {
		err := d.read(path)
		return d, err
	}, nil)
}

// tendDescriptor is tendDescriptors for one file. source is what its application is now, or "".
func (f *follower) tendDescriptor(facts artifact.Facts, path string, d *descriptor, source manifest.Path) {
	app, tomcat := f.memory.WARs[source], f.tomcat
	hasCopy := d.Content != nil || d.Link != ""
	hasChangedForm := d.Source != "" && d.Source != source
	// Tomcat undeploys a context that has failed before it reads the next WAR.
	isTriedAgain := isWAR(source) && app != nil && app.State == artifact.Pending && (app.Lacked || d.IsBack)
	if hasCopy && (hasChangedForm || isTriedAgain) {
		d.IsAtRisk, d.ChangedAt = true, facts.Now
	}
	d.Source = source

	now, err := f.readAgain(path, *d)
	isMissing := errors.Is(err, fs.ErrNotExist)
	switch {
	case isMissing && d.IsAtRisk:
		f.putBack(facts, path, d, app)
	case isMissing, err == nil && tomcat.isCopy(now):
		delete(f.descriptors, path)
	case err == nil:
		runs := app != nil && app.State == artifact.Runs
		isSettled := runs || facts.Stopped || facts.Now.Sub(d.ChangedAt).Abs() > riskTime
		*d = now
		d.IsAtRisk = d.IsAtRisk && !isSettled
		d.failure = nil
	}

	if d.IsBack && app != nil {
		d.IsBack = false
		f.redeployFolder(facts.Now, path, source, app)
	}
}

func (f *follower) putBack(facts artifact.Facts, path string, d *descriptor, app *application) {
	kept := *d
	loss, err := vfs.Pass(f.base, "write", func() (error, error) { return kept.write(path) }, nil)
	if err != nil {
		if d.failure == nil {
			d.failedAt = facts.View.Revision
		}
		d.failure = err
		return
	}

	f.tree.Logger.Warn("a descriptor that Tomcat has deleted was put back; delete it again if it is to go", "file", path)
	if loss != nil {
		f.tree.Logger.Warn("the descriptor lacks its owner, group, access list or label; set them again", "file", path, "err", loss)
	}
	d.IsAtRisk, d.IsBack, d.failure = false, true, nil
	if app != nil { // Tomcat may have deployed it in the same poll
		app.awaitDescriptor(facts.Now)
	}
}

// redeployFolder makes Tomcat deploy a descriptor again whose folder has arrived. It would notice only a WAR by itself.
func (f *follower) redeployFolder(now time.Time, path string, source manifest.Path, app *application) {
	if isWAR(source) {
		return
	}

	app.awaitDescriptor(now)
	_, err := vfs.Pass(f.base, "write", func() (bool, error) { return true, touch(path) }, nil)
	if err != nil {
		f.tree.Logger.Warn("cannot give a descriptor a new modification time, so Tomcat may not deploy its folder", "file", path, "err", err)
	}
}

func touch(path string) error { return os.Chtimes(path, time.Time{}, time.Now()) }

func (app *application) awaitDescriptor(now time.Time) {
	if app.State != artifact.Pending {
		app.await(now)
	}
	app.DescriptorDue = now
}

// awaitsDescriptor reports whether the context that answers may be one that Tomcat has deployed without its descriptor.
func (app *application) awaitsDescriptor(s sight) bool {
	if app.DescriptorDue.IsZero() || s.isStopped {
		return false
	}

	patience := startTimeout
	if s.heardAt.IsZero() { // no line will tell
		patience = 2 * s.delay
	}
	return s.now.Sub(app.DescriptorDue).Abs() < patience
}

// addDescriptors adds to a report the applications that lack their descriptor.
func (f *follower) addDescriptors(r *artifact.Report) {
	for _, path := range slices.Sorted(maps.Keys(f.descriptors)) {
		d := f.descriptors[path]
		if d.failure == nil {
			continue
		}

		r.Add(artifact.Item{
			Path: string(d.Folder), State: artifact.Refused, Revision: d.failedAt, Blameless: true,
			Why:    fmt.Sprintf("Tomcat has deleted the descriptor %s, and gatesync cannot put it back: %v.", path, d.failure),
			Advice: adviceToWrite(filepath.Dir(path)),
		})
		r.Lacks = append(r.Lacks, artifact.Lack{Path: string(d.Folder), Ran: true})
	}
}

func adviceToWrite(dir string) string {
	return "Let the daemon write to " + text.Quote(dir) + ": run `gatesync up --service` again, or name that folder in its ReadWritePaths=."
}
