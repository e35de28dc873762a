package wso2

import (
	"bytes"
	"cmp"
	"encoding/xml"
	"errors"
	"fmt"
	"html"
	"io"
	"io/fs"
	"regexp"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/internal/kinds/wso2/deployer"
	"github.com/gatesync/gatesync/internal/kinds/wso2/provides"
	"github.com/gatesync/gatesync/internal/kinds/xmlcheck"
	"github.com/gatesync/gatesync/manifest"
)

// This file reads the artifacts of a tree, and gives one a new modification time.

// scan finds the artifacts that differ from what a ledger has.
type scan struct {
	root    vfs.FS
	ledger  *deployer.Ledger
	ignore  *manifest.Ignore
	seen    map[manifest.Path]bool
	changes []deployer.Change
	isLocal bool   // no file server has a part of the tree
	buffer  []byte // of the last file that was read
}

// fileClockTick is the longest time for which the kernel gives files the same ctime.
const fileClockTick = 12 * time.Millisecond

// maxBuffered is the size up to which a file is read only once.
const maxBuffered = 1 << 20

// run looks at some paths. If one of them is a directory of artifacts, it also lists all of those.
func (s *scan) run(paths []manifest.Path) error {
	capabilities := s.root.Capabilities()
	s.isLocal = capabilities.Leases && capabilities.Submounts == "" // the leases of a file server do not count
	listsAll := slices.ContainsFunc(paths, s.ledger.Layout.LeadsToArtifacts)

	if !listsAll || !s.isLocal { // a list from a file server may be old
		for _, p := range paths {
			if err := s.named(p); err != nil {
				return err
			}
		}
	}
	if !listsAll {
		return nil
	}

	s.ledger.Layout.Links = nil
	if err := s.dir(""); err != nil {
		return err
	}
	for known := range s.ledger.Versions() {
		if !s.seen[known] {
			s.missing(known)
		}
	}
	return nil
}

// named looks at a path that may have changed. Only opening a file makes a file server tell.
func (s *scan) named(p manifest.Path) error {
	if s.seen[p] || s.ledger.Layout.KindOf(p) == "" {
		return nil
	}
	if s.isLocal && !s.ledger.VersionOf(p).Gone() {
		if st, err := s.root.Lstat(p); err == nil && s.isUnchanged(p, st) {
			s.seen[p] = true
			return nil
		}
	}
	return s.file(p)
}

