package hazard

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/kinds"
)

// This file finds the paths outside the trees that a start of the gateway needs.

var (
	// startKey matches the settings of a unit whose paths are used at its start. An optional path counts too, because it can hang.
	startKey = regexp.MustCompile(`^((Condition|Assert)(Path|Directory|File)\w+|Exec(Condition|StartPre|Start)|EnvironmentFile|PIDFile|` +
		`Standard(Input|Output|Error)|(ReadWrite|ReadOnly|Bind|BindReadOnly)Paths|WorkingDirectory)$`)
	// absolutePath matches a word that is a path, with the prefixes that systemd allows. It leaves out what follows a colon.
	absolutePath = regexp.MustCompile(`(?:^|[\s"'])(?:[-+!@|]*|file:|append:|truncate:)(/[^\s"':;]*)`)
)

// remoteStartDirs returns the folders of a start that would lead to a file server also after a switch.
func (g Gateway) remoteStartDirs() []string {
	if g.Home == "" {
		return nil
	}
	if g.staysOnServer(g.Home) {
		return []string{g.Home}
	}

	dirs := lists.Map(kinds.StartDirs(), func(dir string) string { return filepath.Join(g.Home, dir) })
	return lists.Filter(dirs, g.staysOnServer)
}

// startSettings returns, as KEY=PATH, the paths that a unit's files name for its start. Later files override earlier ones.
func startSettings(files []string) (settings []string) {
	for _, file := range files {
		content, _ := os.ReadFile(file) // `up` runs as root, and reads what the daemon may not
		for line := range strings.Lines(strings.ReplaceAll(string(content), "\\\n", " ")) {
			key, value, _ := strings.Cut(line, "=")
			key, value = strings.TrimSpace(key), strings.TrimSpace(value)
			if !startKey.MatchString(key) {
				continue
			}

			if value == "" || hasOneValue(key) {
				settings = slices.DeleteFunc(settings, func(s string) bool { return strings.HasPrefix(s, resetBy(key)) })
			}
			for _, path := range pathsIn(key, value) {
				settings = lists.AppendNew(settings, key+"="+path)
			}
		}
	}
	return settings
}

func hasOneValue(key string) bool {
	return strings.HasPrefix(key, "Standard") || key == "PIDFile" || key == "WorkingDirectory"
}

// resetBy returns the beginning of the settings that an empty value of a key removes.
func resetBy(key string) string {
	for _, family := range []string{"Condition", "Assert"} {
		if strings.HasPrefix(key, family) {
			return family
		}
	}
	return key + "="
}

// pathsIn returns the paths of a setting. The gateway's own arguments may name a path that it never opens, so they do not count.
func pathsIn(key, value string) []string {
	if key == "ExecStart" {
		value, _, _ = strings.Cut(value, " ")
	}
	return lists.Map(absolutePath.FindAllStringSubmatch(value, -1), func(match []string) string { return match[1] })
}
