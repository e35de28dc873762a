package setup

import (
	"context"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/config"
)

// Request names a gateway, as the flag --gateway does.
type Request struct {
	Kind string
	Dir  string // where it is installed; empty if it is to be searched
}

// ParseRequest reads KIND or KIND=DIR. A relative directory belongs to the working directory.
func ParseRequest(s string) (Request, error) {
	kind, dir, hasDir := strings.Cut(config.Typed(s), "=")
	r := Request{Kind: strings.ToLower(kind)}
	switch {
	case !IsKind(r.Kind):
		return r, fmt.Errorf("--gateway %q: name wso2=DIR, nginx, haproxy or tomcat; for another gateway use --tree", s)
	case hasDir && dir == "":
		return r, fmt.Errorf("--gateway %q: the directory is empty: check the variable that should hold it", s)
	case !hasDir:
		return r, nil
	}
	var err error
	r.Dir, err = config.TypedPath(dir)
	return r, err
}

// Options describe the node that will run the hooks.
type Options struct {
	Service bool   // the daemon runs as the systemd service
	Root    bool   // the caller is root
	Program string // how a hook starts gatesync
	Health  string // replaces the health hook that is found
	DryRun  bool   // neither the gateway nor its check is tried
}

// Plan has the settings for one gateway.
type Plan struct {
	Kind     string        `json:"kind"`
	Version  string        `json:"version,omitempty"` // empty if it is unknown
	Dir      string        `json:"dir"`               // where it is installed
	Trees    []config.Tree `json:"-"`
	Optional []config.Tree `json:"-"`                      // replicated only on request, or if the cluster has them
	Role     string        `json:"gateway_role,omitempty"` // the setting gateway_role, if it is not the default
	Notes    []string      `json:"notes,omitempty"`        // explain a choice
	Warnings []string      `json:"warnings,omitempty"`     // name something that the operator should change

	certificates []string      // the files that the configuration names
	connected    []config.Tree // other trees that reload this gateway
}

func (p *Plan) note(format string, args ...any) {
	p.Notes = append(p.Notes, fmt.Sprintf(format, args...))
}

func (p *Plan) warn(format string, args ...any) {
	p.Warnings = append(p.Warnings, fmt.Sprintf(format, args...))
}

// Find returns the plan for a gateway of this machine.
func (m Machine) Find(ctx context.Context, r Request, o Options) (Plan, error) {
	find := map[string]func(context.Context, string, Options) (Plan, error){
		"nginx": m.findNginx, "haproxy": m.findHAProxy, "tomcat": m.findTomcat, "wso2": m.findWSO2,
	}[r.Kind]
	if find == nil {
		return Plan{}, fmt.Errorf("--gateway %q: this kind is unknown", r.Kind)
	}
	p, err := find(ctx, r.Dir, o)
	if err != nil {
		return Plan{}, fmt.Errorf("--gateway %s: %w", r.Kind, err)
	}
	for i, t := range p.Trees {
		p.Trees[i] = WithSafeguards(t)
		if slices.Contains([]string{"/", "/etc", "/opt", "/usr/local", "/usr/local/etc"}, t.Path) {
			return Plan{}, fmt.Errorf("--gateway %s: its files are directly in %s, among those of other programs: "+
				"move them to a directory of their own", r.Kind, t.Path)
		}
	}
	return p, nil
}

// plainWord matches a word of a hook that needs no quotation marks.
var plainWord = regexp.MustCompile(`^(\{dir\}|[\w./:+-])+$`)

// command writes words as a hook.
func command(words ...string) string {
	quoted := make([]string, len(words))
	for i, w := range words {
		if quoted[i] = w; !plainWord.MatchString(w) {
			quoted[i] = "'" + strings.ReplaceAll(w, "'", `'\''`) + "'"
		}
	}
	return strings.Join(quoted, " ")
}

// below returns a path relative to a directory, and reports whether it is that directory or lies in it.
func below(dir, path string) (string, bool) {
	rel, err := filepath.Rel(dir, path)
	return rel, err == nil && filepath.IsLocal(rel)
}

func isBelow(dir, path string) bool {
	_, inside := below(dir, path)
	return inside
}

// inCopy returns the name that a check uses for a path: that of the checked copy, if the path lies in the tree.
func inCopy(tree, path string) string {
	path, _ = CheckRun{Tree: tree, Copy: config.CopyDir}.copied(path)
	return path
}

// absolute returns path, or where it lies in dir if it is relative.
func absolute(dir, path string) string {
	if filepath.IsAbs(path) {
		return filepath.Clean(path)
	}
	return filepath.Join(dir, path)
}

// ownFiles returns ignore patterns for those files of a running gateway that lie in its tree.
func ownFiles(tree string, paths ...string) (patterns []string) {
	escape := strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`, "{", `\{`)
	for _, path := range paths {
		if rel, ok := below(tree, path); ok && !slices.Contains(patterns, "/"+escape.Replace(rel)) {
			patterns = append(patterns, "/"+escape.Replace(rel))
		}
	}
	return patterns
}

// optionValues returns the arguments that follow an option.
func optionValues(args []string, option string) (values []string) {
	for i := 1; i < len(args); i++ {
		if args[i-1] == option {
			values = append(values, args[i])
		}
	}
	return values
}

// reloadHook returns the apply hook of a gateway that reloads on command. direct is the command that needs no systemd.
func (p *Plan) reloadHook(u unit, running bool, direct string, o Options) string {
	if u.name != "" && (u.active || !running) && (o.Service || o.Root && u.active) {
		if !u.active {
			p.warn("%s is not running, and cannot be reloaded until it does: run `systemctl start %s`", p.Kind, u.name)
		}
		return command("systemctl", "reload", u.name)
	}
	switch {
	case o.Service:
		p.warn("systemd does not run this %s, so the service may lack the right to reload it: "+
			"give it a unit and set `apply: systemctl reload UNIT`, or omit --service", p.Kind)
	case !running:
		p.warn("%s is not running, and cannot be reloaded until it does: start it", p.Kind)
	case u.active:
		p.warn("only root may reload this %s: use sudo and --service", p.Kind)
	}
	return direct
}

// warnOfCheck reports that the check refuses the present files.
func (p *Plan) warnOfCheck(err error) {
	if err != nil {
		p.warn("the check fails now, and refuses every change that does not correct this: %v", err)
	}
}