func (s *scan) dir(dir manifest.Path) error {
	entries, err := s.root.ReadDir(dir)
	if isNoArtifact(err) {
		return nil
	}
	if err != nil {
		return err
	}

	for _, e := range entries {
		switch p := dir.Join(e.Name); {
		case s.isUnchanged(p, e.Stat):
			s.seen[p] = true
		case s.seen[p]:
		case e.Stat.Kind == manifest.Dir && s.ledger.Layout.LeadsToArtifacts(p):
			err = s.dir(p)
		case e.Stat.Kind == manifest.Symlink && s.ledger.Layout.LeadsToArtifacts(p):
			s.ledger.Layout.Links = append(s.ledger.Layout.Links, p)
		case s.ledger.Layout.KindOf(p) != "":
			err = s.file(p)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// isNoArtifact reports whether an error concerns only one path, which then counts as missing.
func isNoArtifact(err error) bool {
	causes := []error{fs.ErrNotExist, fs.ErrPermission, vfs.ErrNotDir, vfs.ErrNotRegular}
	return slices.ContainsFunc(causes, func(cause error) bool { return errors.Is(err, cause) })
}

func (s *scan) isUnchanged(p manifest.Path, st vfs.Stat) bool {
	v := s.ledger.VersionOf(p)
	isRead := v.Name != "" && !s.ledger.LacksServicesOf(p)
	return isRead && v.Inode == st.Ino && v.MTime == st.MTime && v.CTime == st.CTime
}

func (s *scan) missing(p manifest.Path) {
	s.seen[p] = true
	if s.ledger.VersionOf(p).Gone() {
		return
	}
	// The directory has changed last with this deletion, or later.
	since := time.Now()
	if st, err := s.root.Lstat(p.Dir()); err == nil {
		since = changedAt(st)
	}
	s.changes = append(s.changes, deployer.Change{Path: p, Version: deployer.Version{Since: since}})
}

// changedAt returns the ctime of a file. That of a file server may be ahead of this clock.
func changedAt(st vfs.Stat) time.Time { return lists.Earliest(time.Unix(0, st.CTime), time.Now()) }

func (s *scan) file(p manifest.Path) error {
	s.seen[p] = true
	if s.ignore.Match(p, false) {
		s.ledger.Drop(p)
		return nil
	}
	f, err := s.open(p)
	if isNoArtifact(err) {
		s.missing(p)
		return nil
	}
	if err != nil {
		return err
	}
	defer f.Close()

	st, opened := f.Opened(), time.Now()
	if s.isUnchanged(p, st) {
		return nil
	}
	c, err := s.read(p, f, st.Size)
	if err != nil {
		return err
	}

	c.MTime, c.CTime, c.Inode, c.Since = st.MTime, st.CTime, st.Ino, changedAt(st)
	if c.Name == "" { // a write may have begun since the file was opened
		if after, err := s.root.Lstat(p); err == nil && after.CTime > st.CTime {
			c.Since = changedAt(after)
		}
	}
	if opened.Sub(time.Unix(0, st.CTime)).Abs() < fileClockTick {
		c.CTime = 0 // a further write may get the same times, so the next look reads the file again
	}
	s.changes = append(s.changes, c)
	return nil
}

// open bypasses the cache only where a file server may have newer content.
func (s *scan) open(p manifest.Path) (vfs.File, error) {
	if s.isLocal {
		return s.root.Open(p)
	}
	return s.root.OpenFresh(p)
}

// read returns a change with the digest and the name of a file, and with what it provides if it is a CAR.
func (s *scan) read(p manifest.Path, f io.ReaderAt, size int64) (deployer.Change, error) {
	c := deployer.Change{Path: p}
	kind := s.ledger.Layout.KindOf(p)

	var err error
	if kind == deployer.CARs {
		c.Digest, err = digestOf(f, size)
		c.Name, c.Provides = readCAR(f, size)
	} else {
		c.Digest, c.Name, err = s.readDocument(kind, f, size)
	}

	if c.Name != "" && kind == deployer.UserStores {
		c.Name = deployer.DomainOf(p)
	}
	return c, err
}

func digestOf(f io.ReaderAt, size int64) (string, error) {
	hash := manifest.NewHasher()
	_, err := io.Copy(hash, io.NewSectionReader(f, 0, size))
	return hash.Digest().String(), err
}

// readCAR returns the name by which the log knows a CAR, and what it provides. It returns nothing if the file is not whole.
func readCAR(content io.ReaderAt, size int64) (string, *provides.CAR) {
	car, err := provides.ReadCAR(content, size)
	switch {
	case errors.Is(err, provides.ErrTooLarge):
		return unnamed, &provides.CAR{}
	case err != nil:
		return "", nil
	}
	return cmp.Or(car.ID, unnamed), car
}

// readDocument returns the digest of an XML file, and the result of nameOf.
func (s *scan) readDocument(kind string, f io.ReaderAt, size int64) (digest, name string, err error) {
	if size > maxBuffered {
		digest, err = digestOf(f, size)
		return digest, nameOf(kind, f, size), err
	}

	s.buffer = slices.Grow(s.buffer[:0], int(size))[:size]
	n, err := f.ReadAt(s.buffer, 0)
	if err != nil && !errors.Is(err, io.EOF) { // the file may have shrunk
		return "", "", err
	}

	content := s.buffer[:n]
	digest = manifest.DigestOf(content).String()
	if root := provides.Root(bytes.NewReader(content)); endsWithRoot(content, root.Name) {
		return digest, nameIn(kind, root), nil
	}
	return digest, nameOf(kind, bytes.NewReader(content), int64(n)), nil
}

// endsWithRoot reports whether only its root's end tag can end a document. That shows it to be whole, without parsing it.
func endsWithRoot(document []byte, root xml.Name) bool {
	tag := []byte("</" + root.Local + ">")
	at := bytes.Index(document, tag)
	return at >= 0 && len(bytes.TrimSpace(document[at+len(tag):])) == 0 && bytes.Count(document, []byte("<"+root.Local)) == 1
}

// nameOf returns the name by which the log knows an XML file, or "" if the file is not whole.
func nameOf(kind string, content io.ReaderAt, size int64) string {
	if xmlcheck.Check(io.NewSectionReader(content, 0, size)) != nil {
		return ""
	}
	return nameIn(kind, provides.Root(io.NewSectionReader(content, 0, size)))
}

// nameIn returns the name that the root element of a Synapse artifact states.
func nameIn(kind string, root xml.StartElement) string {
	return cmp.Or(provides.ServiceIn(kind, root).Logged(), unnamed)
}

// unnamed is the name of a whole file that states none.
const unnamed = "?"

var xmlComment = regexp.MustCompile(`(?s)<!--.*?-->`)

// mentions reports whether a file names a class, or has an element of a name.
func mentions(root vfs.FS, p manifest.Path, word string) bool {
	word = regexp.QuoteMeta(word)
	pattern := regexp.MustCompile(`(class\s[^>]*name|class)\s*=\s*["']` + word + `["']|<(\w+:)?` + word + `[\s/>]`)
	return pattern.MatchString(markupOf(root, p))
}

// hasValue reports whether an attribute in a file has a value.
func hasValue(root vfs.FS, p manifest.Path, value string) bool {
	markup := html.UnescapeString(markupOf(root, p))
	return strings.Contains(markup, `="`+value+`"`) || strings.Contains(markup, `='`+value+`'`)
}

// markupOf returns as much of a file as can be read, without its comments.
func markupOf(root vfs.FS, p manifest.Path) string {
	f, err := root.Open(p)
	if err != nil {
		return ""
	}
	defer f.Close()

	content, _ := io.ReadAll(io.LimitReader(f, provides.MaxDocument)) // a part is searched, too
	return string(xmlComment.ReplaceAll(content, nil))
}

// offer gives a version of a file a later modification time. It leaves any other version alone.
func offer(root vfs.FS, p manifest.Path, v deployer.Version) error {
	f, err := root.OpenFresh(p)
	if err != nil {
		return err
	}
	defer f.Close()
	if st := f.Opened(); st.Ino != v.Inode || st.MTime != v.MTime {
		return nil
	}

	// With both times set, watchers see a change of attributes, and no write.
	at := unix.NsecToTimespec(v.MTime + int64(artifact.OfferStep))
	return unix.UtimesNano(fmt.Sprint("/proc/self/fd/", f.Fd()), []unix.Timespec{at, at})
}
