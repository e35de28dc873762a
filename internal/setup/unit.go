package setup

import (
	"context"
	"os"
	"strings"

	"github.com/gatesync/gatesync/config"
)

// unit describes the systemd service of a gateway. The zero value means that there is none.
type unit struct {
	name   string
	active bool
	user   string
	dir    string // the working directory, or ""
	env    map[string]string
	args   []string // of ExecStart, with the variables replaced
}

// unit asks systemd about a service.
func (m Machine) unit(ctx context.Context, name string) unit {
	systemctl := m.program("systemctl")
	if systemctl == "" {
		return unit{}
	}
	shown, err := run(ctx, systemctl, "show",
		"--property=LoadState,ActiveState,User,WorkingDirectory,Environment,EnvironmentFiles,ExecStart", name+".service")
	if err != nil { // systemd does not run
		return unit{}
	}
	return parseUnit(name, shown, contentOf)
}

// parseUnit reads the output of `systemctl show`. read returns the text of an environment file.
func parseUnit(name, shown string, read func(string) string) unit {
	properties := map[string]string{}
	var fromFiles []string
	for line := range strings.Lines(shown) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		if properties[key] = value; key == "EnvironmentFiles" {
			path, _, _ := strings.Cut(value, " (ignore_errors")
			fromFiles = append(fromFiles, strings.Split(strings.ReplaceAll(read(path), "\\\n", ""), "\n")...)
		}
	}
	if properties["LoadState"] != "loaded" {
		return unit{}
	}
	state := properties["ActiveState"]
	u := unit{name: name, active: state == "active" || state == "reloading", user: properties["User"], env: map[string]string{}}
	u.dir = strings.TrimLeft(properties["WorkingDirectory"], "!-")
	assignments, _ := config.CommandWords("env " + properties["Environment"]) // systemd has quoted them
	for _, line := range append(assignments, fromFiles...) {
		if key, value, ok := strings.Cut(line, "="); ok && !strings.ContainsAny(key, "#;") {
			u.env[strings.TrimSpace(key)] = strings.Trim(strings.TrimSpace(value), `"'`)
		}
	}
	_, start, _ := strings.Cut(properties["ExecStart"], "argv[]=")
	start, _, _ = strings.Cut(start, " ; ignore_errors=")
	u.args = strings.Fields(os.Expand(start, func(key string) string { return u.env[key] }))
	return u
}
