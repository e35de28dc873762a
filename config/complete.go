package config

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/gatesync/gatesync/internal/host/account"
	"github.com/gatesync/gatesync/manifest"
)

// words are the values that a key takes, where there are few.
func words(key string) []string {
	return map[string][]string{
		"storage": {"auto", "local", "direct"}, "preset": manifest.Presets(),
		"write": {"any", "never"}, "edits": {"repair", "report"}, "gateway_role": {WSO2Manager, WSO2Worker},
		"ready.without_quorum": {WithoutQuorumServe, WithoutQuorumAlways, WithoutQuorumDrain},
		"log.level":            {"debug", "info", "warn", "error"}, "log.format": {"text", "json"},
	}[key]
}

// Complete brings settings as people type them into the form that the program
// uses. Words lose their capitals, addresses get the usual port, and paths become
// absolute. A relative path belongs to the data directory, because a daemon may be
// started in any directory.
func (c *Config) Complete() error {
	d := Default()
	c.Name = Typed(c.Name)
	c.Listen = completeAddress(c.Listen, d.Listen)
	c.Advertise = completeAddress(c.Advertise, usualPort)
	if c.HTTP = Typed(c.HTTP); slices.Contains([]string{"off", "no", "none", "never", "false"}, strings.ToLower(c.HTTP)) {
		c.HTTP = ""
	}
	c.HTTP = completeAddress(c.HTTP, d.HTTP)
	c.HTTPToken, c.Notify = Typed(c.HTTPToken), Typed(c.Notify)
	for i, s := range c.Seeds {
		c.Seeds[i] = completeAddress(s, usualPort)
	}
	c.WritePolicy, c.Edits = word("write", c.WritePolicy), word("edits", c.Edits)
	c.GatewayRole = word("gateway_role", c.GatewayRole)
	if strings.EqualFold(Typed(c.Log.Level), "warning") {
		c.Log.Level = "warn"
	}
	c.Log.Level, c.Log.Format = word("log.level", c.Log.Level), word("log.format", c.Log.Format)
	paths := map[string]*string{"share": &c.Share, "tls.ca": &c.TLS.CA, "tls.cert": &c.TLS.Cert, "tls.key": &c.TLS.Key}
	for i := range c.Trees {
		c.Trees[i].complete()
		paths[fmt.Sprintf("trees[%d].path", i)] = &c.Trees[i].Path
		paths[fmt.Sprintf("trees[%d].link", i)] = &c.Trees[i].Link
		paths[fmt.Sprintf("trees[%d].standby", i)] = &c.Trees[i].Standby
	}
	var errs []error
	for key, p := range paths {
		full, err := HomePath(*p)
		if err != nil {
			errs = append(errs, &ValueError{Key: key, Value: *p, Reason: err.Error()})
			continue
		}
		if full != "" && !filepath.IsAbs(full) {
			full = filepath.Join(c.DataDir, full)
		}
		*p = full
	}
	return errors.Join(errs...)
}

// complete is Complete for the words of one tree.
func (t *Tree) complete() {
	t.Name, t.Storage, t.Preset = Typed(t.Name), word("storage", t.Storage), word("preset", t.Preset)
	t.Write, t.Edits = word("write", t.Write), word("edits", t.Edits)
	t.completeQuiet()
}

// word returns the word of a key that differs from s in capitals and white space
// alone, else s.
func word(key, s string) string {
	lower := strings.ToLower(Typed(s))
	if slices.Contains(words(key), lower) || lower == "" {
		return lower
	}
	return s
}

// usualPort is the port between nodes. As a pattern for completeAddress it means that the host has to be given.
const usualPort = ":7946"

// completeAddress adds the missing half of an address from the usual one. A
// number alone is a port, all else without a colon is a host.
func completeAddress(typed, usual string) string {
	s := withoutListBrackets(Typed(typed))
	host, port, _ := net.SplitHostPort(usual)
	switch _, err := strconv.ParseUint(s, 10, 16); {
	case err == nil && host != "":
		return net.JoinHostPort(host, s)
	case s == "" || err == nil || strings.ContainsAny(s, "/ \t"):
	case !strings.Contains(s, ":"), strings.HasPrefix(s, "[") && strings.HasSuffix(s, "]"):
		return s + ":" + port
	}
	return s
}

// withoutListBrackets takes the brackets from an address that was typed as a list of YAML. Those of an IP address stay.
func withoutListBrackets(s string) string {
	inner, opens := strings.CutPrefix(s, "[")
	inner, closes := strings.CutSuffix(inner, "]")
	_, err := netip.ParseAddr(inner)
	if opens && closes && err != nil && inner != "" {
		return inner
	}
	return s
}

// MemberAddress reads the address of a member as it is typed into a command:
// HOST:PORT, or HOST alone for the usual port.
func MemberAddress(typed string) (string, error) {
	s := completeAddress(typed, usualPort)
	if why := badAddress(s); why != "" {
		return "", &ValueError{Value: typed, Reason: why}
	}
	return s, nil
}

// HomePath replaces ~ and ~USER at the beginning of a path with the home
// directory. Shells do so in a separate argument, but not in --data-dir=~/x, and
// systemd and files of variables never do. Like in a shell, the name of an
// unknown user stays as it is.
func HomePath(path string) (string, error) {
	rest, ok := strings.CutPrefix(path, "~")
	if !ok {
		return path, nil
	}
	name, below, _ := strings.Cut(rest, "/")
	if name != "" {
		u, err := account.Lookup(name)
		if err != nil {
			return path, nil
		}
		return filepath.Join(u.HomeDir, below), nil
	}
	home, err := os.UserHomeDir()
	if err != nil {
		u, err := account.Current()
		if err != nil || u.HomeDir == "" {
			return "", errors.New("begins with ~, and this user has no home directory: write the whole path")
		}
		home = u.HomeDir
	}
	return filepath.Join(home, below), nil
}

// TypedPath reads a path that was typed into a command. A relative one belongs to
// the working directory.
func TypedPath(typed string) (string, error) {
	path, err := HomePath(typed)
	if err != nil {
		return "", &ValueError{Value: typed, Reason: err.Error()}
	}
	return filepath.Abs(path)
}
