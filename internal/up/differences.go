package up

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/node/datadir"
)

// Differences returns a line for each flag that differs from the settings of an existing node. flags
// has the values of the given flags by name; flags that are no settings are skipped. trees are the given trees.
func Differences(dataDir string, environ []string, flags map[string]string, trees []config.Tree) (lines []string, err error) {
	cfg, have, err := config.Explain(dataDir, config.Source{Environ: environ})
	if err != nil {
		return nil, err
	}
	file, err := datadir.Dir(dataDir).ReadNode()
	if err != nil {
		return nil, err
	}
	implied := map[string]string{"write": "any", "edits": "repair", "gateway_role": file.GatewayRole}
	for _, flag := range slices.Sorted(maps.Keys(flags)) {
		key := strings.NewReplacer("tls-", "tls.", "-", "_").Replace(flag)
		i := slices.IndexFunc(have, func(s config.Setting) bool { return s.Key == key })
		if i < 0 {
			continue
		}
		// The flag is read like a setting, so that another spelling of one value is no difference.
		_, want, err := config.Explain(dataDir, config.Source{Environ: environ, Flags: map[string]string{key: flags[flag]}})
		value := cmp.Or(have[i].Value, implied[key])
		if err != nil || cmp.Or(want[i].Value, implied[key]) != value {
			lines = append(lines, fmt.Sprintf("--%s is %q, the settings have %q", flag, flags[flag], value))
		}
	}
	for _, t := range trees {
		lines = append(lines, treeDifferences(cfg, t)...)
	}
	return lines, nil
}

// treeDifferences compares the options that a --tree flag has with the tree of the settings.
func treeDifferences(cfg config.Config, want config.Tree) (lines []string) {
	i := slices.IndexFunc(cfg.Trees, func(t config.Tree) bool { return t.Name == want.Name })
	if i < 0 {
		return []string{fmt.Sprintf("--tree %s is not in the settings", want.Name)}
	}
	have := cfg.Trees[i]
	compare := func(option, flag, setting string) {
		if flag != "" && flag != setting {
			lines = append(lines, fmt.Sprintf("--tree %s has the %s %q, the settings have %q", want.Name, option, flag, setting))
		}
	}
	write, edits := cfg.Direction(have)
	compare("path", want.Path, filepath.Clean(have.Path))
	compare("preset", want.Preset, cmp.Or(have.Preset, "plain"))
	compare("storage", want.Storage, cmp.Or(have.Storage, "auto"))
	compare("write", want.Write, write)
	compare("edits", want.Edits, edits)
	compare("link", want.Link, cmp.Or(have.Link, "none"))
	compare("standby", want.Standby, cmp.Or(have.Standby, "none"))
	if want.StandbyAfter != 0 {
		compare("standby_after", want.StandbyDelay().String(), have.StandbyDelay().String())
	}
	if want.StandbyReturn != 0 {
		compare("standby_return", want.StandbyReturn.String(), have.StandbyReturn.String())
	}
	if want.Nudge {
		compare("nudge", "true", fmt.Sprint(have.Nudge))
	}
	for _, pattern := range want.Ignore {
		if !slices.Contains(have.Ignore, pattern) {
			lines = append(lines, fmt.Sprintf("--tree %s ignores %q, the settings do not", want.Name, pattern))
		}
	}
	return lines
}
