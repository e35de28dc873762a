package up

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/policy/setting"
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
	have.Write, have.Edits = cfg.Direction(have)
	have.Path, have.StandbyAfter = filepath.Clean(have.Path), config.Duration(have.StandbyDelay())
	have.Preset, have.Storage = cmp.Or(have.Preset, "plain"), cmp.Or(have.Storage, "auto")
	for _, key := range append([]string{"path"}, setting.TreeOptions()...) {
		if flag := setting.Field(&want, key); key != "ignore" && !flag.IsZero() && setting.Differ(want, have, []string{key}) {
			value := cmp.Or(fmt.Sprint(setting.Field(&have, key)), "none")
			lines = append(lines, fmt.Sprintf("--tree %s has the %s %q, the settings have %q", want.Name, key, fmt.Sprint(flag), value))
		}
	}
	for _, pattern := range want.Ignore {
		if !slices.Contains(have.Ignore, pattern) {
			lines = append(lines, fmt.Sprintf("--tree %s ignores %q, the settings do not", want.Name, pattern))
		}
	}
	return lines
}
