package haproxy

import (
	"slices"
	"strings"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/kinds/kind"
)

// parsedConf is HAProxy's configuration.
type parsedConf struct {
	pidFile      string
	masterWorker bool
	// stateFiles are those in which each machine saves its own servers. stateBase is their directory, or "".
	stateFiles []string
	stateBase  string
	statsFile  string // has its counters
	sections   []*section
}

// section is a part of the configuration, such as a frontend.
type section struct {
	keyword, name string
	defaults      *section // nil: it has none
	lines         [][]string
	hasStateName  bool // it names its own state file
}

func isSection(keyword string) bool {
	return slices.Contains([]string{
		"global", "defaults", "frontend", "backend", "listen", "peers", "log-forward", "resolvers", "userlist", "mailers",
		"program", "http-errors", "ring", "cache", "fcgi-app", "crt-store", "traces", "acme",
	}, keyword)
}

// parse reads a configuration.
func parse(text string) (conf parsedConf) {
	current := &section{}
	defaults := map[string]*section{} // "" is the last one
	for line := range strings.Lines(text) {
		words := wordsOf(line)
		switch {
		case len(words) == 0:
		case isSection(words[0]):
			current = newSection(words, defaults)
			conf.sections = append(conf.sections, current)
		case words[0] == "pidfile" && len(words) > 1:
			conf.pidFile = words[1]
		case words[0] == "stats-file" && len(words) > 1:
			conf.statsFile = words[1]
		case words[0] == "server-state-file-name" && (len(words) == 1 || words[1] == "use-backend-name"): // that is the default
		case isStateFile(words[0]) && len(words) > 1:
			conf.stateFiles = append(conf.stateFiles, words[1])
			current.hasStateName = true
		case words[0] == "server-state-base" && len(words) > 1:
			conf.stateBase = strings.Trim(words[1], `"'`)
		case words[0] == "master-worker":
			conf.masterWorker = true
		default:
			current.lines = append(current.lines, words)
		}
	}
	return conf
}

func wordsOf(line string) []string {
	line, _, _ = strings.Cut(line, "#")
	words := strings.Fields(line)
	for i, word := range words {
		words[i] = strings.Trim(word, `"'`)
	}
	return words
}

// newSection reads KEYWORD [NAME] [from DEFAULTS].
func newSection(head []string, defaults map[string]*section) *section {
	s := &section{keyword: head[0]}
	if n := len(head); n > 2 && head[n-2] == "from" {
		s.defaults = defaults[head[n-1]]
		head = head[:n-2]
	} else if s.isFrontend() || s.isBackend() {
		s.defaults = defaults[""]
	}

	if len(head) > 1 {
		s.name = head[1]
	}
	if s.keyword == "defaults" {
		defaults[""], defaults[s.name] = s, s
	}
	return s
}

func (s *section) isFrontend() bool { return s.keyword == "frontend" || s.keyword == "listen" }

func (s *section) isBackend() bool { return s.keyword == "backend" || s.keyword == "listen" }

// all returns the arguments of each line with a keyword, those of the defaults first.
func (s *section) all(keyword string) (found [][]string) {
	if s == nil {
		return nil
	}
	found = s.defaults.all(keyword)
	for _, words := range s.lines {
		if words[0] == keyword && len(words) > 1 {
			found = append(found, words[1:])
		}
	}
	return found
}

// value returns the first argument of the last line with a keyword, or "".
func (s *section) value(keyword string) string {
	found := s.all(keyword)
	if len(found) == 0 {
		return ""
	}
	return found[len(found)-1][0]
}

// digest leaves out the lines with some keywords.
func (s *section) digest(without ...string) (digest kind.Digest) {
	if s == nil {
		return 0
	}
	for _, words := range s.lines {
		if !slices.Contains(without, words[0]) {
			digest = digest.With(words...)
		}
	}
	return digest.With(s.name).And(s.defaults.digest(without...))
}

// isStateFile reports whether a keyword names a file with the state of one machine.
func isStateFile(keyword string) bool {
	return keyword == "server-state-file" || keyword == "server-state-file-name" || keyword == "stats-file"
}

// backendStateFiles returns the state files that have the name of their backend.
func (conf parsedConf) backendStateFiles() []string {
	return lists.Collect(conf.sections, func(s *section) (string, bool) {
		return s.name, s.isBackend() && !s.hasStateName && s.value("load-server-state-from-file") == "local"
	})
}
