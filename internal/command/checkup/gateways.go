package checkup

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/datadir"
	"github.com/gatesync/gatesync/internal/host/fsuser"
	"github.com/gatesync/gatesync/internal/host/hookservice"
	"github.com/gatesync/gatesync/internal/host/platform"
	"github.com/gatesync/gatesync/internal/host/system"
	"github.com/gatesync/gatesync/internal/kinds"
	"github.com/gatesync/gatesync/internal/report/diagnosis"
	"github.com/gatesync/gatesync/internal/report/doctor"
	"github.com/gatesync/gatesync/internal/report/doctor/probe"
	"github.com/gatesync/gatesync/node/status"
)

// answeringTrees returns the trees whose directories do not hang, with the cluster's rules.
func answeringTrees(cfg config.Config, visited []doctor.Tree) []config.Tree {
	return slices.DeleteFunc(slices.Clone(datadir.WithClusterRules(cfg).Trees), func(t config.Tree) bool {
		return slices.ContainsFunc(visited, func(v doctor.Tree) bool { return v.Name == t.Name && v.Hung != "" })
	})
}

// gatewayAdvice names those settings of the trees and their gateways that the operator should change.
func gatewayAdvice(ctx context.Context, trees []config.Tree, dataDir string) (found []doctor.Finding) {
	machine := system.Machine{Environ: os.Environ(), Proc: platform.From(ctx).Proc()}
	for _, t := range trees {
		for _, advice := range kinds.Advise(ctx, machine, t) {
			f := treeNote(t.Name, advice.What, advice.Command, dataDir)
			f.Remedy = cmp.Or(advice.Remedy, f.Remedy)
			if advice.Harms {
				f.Severity = doctor.Warning
			}
			found = append(found, f)
		}
	}
	return found
}

// linkedFolders names the folders that look like a part of a tree and are not replicated, such certificates, and untested routes.
func linkedFolders(trees []config.Tree) (found []doctor.Finding) {
	for _, t := range trees {
		for _, what := range kinds.UnloadedCertificates(t, trees) {
			remedy := "renew it on each machine, or keep it in a tree with `hooks.shared_with: " + t.Name + "`"
			found = append(found, treeWarning(t, what, remedy))
		}
		found = append(found, untestedRoutes(t)...)
		for _, what := range kinds.LinkedFolders(t, trees) {
			found = append(found, treeWarning(t, what, kinds.LinkRemedy))
		}
	}
	return found
}

// missingSafeguards names the command that gives the gateways of a node the defaults of a new set-up.
func missingSafeguards(cfg config.Config) (found []doctor.Finding) {
	arguments := ""
	for _, t := range datadir.WithClusterRules(cfg).Trees {
		if count := kinds.TraitsOf(t.Preset).DeleteCount; count > 0 && t.MaxDelete == nil && cfg.Guard == config.Default().Guard {
			what := fmt.Sprintf("the guard lets %d deletions pass, and only %d in a new tree of %s", cfg.Guard.MaxDelete.Count, count, t.Preset)
			command := fmt.Sprintf("gatesync rules set --tree %s guard.max_delete.count=%d", t.Name, count)
			found = append(found, treeNote(t.Name, what, command, cfg.DataDir))
		}
		if kinds.Of(t) == "" {
			continue
		}
		if health := kinds.BetterHealth(t); health != "" {
			arguments += " trees." + t.Name + ".hooks.health " + text.Quote(health)
		}
		for _, s := range kinds.Additions(t, kinds.WithSafeguards(t)) {
			arguments += " " + s[0] + " " + text.Quote(s[1])
		}
	}
	if arguments == "" {
		return found
	}
	const what = "this node lacks the settings that keep a mistake on one machine; adopt them when all nodes are upgraded"
	return append(found, treeNote("", what, "gatesync config set"+arguments, cfg.DataDir))
}

