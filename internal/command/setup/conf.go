package setup

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/config"
)

// maxLinks is how many symbolic links the kernel follows in one path.
const maxLinks = 40

// Conf describes the configuration of nginx or HAProxy that is on the disk.
type Conf struct {
	kind         string
	sites        []site
	certificates []string
	files        []string // those that were parsed

	patterns []string // match files that the gateway reads
	words    []string // may name further files
	bases    []string // the directories to which a relative word may belong
	scripted bool     // a script or a module may read files that the configuration does not name
	complete bool     // all of it was found and understood
}

var (
	scriptDirective = regexp.MustCompile(`^(\w+_by_lua|lua[_-]|js_|perl|mruby|modsecurity|coraza|app_protect|wasm|program$)`)
	// haproxyWord matches a quoted text, or a word that may be the argument of a converter.
	haproxyWord = regexp.MustCompile(`"[^"(]*"|'[^'(]*'|(?:\\ |[^\s(),"'@])+`)
	// variablePath matches a path that depends on HAProxy's environment.
	variablePath = regexp.MustCompile(`\$[{\w]\S*/|/\S*\$[{\w]|(crt|list|file( +\d+)?|base|-f)\s+"\S*\$|map\w*\("?\$`)
	spareFile    = regexp.MustCompile(`(?i)(~|\.(bak|backup|old|orig|save|md|dpkg-\w+|rpm\w+)[\d._-]*|/README[^/]*)$`)
)

// ReadConf reads the files that a tree's check names, or else the usual ones. started is the gateway's command line, or nil.
func ReadConf(t config.Tree, started []string) Conf {
	words, _ := config.CommandWords(t.Hooks.Check) // validated, or empty
	args := config.CommandArgs(words, t.Path)
	c := Conf{kind: gatewayOf(args), complete: true}
	if c.kind == "" {
		c, args = Conf{kind: cmp.Or(gatewayOf(started), t.Preset)}, nil
	}
	args = slices.Concat(started, args)
	c.bases = slices.Concat([]string{t.Path, filepath.Dir(t.Path), "/"}, optionValues(args, "-p"), optionValues(args, "-C"))
	switch c.kind {
	case "nginx":
		files := slices.DeleteFunc(optionValues(args, "-c"), func(file string) bool { return !filepath.IsAbs(file) })
		main := cmp.Or(append(files, filepath.Join(t.Path, "nginx.conf"))...)
		dir := filepath.Dir(main)
		include := func(pattern string) []string { return c.read(absolute(dir, strings.ReplaceAll(pattern, "[!", "[^"))) }
		conf := parseNginx(strings.Join(c.read(main), ""), include, 0)
		c.sites, c.certificates, c.bases = nginxSites(conf), nginxCertificates(conf, dir), append(c.bases, dir)
		c.complete = c.complete && len(conf) > 0
		c.addNginxWords(conf)
	case "haproxy":
		c.complete = c.complete && !slices.Contains(args, "--")
		c.sites = c.readHAProxy(t.Path, optionValues(args, "-f")).sites
	}
	return c
}

// read returns the texts of the files that match a pattern.
func (c *Conf) read(pattern string) (texts []string) {
	c.patterns = append(c.patterns, pattern)
	for _, file := range glob(pattern) {
		if info, err := os.Stat(file); err == nil && !info.Mode().IsRegular() {
			continue // reading a pipe would never end
		}
		text, err := os.ReadFile(file)
		texts, c.files, c.complete = append(texts, string(text)), append(c.files, file), c.complete && err == nil
	}
	return texts
}

func (c *Conf) addNginxWords(conf []directive) {
	for _, d := range conf {
		switch d.words[0] {
		case malformed, "include": // one that is left is nested too deeply
			c.complete = false
		case "allow", "deny", "location", "server_name":
		default:
			c.scripted = c.scripted || scriptDirective.MatchString(d.words[0])
			for _, word := range d.words[1:] {
				c.words = append(c.words, strings.TrimPrefix(word, "file="))
			}
		}
		c.addNginxWords(d.block)
	}
}

