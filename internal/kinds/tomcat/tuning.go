package tomcat

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/host/system"
	"github.com/gatesync/gatesync/internal/kinds/kind"
	"github.com/gatesync/gatesync/internal/kinds/xmledit"
	"github.com/gatesync/gatesync/manifest"
)

// This file reads and sets the time between two polls.

// stockPoll is that of an Engine whose settings name none.
const stockPoll = 10 * time.Second

const (
	delayAttribute  = "backgroundProcessorDelay"
	ignoreAttribute = "deployIgnore"
)

var _ kind.Tunable = Gateway{}

// PollOf returns the shortest poll of the hosts that deploy from a tree.
func (Gateway) PollOf(m system.Machine, t config.Tree) (kind.Poll, bool) {
	tomcat := findInstallation(m, []string{t.Link, t.Path}, installation{})
	if tomcat.err != nil {
		return kind.Poll{}, false
	}

	poll := kind.Poll{Dir: tomcat.base, Every: tomcat.host.poll(), Stock: stockPoll, DelaysReleases: !isFalse(tomcat.host.AutoDeploy)}
	for _, other := range tomcat.deployers() {
		poll.Every = min(poll.Every, other.host.poll())
	}
	return poll, true
}

// poll returns the time between two polls. A Host with a positive delay has a thread of its own, and the Engine's serves the others.
func (h virtualHost) poll() time.Duration {
	for _, delay := range []string{h.Delay, h.engineDelay} {
		if seconds, err := strconv.Atoi(delay); err == nil && seconds > 0 {
			return time.Duration(seconds) * time.Second
		}
	}
	return stockPoll
}

// tuning returns the edits for a poll. Those for the stock poll undo the others.
func (f facts) tuning(file string, serverXML []byte, poll time.Duration, unit string) (kind.Tuning, error) {
	tuning, err := kind.NewTuning(kind.Poll{Dir: f.base, Every: poll, Stock: stockPoll}, unit)
	if err != nil {
		return kind.Tuning{}, err
	}

	// The contexts come first, so that no failure leaves them with the short poll.
	defaults := filepath.Join(f.base, "conf", "context.xml")
	was := f.earlierTuning(defaults)
	edit, err := f.editContexts(defaults, file, tuning.Poll, was)
	if isUnseen := f.isAssumed && errors.Is(err, fs.ErrPermission); err != nil && !isUnseen {
		return kind.Tuning{}, fmt.Errorf("--poll: %s cannot be edited: %w", defaults, err)
	}
	tuning.Add(edit)

	edit, err = f.editHosts(file, serverXML, tuning.Poll, was)
	if err != nil {
		return kind.Tuning{}, fmt.Errorf("--poll: %s cannot be edited: %w", file, err)
	}
	tuning.Add(edit)
	return tuning, nil
}

// earlierTuning says which edits of an earlier --poll the files may still have. All other values are the operator's.
type earlierTuning struct {
	isShort bool
	// isOfVersion17 is set if the poll is short without a timer in context.xml. That version also set failCtxIfServletStartFails.
	isOfVersion17 bool
}

func (f facts) earlierTuning(contextXML string) earlierTuning {
	isShort := slices.ContainsFunc(f.conf.allHosts(), func(h virtualHost) bool { return f.hasTree(h) && h.poll() < stockPoll })

	content, err := os.ReadFile(contextXML)
	lacksTimer := errors.Is(err, fs.ErrNotExist)
	if root, err := xmledit.Parse(content); err == nil {
		lacksTimer = root.Attribute(delayAttribute) == ""
	}
	return earlierTuning{isShort: isShort, isOfVersion17: isShort && lacksTimer}
}

func (f facts) hasTree(h virtualHost) bool {
	return isOneOf(system.Absolute(f.base, h.AppBase), []string{f.appBase})
}

