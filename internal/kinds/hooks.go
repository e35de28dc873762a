package kinds

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/host/system"
	"github.com/gatesync/gatesync/internal/kinds/kind"
)

// HasHooks reports whether a tree has a hook that checks, reloads or watches a gateway.
func HasHooks(t config.Tree) bool {
	return cmp.Or(t.Hooks.Check, t.Hooks.Apply, t.Hooks.Health, t.Hooks.SharedWith) != ""
}

// Of returns the kind of gateway for which a tree has hooks, or "".
func Of(t config.Tree) string {
	if HasHooks(t) && t.Hooks.SharedWith == "" && IsKind(t.Preset) {
		return t.Preset
	}
	return ""
}

// SitesPIDFile returns the file of a health hook `gatesync probe sites FILE`, or "" for any other hook.
func SitesPIDFile(health string) string {
	if words, _ := config.CommandWords(health); len(words) == 4 && words[1] == "probe" && words[2] == "sites" { // validated
		return words[3]
	}
	return ""
}

// guessedHealth matches the health hooks that --gateway has chosen in earlier versions.
var guessedHealth = regexp.MustCompile(`^http://[^/]+:\d+/$| probe (pid|http) `)

// BetterHealth returns the hook that asks all sites, for a reloading gateway that has a guessed one. Otherwise it returns "".
func BetterHealth(t config.Tree) string {
	if !Reloads(Of(t)) || t.Hooks.PIDFile == "" || !guessedHealth.MatchString(t.Hooks.Health) {
		return ""
	}
	return kind.Options{Program: "gatesync"}.SitesHook(t.Hooks.PIDFile)
}

// OwnCheck returns the check that a hook runs on a directory with some paths, or nil if the hook is not `gatesync probe`.
func OwnCheck(hook []string, dirs ...string) kind.FileCheck {
	if !isOwnProbe(hook) || hook[3] != config.CopyDir {
		return nil
	}

	return FileCheckOf(hook[2], dirs...)
}

// FileCheckOf returns the check that a probe runs on a directory with some paths, or nil if no kind has that probe.
func FileCheckOf(probe string, dirs ...string) kind.FileCheck {
	for _, gateway := range allOf[kind.Polling]() {
		if gateway.Probe().Name == probe {
			return gateway.FileCheck(dirs...)
		}
	}
	return nil
}

// Probes returns the checks of files that `gatesync probe` has.
func Probes() []kind.Probe { return lists.Map(allOf[kind.Polling](), kind.Polling.Probe) }

// ReadConf reads the files that a tree's check names, or else the usual ones. started is the gateway's command line, or nil.
func ReadConf(t config.Tree, started []string) kind.Conf {
	words, _ := config.CommandWords(t.Hooks.Check) // validated, or empty
	args := config.CommandArgs(words, t.Path)
	gateway := gatewayOf(args)
	c := kind.Conf{Complete: gateway != nil}
	if gateway == nil { // the check is a script
		byPreset, _ := Named(t.Preset).(kind.Reloading)
		gateway = cmp.Or(gatewayOf(started), byPreset)
		args = nil
	}

	args = slices.Concat(started, args)
	c.Bases = slices.Concat([]string{t.Path, filepath.Dir(t.Path), "/"}, system.OptionValues(args, "-p"), system.OptionValues(args, "-C"))
	c.Welcomes = Welcomes()
	if gateway != nil {
		gateway.ReadConf(&c, t.Path, args)
	}
	return c
}

// RestartAdvice says when the gateway of a check needs a restart after a failed reload, or returns "".
func RestartAdvice(check []string) string {
	if gateway, _ := testIn(check); gateway != nil {
		return gateway.RestartAdvice()
	}
	return ""
}

// OnlyAsksURL reports whether a hook is `gatesync probe http` or `ajp`, which need no working directory.
func OnlyAsksURL(hook []string) bool {
	return isOwnProbe(hook) && (hook[2] == "http" || hook[2] == "ajp")
}

func isOwnProbe(hook []string) bool {
	if len(hook) != 4 || hook[1] != "probe" {
		return false
	}
	self, _ := os.Executable() // then the name decides
	return strings.HasPrefix(filepath.Base(hook[0]), "gatesync") || system.Resolved(hook[0]) == self
}
