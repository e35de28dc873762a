package setup

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// Writes are the paths that `nginx -t` creates or opens for writing. A relative one lies below nginx's prefix.
type Writes struct {
	Logs, Files, Dirs []string
}

var writingDirective = regexp.MustCompile(`(_log\s+|_(?:temp|cache)_path\s+|\b(?:pid|lock_file)\s+|\blisten\s+["']?unix:)["']?([^\s;"']+)`)

// Read adds the paths that a piece of nginx's configuration names.
func (w *Writes) Read(text []byte) {
	has := func(word string) bool { return bytes.Contains(text, []byte(word)) }
	if !slices.ContainsFunc([]string{"_log", "_path", "pid", "lock_file", "unix:"}, has) {
		return // much faster than the pattern
	}
	for _, match := range writingDirective.FindAllSubmatch(text, -1) {
		switch name, path := string(match[1]), string(match[2]); {
		case path == "off" || path == "stderr" || !filepath.IsAbs(path) && strings.ContainsAny(path, ":$"):
		case strings.HasPrefix(name, "_log"):
			w.Logs = append(w.Logs, path)
		case strings.HasPrefix(name, "_"):
			w.Dirs = append(w.Dirs, path)
		default:
			w.Files = append(w.Files, path)
		}
	}
}

// addBuilt adds the paths that are compiled into nginx. shown is the output of `nginx -V`.
func (w *Writes) addBuilt(shown string) {
	option := func(name, otherwise string) string {
		return cmp.Or(submatch(` --`+name+`-path=(\S+)`, shown), otherwise)
	}
	w.Read(fmt.Appendf(nil, "error_log %s; access_log %s;", option("error-log", "logs/error.log"), option("http-log", "logs/access.log")))
	w.Files = append(w.Files, builtPaths(shown).pid)
	for _, module := range []string{"client-body", "proxy", "fastcgi", "uwsgi", "scgi"} {
		w.Dirs = append(w.Dirs, option("http-"+module+"-temp", strings.ReplaceAll(module, "-", "_")+"_temp"))
	}
}

// Writable returns the directories in which the check must be able to write. w has the paths of the tree's files.
func (c CheckRun) Writable(w Writes) (logs, others []string) {
	prefix := ""
	if shown := c.build; shown != "" {
		prefix = builtPaths(shown).with(c.Args).prefix
		w.addBuilt(shown)
		w.Read([]byte(cmp.Or(optionValues(c.Args, "-g")...)))
	}
	parents := func(paths []string) (dirs []string) {
		for _, path := range paths {
			if path = absolute(prefix, path); filepath.IsAbs(path) && !strings.HasPrefix(path, c.Copy) {
				dirs = append(dirs, filepath.Dir(path))
			}
		}
		slices.Sort(dirs)
		return slices.Compact(dirs)
	}
	missing := slices.DeleteFunc(slices.Clone(w.Dirs), func(dir string) bool { return exists(absolute(prefix, dir)) })
	return parents(w.Logs), parents(append(missing, w.Files...))
}

// RootRefusal returns the error line that nginx would print as root for files that pass the check, or "".
// As any other user, nginx skips the directive `user`.
func (m Machine) RootRefusal(ctx context.Context, c CheckRun) string {
	if !c.asRoot {
		return ""
	}
	conf := cmp.Or(optionValues(c.Args, "-c")...)
	if rel, ok := below(c.Copy, conf); ok {
		conf = filepath.Join(c.Tree, rel)
	} else {
		conf = builtPaths(c.build).with(c.Args).conf
	}
	for i, u := range c.users(ctx, filepath.Dir(conf), conf, 0) {
		switch {
		case i > 0:
			return `nginx: [emerg] "user" directive is duplicate in ` + u.file
		case m.lacksAccount(ctx, "passwd", u.user):
			return fmt.Sprintf("nginx: [emerg] getpwnam(%q) failed in %s", u.user, u.file)
		case m.lacksAccount(ctx, "group", u.group):
			return fmt.Sprintf("nginx: [emerg] getgrnam(%q) failed in %s", u.group, u.file)
		}
	}
	return ""
}

type userDirective struct{ user, group, file string }

// users returns the directives `user` of the files that match a pattern. It follows only includes outside of blocks.
func (c CheckRun) users(ctx context.Context, dir, pattern string, depth int) (found []userDirective) {
	pattern, _ = c.copied(absolute(dir, pattern))
	files, _ := filepath.Glob(pattern) // the check reports a bad pattern
	for _, file := range files {
		if strings.HasPrefix(filepath.Base(file), ".") && !strings.HasPrefix(filepath.Base(pattern), ".") {
			continue // as glob(3) does
		}
		if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() {
			continue // reading a pipe would never end
		}
		conf := parseNginx(contentOf(file), nil, maxIncludeDepth)
		for _, d := range named(conf, "user") {
			found = append(found, userDirective{d.words[1], d.words[len(d.words)-1], strings.Replace(file, c.Copy, c.Tree, 1)})
		}
		for _, d := range named(conf, "include") {
			if depth < maxIncludeDepth && ctx.Err() == nil {
				found = append(found, c.users(ctx, dir, d.words[1], depth+1)...)
			}
		}
	}
	return found
}

// lacksAccount reports whether the C library is certain not to find a name in the database passwd or group.
func (m Machine) lacksAccount(ctx context.Context, database, name string) bool {
	const notFound = 2
	entry, err := run(ctx, cmp.Or(m.program("getent", "/usr/bin"), "getent"), database, "--", name)
	var exit *exec.ExitError
	foundByNumber := err == nil && strings.Trim(name, "0123456789") == "" && !strings.HasPrefix(entry, name+":")
	return foundByNumber || errors.As(err, &exit) && exit.ExitCode() == notFound
}