// changes reports whether some edits change an attribute.
func changes(tuning kind.Tuning, attribute string) bool {
	return slices.ContainsFunc(tuning.Files, func(edit kind.FileEdit) bool {
		return slices.ContainsFunc(edit.Changes, func(c kind.SettingChange) bool { return c.Name == attribute })
	})
}

// settingsFile is a file under edit.
type settingsFile struct {
	kind.FileEdit
	root *xmledit.Element
	// copies has the roots of the file as it was before each earlier edit. They show which settings are not the operator's.
	copies []*xmledit.Element
}

func openSettings(path string, content []byte) (*settingsFile, error) {
	root, err := xmledit.Parse(content)
	if err != nil {
		return nil, err
	}

	file := &settingsFile{FileEdit: kind.FileEdit{Path: path, Before: content}, root: root}
	dir, name := filepath.Split(system.Resolved(path))
	neighbours, _ := os.ReadDir(dir) // without copies, all settings are the operator's
	for _, e := range neighbours {
		if !strings.HasPrefix(e.Name(), name+kind.CopySuffix) {
			continue
		}
		if earlier, err := xmledit.Parse([]byte(system.ContentOf(dir + e.Name()))); err == nil {
			file.copies = append(file.copies, earlier)
		}
	}
	return file, nil
}

// set gives an element an attribute, or removes that if the value is empty.
func (s *settingsFile) set(e *xmledit.Element, name, value string) {
	old := e.Attribute(name)
	switch value {
	case old:
		return
	case "":
		e.RemoveAttribute(name)
	default:
		e.SetAttribute(name, value)
	}
	s.Changes = append(s.Changes, kind.SettingChange{Name: name, From: old, To: value})
}

// undo gives an attribute the value of an earlier element, if edited makes the present value of that.
func (s *settingsFile) undo(e *xmledit.Element, earlier []*xmledit.Element, name string, edited func(string) string) {
	present := e.Attribute(name)
	for _, was := range earlier {
		if old := was.Attribute(name); old != present && edited(old) == present {
			s.set(e, name, old)
			return
		}
	}
}

func (s *settingsFile) edit() kind.FileEdit {
	s.After = s.root.Document()
	return s.FileEdit
}

// editContexts gives all contexts the timer that they have had from the Engine. Otherwise each poll of their Host would also do their
// chores, and expiring sessions loads each stored one. Unlike a setting of the Manager, this also holds for an application's own Manager.
func (f facts) editContexts(path, model string, poll kind.Poll, was earlierTuning) (kind.FileEdit, error) {
	const blank = "<Context/>\n"
	content, err := os.ReadFile(path)
	isNew := errors.Is(err, fs.ErrNotExist)
	if isNew {
		content = []byte(blank)
	} else if err != nil {
		return kind.FileEdit{}, err
	}

	file, err := openSettings(path, content)
	if err != nil {
		return kind.FileEdit{}, err
	}
	file.KeepsTime = true
	if isNew {
		file.Before, file.Model = nil, model
	}

	delay := secondsOf(virtualHost{engineDelay: f.conf.host.engineDelay}.poll())
	withDelay := func(old string) string {
		if seconds, err := strconv.Atoi(cmp.Or(old, "0")); err != nil || seconds > 0 {
			return old
		}
		return delay
	}

	switch isOwnFile := string(content) == `<Context `+delayAttribute+`="`+delay+`"/>`+"\n"; {
	case poll.IsShort():
		file.set(file.root, delayAttribute, withDelay(file.root.Attribute(delayAttribute)))
	case !was.isShort:
	case isOwnFile: // it stays, because a running Tomcat would undeploy all applications without it
		file.set(file.root, delayAttribute, "")
	default:
		file.undo(file.root, file.copies, delayAttribute, withDelay)
	}
	return file.edit(), nil
}

