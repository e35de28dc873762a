package setup

import (
	"regexp"
	"slices"
	"strings"
)

// maxIncludeDepth ends includes that form a cycle.
const maxIncludeDepth = 8

// directive is a statement of nginx's configuration.
type directive struct {
	words []string // never empty
	block []directive
}

// nginxToken matches a comment, a quoted text, a punctuation mark or a word.
var nginxToken = regexp.MustCompile(`(?s)#[^\n]*|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|[;{}]|(?:\$\{|\\.|[^\s;{])+`)

// parseNginx reads a configuration. include returns the texts of the files that match a pattern.
func parseNginx(conf string, include func(pattern string) []string, depth int) []directive {
	open := []directive{{}} // the blocks that have begun, the file itself first
	var words []string
	add := func(d ...directive) { open[len(open)-1].block = append(open[len(open)-1].block, d...) }
	for _, token := range nginxToken.FindAllString(conf, -1) {
		switch {
		case token[0] == '#':
			continue
		case token == "{":
			open = append(open, directive{words: append(words, "")})
		case token == "}" && len(open) > 1:
			closed := open[len(open)-1]
			open = open[:len(open)-1]
			add(closed)
		case token != ";":
			words = append(words, strings.Trim(token, `"'`))
			continue
		case len(words) == 2 && words[0] == "include" && depth < maxIncludeDepth:
			for _, included := range include(words[1]) {
				add(parseNginx(included, include, depth+1)...)
			}
		case len(words) > 0:
			add(directive{words: words})
		}
		words = nil
	}
	return open[0].block
}

// named returns the directives of a name. Each has at least two words, because that of a block ends with an empty one.
func named(directives []directive, name string) []directive {
	return slices.DeleteFunc(slices.Clone(directives), func(d directive) bool { return d.words[0] != name || len(d.words) < 2 })
}

// healthPath matches the usual paths of a health check.
var healthPath = regexp.MustCompile(`^/[\w/-]*\b(health[\w-]*|ping|ready|readyz|alive|livez)$`)

// nginxURLs returns URLs of the HTTP servers. Locations that look like health checks come first.
func nginxURLs(conf []directive) []string {
	var checks, roots []string
	for _, http := range named(conf, "http") {
		for _, server := range named(http.block, "server") {
			listens := named(server.block, "listen")
			if len(listens) == 0 {
				listens = []directive{{words: []string{"listen", "80"}}}
			}
			for _, listen := range listens {
				if slices.Contains(listen.words, "proxy_protocol") || slices.Contains(listen.words, "quic") {
					continue
				}
				address := listen.words[1]
				if strings.HasSuffix(address, "]") || !strings.Contains(address, ":") && strings.Trim(address, "0123456789") != "" {
					address += ":80"
				}
				host, port := splitAddress(address)
				tls := slices.Contains(listen.words, "ssl")
				roots = append(roots, localURL(tls, host, port, "/"))
				for _, location := range named(server.block, "location") {
					if path := location.words[len(location.words)-2]; healthPath.MatchString(path) {
						checks = append(checks, localURL(tls, host, port, path))
					}
				}
			}
		}
	}
	return append(checks, mainPortsFirst(roots)...)
}

// nginxLogs returns the log files of a configuration.
func nginxLogs(conf []directive, prefix string) (files []string) {
	for _, d := range slices.Concat(named(conf, "error_log"), named(conf, "access_log")) {
		if file := d.words[1]; file != "off" && file != "stderr" && !strings.ContainsAny(file, ":$") {
			files = append(files, absolute(prefix, file))
		}
	}
	for _, d := range conf {
		files = append(files, nginxLogs(d.block, prefix)...)
	}
	return files
}