func (c *Conf) readHAProxy(dir string, paths []string) haproxyConf {
	if len(paths) == 0 {
		paths = []string{dir, "conf.d"}
	}
	var texts []string
	for _, path := range paths {
		path = absolute(dir, path)
		info, err := os.Stat(path)
		if c.complete = c.complete && err == nil; err == nil && info.IsDir() {
			path = filepath.Join(path, "*.cfg")
		}
		if !slices.Contains(c.patterns, path) {
			texts, c.bases = append(texts, c.read(path)...), append(c.bases, filepath.Dir(path))
		}
	}
	text := strings.Join(texts, "\n")
	c.certificates = haproxyCertificates(text, dir)
	c.addHAProxyWords(text)
	for _, list := range optionValues(c.words, "crt-list") {
		for _, base := range c.bases {
			c.addHAProxyWords(strings.NewReplacer("[", " ", "]", " ").Replace(strings.Join(c.read(absolute(base, list)), "")))
		}
	}
	for _, file := range c.certificates {
		c.patterns = append(c.patterns, file+"/*")
		for _, extra := range []string{"key", "ocsp", "issuer", "sctl", "rsa*", "ecdsa*", "dsa*"} {
			c.patterns = append(c.patterns, strings.TrimSuffix(file, filepath.Ext(file))+"."+extra, file+"."+extra)
		}
	}
	return parseHAProxy(text)
}

func (c *Conf) addHAProxyWords(text string) {
	unquote := strings.NewReplacer(`"`, "", "'", "", `\ `, " ")
	for line := range strings.Lines(text) {
		words := haproxyWord.FindAllString(line, -1)
		if len(words) == 0 || words[0][0] == '#' {
			continue
		}
		c.complete = c.complete && !variablePath.MatchString(line)
		c.scripted = c.scripted || scriptDirective.MatchString(words[0]) || words[0] == "filter" && slices.Contains(words, "config")
		for _, word := range words {
			if word = unquote.Replace(word); strings.HasSuffix(words[0], "-base") || words[0] == "default-path" {
				c.bases = append(c.bases, absolute(c.bases[0], word))
			} else {
				c.words = append(c.words, word)
			}
		}
	}
}

// ReadsAny reports whether the gateway may read one of some files or directories. Their paths are absolute, and need not exist.
func (c Conf) ReadsAny(files []string) bool {
	if !c.complete || c.scripted && slices.ContainsFunc(files, func(file string) bool { return !spareFile.MatchString(file) }) {
		return true
	}
	files = slices.Clone(files)
	for _, file := range files {
		files = append(files, filepath.Join(resolved(filepath.Dir(file)), filepath.Base(file)))
	}
	reads := func(path string) bool {
		for i := 0; i < maxLinks && path != ""; i, path = i+1, followLink(path) {
			if slices.ContainsFunc(files, func(file string) bool { return overlaps(path, file) }) {
				return true
			}
		}
		return false
	}
	names := func(word string) bool {
		return strings.Trim(word, "/.") != "" && !strings.Contains(word, "*") &&
			slices.ContainsFunc(c.bases, func(base string) bool {
				path := absolute(base, word)
				_, aboveTree := below(path, c.bases[0]) // like the word in `user haproxy`
				return (!aboveTree || filepath.IsAbs(word)) && reads(path)
			})
	}
	matches := func(pattern string) bool { return slices.ContainsFunc(append(glob(pattern), pattern), reads) }
	return slices.ContainsFunc(c.patterns, matches) || slices.ContainsFunc(slices.Compact(slices.Sorted(slices.Values(c.words))), names)
}

// overlaps reports whether a file matches a pattern, or lies above or below a match.
func overlaps(pattern, file string) bool {
	for pattern != "" && file != "" {
		var want, name string
		want, pattern, _ = strings.Cut(pattern, "/")
		name, file, _ = strings.Cut(file, "/")
		if matches, _ := filepath.Match(want, name); !matches && want != name { // a bad pattern is a plain name
			return false
		}
	}
	return true
}

// followLink replaces the first symbolic link in a path by its target, which need not exist. It returns "" if there is no link.
func followLink(path string) string {
	dir, names := "/", strings.Split(path, "/")[1:]
	for i, name := range names {
		if target, err := os.Readlink(filepath.Join(dir, name)); err == nil {
			return filepath.Join(absolute(dir, target), filepath.Join(names[i+1:]...))
		}
		dir = filepath.Join(dir, name)
	}
	return ""
}