// editHosts gives the hosts of the tree a poll. It leaves the Engine alone, because that also times the other hosts.
func (f facts) editHosts(path string, serverXML []byte, poll kind.Poll, was earlierTuning) (kind.FileEdit, error) {
	file, err := openSettings(path, serverXML)
	if err != nil {
		return kind.FileEdit{}, err
	}
	elements, hosts := hostsIn(file.root), f.conf.allHosts()
	for i, host := range hosts {
		if !f.hasTree(host) {
			continue
		}

		e, isInFile := f.elementOf(elements, i)
		if !isInFile {
			return kind.FileEdit{}, errors.New("the Host of the tree is in an XML entity: move it into this file, " +
				"or make the edits of --poll by hand (docs/deploying.md#a-short-poll)")
		}
		if poll.IsShort() {
			file.shorten(e, host, poll.Every)
		} else if host.poll() != stockPoll {
			file.restore(e, host)
		}
		if was.isOfVersion17 && !isTrue(host.UndeployOld) { // only a release without turns needs it
			file.undo(e, file.earlierHosts(e), "failCtxIfServletStartFails", func(string) string { return "true" })
		}
	}
	return file.edit(), nil
}

// elementOf returns the element of server.xml for the Host with an index. Entities may add hosts that have none.
func (f facts) elementOf(elements []*xmledit.Element, index int) (*xmledit.Element, bool) {
	hosts := f.conf.allHosts()
	if len(elements) == len(hosts) {
		return elements[index], true
	}

	name := hosts[index].Name
	namesakes := lists.Filter(hosts, func(h virtualHost) bool { return h.Name == name })
	e, isFound := lists.Find(elements, func(e *xmledit.Element) bool { return f.conf.values.expand(e.Attribute("name")) == name })
	return e, isFound && len(namesakes) == 1
}

func hostsIn(server *xmledit.Element) []*xmledit.Element {
	return server.Find("Service", "Engine", "Host")
}

func secondsOf(d time.Duration) string { return strconv.Itoa(int(d.Seconds())) }

func (s *settingsFile) shorten(e *xmledit.Element, host virtualHost, poll time.Duration) {
	s.set(e, delayAttribute, secondsOf(poll))
	if skipsMarker := (installation{host: host}).ignores(manifest.MarkerDir); !skipsMarker {
		s.set(e, ignoreAttribute, withMarker(e.Attribute(ignoreAttribute)))
	}
}

// earlierHosts returns a Host as it was before each earlier edit.
func (s *settingsFile) earlierHosts(e *xmledit.Element) (earlier []*xmledit.Element) {
	isSame := func(other *xmledit.Element) bool { return other.Attribute("name") == e.Attribute("name") }
	for _, server := range s.copies {
		earlier = append(earlier, lists.Filter(hostsIn(server), isSame)...)
	}
	return earlier
}

// restore gives the stock poll to a Host that has another one, and takes back what an earlier --poll has set with that.
func (s *settingsFile) restore(e *xmledit.Element, host virtualHost) {
	earlier := s.earlierHosts(e)
	hadStockDelay := func(was *xmledit.Element) bool { return was.Attribute(delayAttribute) == secondsOf(stockPoll) }
	ofEngine := virtualHost{engineDelay: host.engineDelay}.poll()
	if ofEngine != stockPoll || slices.ContainsFunc(earlier, hadStockDelay) {
		s.set(e, delayAttribute, secondsOf(stockPoll))
	} else {
		s.set(e, delayAttribute, "")
	}

	if host.poll() < stockPoll {
		s.undo(e, earlier, ignoreAttribute, withMarker)
	}
}

// withMarker adds gatesync's directory to a value of deployIgnore. It comes first, so that no flag of the pattern applies to it.
func withMarker(pattern string) string {
	marker := regexp.QuoteMeta(string(manifest.MarkerDir))
	switch {
	case pattern == "":
		return marker
	case strings.HasPrefix(pattern, marker+"|"): // the rest may be a pattern that only Java reads
		return pattern
	}
	return marker + "|" + pattern
}
