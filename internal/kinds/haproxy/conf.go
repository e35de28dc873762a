package haproxy

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/internal/host/system"
	"github.com/gatesync/gatesync/internal/kinds/kind"
	"github.com/gatesync/gatesync/internal/kinds/webprobe"
)

// ReadConf reads the files of the options -f, or else those in the tree and its conf.d.
func (Gateway) ReadConf(c *kind.Conf, tree string, args []string) {
	c.Habits = webprobe.Habits{ReadsOnlyAtReload: true}
	c.Complete = c.Complete && !slices.Contains(args, "--")
	parsed := readFiles(c, tree, system.OptionValues(args, "-f"))
	c.Routes = parsed.routes(tree, c.Certificates)
	c.Listens = parsed.listens()
}

// scriptDirective matches the keywords for code that may read files which the configuration does not name.
var scriptDirective = regexp.MustCompile(`^(lua-|modsecurity|program$)`)

var (
	// confWord matches a quoted text, or a word that may be the argument of a converter.
	confWord = regexp.MustCompile(`"[^"(]*"|'[^'(]*'|(?:\\ |[^\s(),"'@])+`)
	// variablePath matches a path that depends on HAProxy's environment.
	variablePath = regexp.MustCompile(`\$[{\w]\S*/|/\S*\$[{\w]|(crt|list|file( +\d+)?|base|-f)\s+"\S*\$|map\w*\("?\$`)
)

func readFiles(c *kind.Conf, dir string, paths []string) parsedConf {
	if len(paths) == 0 {
		paths = []string{dir, "conf.d"}
	}
	var texts []string
	for _, path := range paths {
		path = system.Absolute(dir, path)
		info, err := os.Stat(path)
		c.Complete = c.Complete && err == nil
		if err == nil && info.IsDir() {
			path = filepath.Join(path, "*.cfg")
		}
		if !slices.Contains(c.Patterns, path) {
			texts, c.Bases = append(texts, c.Read(path)...), append(c.Bases, filepath.Dir(path))
		}
	}
	text := strings.Join(texts, "\n")
	c.Certificates = certificatesOf(text, dir)
	addWords(c, text)
	for _, list := range system.OptionValues(c.Words, "crt-list") {
		for _, base := range c.Bases {
			addWords(c, strings.NewReplacer("[", " ", "]", " ").Replace(strings.Join(c.Read(system.Absolute(base, list)), "")))
		}
	}
	for _, file := range c.Certificates {
		c.Patterns = append(c.Patterns, file+"/*")
		for _, extra := range []string{"key", "ocsp", "issuer", "sctl", "rsa*", "ecdsa*", "dsa*"} {
			c.Patterns = append(c.Patterns, strings.TrimSuffix(file, filepath.Ext(file))+"."+extra, file+"."+extra)
		}
	}
	return parse(text)
}

func addWords(c *kind.Conf, text string) {
	unquote := strings.NewReplacer(`"`, "", "'", "", `\ `, " ")
	for line := range strings.Lines(text) {
		words := confWord.FindAllString(line, -1)
		if len(words) == 0 || words[0][0] == '#' || isStateFile(words[0]) {
			continue
		}
		c.Complete = c.Complete && !variablePath.MatchString(line)
		c.Scripted = c.Scripted || scriptDirective.MatchString(words[0]) || words[0] == "filter" && slices.Contains(words, "config")
		for _, word := range words {
			word = unquote.Replace(word)
			if strings.HasSuffix(words[0], "-base") || words[0] == "default-path" {
				c.Bases = append(c.Bases, system.Absolute(c.Bases[0], word))
			} else {
				c.Words = append(c.Words, word)
			}
		}
	}
}

// certificatesOf returns the certificates, keys and their directories that a configuration in dir names without variables.
func certificatesOf(conf, dir string) (files []string) {
	bases := map[string]string{}
	add := func(base, file string) {
		if file != "" && !strings.ContainsAny(file, "$@") {
			files = append(files, system.Absolute(cmp.Or(bases[base], dir), file))
		}
	}
	for line := range strings.Lines(conf) {
		line, _, _ = strings.Cut(line, "#")
		words := strings.Fields(line)
		for i := 1; i < len(words); i++ {
			switch key, value := words[i-1], strings.Trim(words[i], `"'`); {
			case key == "crt-base", key == "ca-base", key == "key-base":
				bases[key] = system.Absolute(dir, value)
			case key == "crt", key == "key" && words[0] == "load":
				add(key+"-base", value)
			case key == "ca-file", key == "crl-file":
				add("ca-base", value)
			case key == "crt-list":
				add("", value)
				for entry := range strings.Lines(system.ContentOf(system.Absolute(dir, value))) {
					entry, _, _ = strings.Cut(entry, "#")
					add("crt-base", cmp.Or(strings.Fields(entry)...))
				}
			}
		}
	}
	return files
}
