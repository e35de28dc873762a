package setup

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/config"
)

// nginxCertificates returns the certificates and keys that a configuration in dir names without variables.
func nginxCertificates(conf []directive, dir string) (files []string) {
	for _, d := range conf {
		name := strings.TrimSuffix(d.words[0], "_key")
		if strings.HasSuffix(name, "_certificate") && len(d.words) == 2 && !strings.ContainsAny(d.words[1], ":$") {
			files = append(files, absolute(dir, d.words[1]))
		}
		files = append(files, nginxCertificates(d.block, dir)...)
	}
	return files
}

func hasFile(t config.Tree, file string) bool {
	_, named := below(t.Path, file)
	_, linked := below(resolved(t.Path), resolved(file))
	return named || linked
}

// connect gives the gateway's reload to the trees without hooks that have its certificates, and proposes the missing trees.
func (p *Plan) connect(others []config.Tree) {
	if len(p.Trees) == 0 || p.Trees[0].Hooks.Apply == "" {
		return
	}
	h := p.Trees[0].Hooks
	for i, t := range others {
		named := slices.ContainsFunc(p.certificates, func(file string) bool { return hasFile(t, file) })
		if !HasHooks(t) && (named || t.Preset == "certbot") {
			others[i].Hooks = config.Hooks{Apply: h.Apply, PIDFile: h.PIDFile, Timeout: h.Timeout}
			p.connected = append(p.connected, others[i])
			p.note("tree %s is for certificates, so its changes reload %s, too", t.Name, p.Kind)
		}
	}
	var proposed []string
	for _, file := range p.certificates {
		dir, preset := filepath.Dir(file), ""
		if above := filepath.Dir(dir); filepath.Base(above) == "live" {
			dir, preset = filepath.Dir(above), ",preset=certbot"
		}
		inTree := slices.ContainsFunc(slices.Concat(p.Trees, others), func(t config.Tree) bool { return hasFile(t, file) })
		if !inTree && !slices.Contains(proposed, dir) && dir != "/etc/ssl/certs" { // the system's packages own that one
			proposed = append(proposed, dir)
			p.note("%s reads %s, which is in no tree: to replicate it, add --tree NAME=%s%s", p.Kind, file, dir, preset)
		}
	}
}

// UnloadedCertificates describes the files that the nginx of a tree names, and whose renewal on another node would not reach it.
func UnloadedCertificates(t config.Tree, all []config.Tree) (found []string) {
	if KindOf(t) != "nginx" {
		return nil
	}
	conf := parseNginx("include nginx.conf;", nginxIncludes(t.Path), 0)
	for _, file := range slices.Compact(slices.Sorted(slices.Values(nginxCertificates(conf, t.Path)))) {
		switch i := slices.IndexFunc(all, func(o config.Tree) bool { return hasFile(o, file) }); {
		case i < 0:
			found = append(found, fmt.Sprintf("nginx reads %q, which is in no tree", file))
		case all[i].Hooks.Apply == "":
			found = append(found, fmt.Sprintf("nginx reads %q, but tree %s reloads nothing", file, all[i].Name))
		}
	}
	return found
}