const costOfSilence = ". Without the log, a failed save of API Manager's Publisher is not noticed. " +
	"What it has written reaches all gateways, and only the rule references=hold keeps back the removal of an endpoint or a policy"

// silentGateways says how to make a gateway confirm its files. now is nil without a daemon.
func silentGateways(cfg config.Config, now *status.Status) (found []doctor.Finding) {
	if now == nil {
		return nil
	}
	for _, t := range now.Trees {
		if t.Release == nil || t.Release.Artifacts == nil || t.Release.Artifacts.Remedy == "" {
			continue
		}
		said := t.Release.Artifacts
		f := treeWarning(config.Tree{Name: t.Name}, "changes are not confirmed, because "+said.Silent, said.Remedy)
		isTomcat := func(own config.Tree) bool { return own.Name == t.Name && own.Preset == kinds.UnpackingWARs().Name() }
		if !slices.ContainsFunc(cfg.Trees, isTomcat) {
			f.What += costOfSilence
			f.Severity = doctor.Note
		}
		found = append(found, f)
	}
	return found
}

func treeNote(tree, what, command, dataDir string) doctor.Finding {
	remedy := "`" + diagnosis.Localize(status.Finding{Command: command}, dataDir).Command + "`"
	return doctor.Finding{Code: "doctor-trees", Severity: doctor.Note, Check: "trees", Subject: tree, What: what, Remedy: remedy}
}

// unlistedTests names the gateways' own tests that run in the sandbox, because the hook service's unit is older than the settings.
func unlistedTests(cfg config.Config, unitFile string) (found []doctor.Finding) {
	unit, _ := os.ReadFile(unitFile) // missing without the service
	tests := kinds.GatewayTests(cfg.Trees)
	for _, t := range cfg.Trees {
		if test, ok := tests[t.Name]; ok && hookservice.Omits(string(unit), cfg.DataDir, t.Name, test) {
			what := "the check runs in the sandbox instead of like " + test.Unit + ", because gatesync's unit does not list it"
			found = append(found, treeNote(t.Name, what, "sudo gatesync up --service", ""))
		}
	}
	return found
}

// TryWrite writes, renames and removes a file under .gatesync in a directory, with the rights of this process.
func TryWrite(host platform.Host, dir string) error {
	v := probe.Machine{}.Visit(probe.Asked{
		Host: host, Name: "trial", Path: dir, UID: uint32(os.Geteuid()), Daemon: fsuser.Self(), Judge: func([]byte) error { return nil },
	})
	v.Close()
	switch t := v.Tree; {
	case t.Hung != "":
		return fmt.Errorf("%s does not answer (%s hangs): %w", dir, t.Hung, context.DeadlineExceeded)
	case t.Err != "":
		return fmt.Errorf("%s cannot be used: %s", dir, t.Err)
	case t.Trial != nil:
		bad, failed := t.Trial.Failed("make a directory", "create", "write", "flush", "read back", "rename", "remove")
		if failed && bad.TimedOut {
			return fmt.Errorf("%s in %s: %w", bad.Op, dir, context.DeadlineExceeded)
		}
		if failed {
			return fmt.Errorf("the daemon cannot write to %s: %s: %s", dir, bad.Op, bad.Err)
		}
	}
	return nil
}

func treeWarning(t config.Tree, what, remedy string) doctor.Finding {
	return doctor.Finding{Code: "doctor-trees", Severity: doctor.Warning, Check: "trees", Subject: t.Name, What: what, Remedy: remedy}
}

// untestedRoutes counts the routes that a trial protects, and names the others.
func untestedRoutes(t config.Tree) (found []doctor.Finding) {
	summary, gaps := kinds.Coverage(t)
	if summary == "" {
		return nil
	}

	found = append(found, treeWarning(t, summary, ""))
	for _, gap := range gaps {
		found = append(found, treeWarning(t, gap.What, gap.Remedy))
	}
	for i := range found {
		found[i].Severity = doctor.Note
	}
	return found
}
