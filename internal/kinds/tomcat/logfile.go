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
	"strings"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/kinds/logtail"
)

// This file finds and reads Tomcat's logs.

// readBudget bounds one look at a log, in bytes.
const readBudget = 8 << 20

var (
	logDate = regexp.MustCompile(`^\d{4}-\d\d-\d\d$`)
	// rotation matches what logrotate and its like append to a name.
	rotation = regexp.MustCompile(`^[.-][\d-]+$`)
)

func isRegular(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}

// isOfDay reports whether a name is that of a daily file.
func (f logFile) isOfDay(name string) bool {
	rest, hasPrefix := strings.CutPrefix(name, f.prefix)
	date, hasSuffix := strings.CutSuffix(rest, f.suffix)
	return f.isDaily && hasPrefix && hasSuffix && logDate.MatchString(date)
}

// newest returns the file that is written now.
func (f logFile) newest() (logtail.Log, error) {
	if !f.isDaily {
		isRotated := func(name string) bool {
			rest, hasName := strings.CutPrefix(name, f.prefix+f.suffix)
			return hasName && rotation.MatchString(rest)
		}
		log := logtail.Log{Path: filepath.Join(f.dir, f.prefix+f.suffix), IsRotated: isRotated, Budget: readBudget}
		_, err := os.Stat(log.Path)
		return log, err
	}

	entries, err := os.ReadDir(f.dir)
	if err != nil {
		return logtail.Log{}, err
	}
	for _, e := range slices.Backward(entries) { // they are sorted, so the newest day comes first
		if today := e.Name(); f.isOfDay(today) {
			isEarlier := func(name string) bool { return f.isOfDay(name) && name < today }
			return logtail.Log{Path: filepath.Join(f.dir, today), IsRotated: isEarlier, Budget: readBudget}, nil
		}
	}
	return logtail.Log{}, fmt.Errorf("%s: %w", filepath.Join(f.dir, f.prefix+"DATE"+f.suffix), fs.ErrNotExist)
}

// logIn returns the first of some logs that exists.
func logIn(files []logFile) (logtail.Log, error) {
	var failure error
	for _, f := range files {
		log, err := f.newest()
		if err == nil {
			return log, nil
		}
		if failure == nil || !errors.Is(err, fs.ErrNotExist) {
			failure = err
		}
	}
	return logtail.Log{}, fmt.Errorf("find the log: %w", cmp.Or(failure, fs.ErrNotExist))
}

// reading is how far a log was read. It can be stored as JSON.
type reading struct {
	Log     logtail.Position `json:"log"`
	LogName string           `json:"log_name,omitempty"`
}

// readLog returns the lines about applications that follow an earlier reading.
func readLog(files []logFile, from reading, p *parser) (events []event, next reading, err error) {
	log, err := logIn(files)
	if err != nil {
		return nil, from, err
	}

	next.LogName = filepath.Base(log.Path)
	next.Log, _, err = log.Read(from.Log, func(_ *logtail.Part, line []byte) {
		if e, tells := p.parse(string(line)); tells {
			events = append(events, e)
		}
	})
	if err != nil {
		return nil, from, err
	}

	// If the file of the day has been compressed or removed, the one that is left repeats earlier deployments.
	daily, wasDaily := lists.Find(files, func(f logFile) bool { return f.isOfDay(from.LogName) })
	isConsole := !slices.ContainsFunc(files, func(f logFile) bool { return f.isOfDay(next.LogName) })
	if wasDaily && (isConsole || daily.isOfDay(next.LogName) && next.LogName < from.LogName) {
		return nil, next, nil
	}
	return events, next, nil
}

// readings is how far both logs were read. It can be stored as JSON.
type readings struct {
	reading
	OfHost reading `json:"host_log,omitzero"`
	// HasBegun is set once the Host's log was read or found missing. The lines from before may be about any version.
	HasBegun bool `json:"host_log_begun,omitempty"`
}

// readLogs returns the new lines of both logs in the order in which Tomcat has written them. The error is that of the main log.
func readLogs(places logPlaces, from readings, p *parser) (events []event, next readings, err error) {
	events, next.reading, err = readLog(places.main, from.reading, p)

	// Tomcat makes this file with its first line. Advise reports one that cannot be read.
	ofHost, hostReading, hostErr := readLog(places.host, from.OfHost, &parser{isTree: p.isTree})
	next.OfHost = hostReading
	next.HasBegun = from.HasBegun || hostErr == nil || errors.Is(hostErr, fs.ErrNotExist)

	ofHost = lists.Filter(ofHost, func(e event) bool { return e.verb == losesServlet })
	if len(ofHost) == 0 || !from.HasBegun {
		return events, next, err
	}

	// The deployment of such a line may have begun since the first read.
	var later []event
	later, next.reading, err = readLog(places.main, next.reading, p)
	return merged(append(events, later...), ofHost), next, err
}

// merged puts each line of the Host's log before the first later one of the main log. One without a time goes last.
func merged(events, ofHost []event) []event {
	for _, e := range ofHost {
		at := slices.IndexFunc(events, func(other event) bool { return !e.at.IsZero() && other.at.After(e.at) })
		if at < 0 {
			at = len(events)
		}
		events = slices.Insert(events, at, e)
	}
	return events
}
