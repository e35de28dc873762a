package tomcat

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/internal/base/logtail"
	"github.com/gatesync/gatesync/internal/kinds/system"
	"github.com/gatesync/gatesync/manifest"
)

// This file finds the lines in which Tomcat tells about a WAR.

// verb is what such a line says.
type verb uint8

const (
	undeploys verb = iota + 1
	begins
	fails
	ends // also after most failures
)

// event is one such line.
type event struct {
	verb verb
	war  manifest.Path
	text string // without the time and the logger
}

// head matches what precedes a message in the formats of Tomcat, of Java's console and of Debian's console.
// A message counts only directly after it, because Tomcat also quotes the malformed requests of clients.
var head = regexp.MustCompile(`^(?:\S+ [\d:.]+ \S+ \[\S+\] org\.apache\.catalina\.(?:startup\.HostConfig|core\.StandardContext)\.\w+` +
	`|(?:INFO|SEVERE):|\[[\d-]+ [\d:]+\] \[\w+\]) +`)

// message returns the pattern of what follows the head.
func message(text string) *regexp.Regexp { return regexp.MustCompile("^" + text) }

// messages has the texts of HostConfig and StandardContext. The group is a file, or the name of a context.
// An application with a descriptor in conf is reloaded for a new WAR, and any other one is deployed anew.
var messages = []struct {
	verb    verb
	pattern *regexp.Regexp
}{
	{undeploys, message(`Undeploying context \[([^\]]*)\]`)},
	{begins, message(`Deploying (?:web application archive|deployment descriptor) \[(.+)\]`)},
	{begins, message(`Reloading context \[([^\]]*)\]`)},
	{fails, message(`Context \[([^\]]*)\] startup failed due to previous errors`)},
	{fails, message(`Error deploying (?:web application archive|deployment descriptor) \[(.+)\]`)},
	{fails, message(`Exception starting Context with name \[([^\]]*)\]`)},
	{fails, message(`Error during context \[([^\]]*)\] restart`)},
	{ends, message(`Deployment of (?:web application archive|deployment descriptor) \[(.+)\] has finished`)},
	{ends, message(`Reloading Context with name \[([^\]]*)\] is completed`)},
}

// parseLine reports whether a line tells about a WAR. isTree tells the appBase from that of another Host.
func parseLine(line string, isTree func(dir string) bool) (event, bool) {
	if !strings.Contains(line, "eploy") && !strings.Contains(line, "ontext") { // most lines are an application's
		return event{}, false
	}

	text, hasHead := afterHead(line)
	if !hasHead {
		return event{}, false
	}

	for _, m := range messages {
		found := m.pattern.FindStringSubmatch(text)
		if found == nil {
			continue
		}

		e, subject := event{verb: m.verb, text: found[0]}, found[1]
		switch {
		case strings.Contains(e.text, "web application archive"):
			e.war = manifest.Path(filepath.Base(subject))
			return e, isTree(filepath.Dir(subject))
		case strings.Contains(e.text, "deployment descriptor"):
			e.war = manifest.Path(strings.TrimSuffix(filepath.Base(subject), ".xml") + ".war")
		default:
			e.war = warOf(subject)
		}
		return e, true
	}
	return event{}, false
}

// afterHead returns the message of a line, and reports whether the line has a head.
func afterHead(line string) (string, bool) {
	found := head.FindString(line)
	return line[len(found):], found != ""
}

// warOf returns the file of a context, such as shop#v2##3.war for /shop/v2##3.
func warOf(context string) manifest.Path {
	name := strings.ReplaceAll(strings.TrimPrefix(context, "/"), "/", "#")
	if name == "" || strings.HasPrefix(name, "##") {
		name = "ROOT" + name
	}
	return manifest.Path(name + ".war")
}

const (
	console = "catalina.out"
	// readBudget bounds one look at a log, in bytes.
	readBudget = 8 << 20
)

var (
	dailyLog       = regexp.MustCompile(`^catalina\.\d{4}-\d\d-\d\d\.log$`)
	rotatedConsole = regexp.MustCompile(`^catalina\.out[.-][\d-]+$`)
)

// findLog returns the log of the Tomcat that deploys from a directory with one of some paths.
// That is the file of the day, in which applications write little, or else the console's.
func findLog(paths []string) (logtail.Log, error) {
	var bases []string
	for _, tree := range paths {
		if tree != "" {
			bases = append(bases, Gateway{}.InstallDirs(tree)...)
		}
	}
	isBase := func(dir string) bool {
		hasTree := func(tree string) bool {
			return tree != "" && (filepath.Dir(tree) == dir || system.Resolved(filepath.Join(dir, "webapps")) == system.Resolved(tree))
		}
		return dir != "" && slices.ContainsFunc(paths, hasTree)
	}

	cause := errors.New("the directory above the tree has no logs/" + console)
	for _, base := range bases {
		if !isBase(base) {
			continue
		}

		log, err := logIn(filepath.Join(base, "logs"))
		if err == nil {
			return log, nil
		}
		if !errors.Is(err, fs.ErrNotExist) {
			cause = err
		}
	}
	return logtail.Log{}, cause
}

func logIn(dir string) (logtail.Log, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return logtail.Log{}, err
	}

	for _, e := range slices.Backward(entries) { // they are sorted, so the newest day comes first
		if dailyLog.MatchString(e.Name()) {
			return logtail.Log{Path: filepath.Join(dir, e.Name()), IsRotated: isEarlierThan(e.Name()), Budget: readBudget}, nil
		}
	}

	log := logtail.Log{Path: filepath.Join(dir, console), IsRotated: rotatedConsole.MatchString, Budget: readBudget}
	if _, err := os.Stat(log.Path); err != nil {
		return logtail.Log{}, fmt.Errorf("find the log: %w", err)
	}
	return log, nil
}

func isEarlierThan(today string) func(name string) bool {
	return func(name string) bool { return dailyLog.MatchString(name) && name < today }
}
