package kinds

import (
	"context"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/host/system"
	"github.com/gatesync/gatesync/internal/host/workers"
	"github.com/gatesync/gatesync/internal/kinds/haproxy"
	"github.com/gatesync/gatesync/internal/kinds/kind"
	"github.com/gatesync/gatesync/internal/kinds/nginx"
	"github.com/gatesync/gatesync/internal/kinds/tomcat"
	"github.com/gatesync/gatesync/internal/kinds/wso2"
	"github.com/gatesync/gatesync/manifest"
)

// known has each kind of gateway, in the order in which help names them. It never changes.
var known = withPresets(
	wso2.Gateway{},
	nginx.Gateway{},
	haproxy.Gateway{},
	tomcat.Gateway{},
)

// withPresets gives the presets of the kinds to package manifest, and returns the kinds.
func withPresets(gateways ...kind.Gateway) []kind.Gateway {
	all := map[string]manifest.KindPreset{}
	for _, gateway := range gateways {
		all[gateway.Name()] = presetOf(gateway)
	}
	manifest.SetKindPresets(all)
	return gateways
}

func presetOf(gateway kind.Gateway) manifest.KindPreset {
	if own := gateway.Traits().Preset; own != nil {
		return *own
	}
	return manifest.KindPreset{Ignores: manifest.EditorFiles()}
}

// allOf returns the kinds that implement an interface.
func allOf[I any]() []I {
	return lists.Collect(known, func(gateway kind.Gateway) (I, bool) {
		found, ok := gateway.(I)
		return found, ok
	})
}

// reloading returns the kinds that load their files on command.
func reloading() []kind.Reloading { return allOf[kind.Reloading]() }

// Masters returns what those kinds know about their processes.
func Masters() workers.Kinds { return allOf[workers.Kind]() }

// Writers returns the kinds whose test writes outside the tree.
func Writers() []kind.Writing { return allOf[kind.Writing]() }

// Names returns the kinds of gateway that --gateway knows.
func Names() []string { return lists.Map(known, kind.Gateway.Name) }

// Named returns a kind of gateway, or nil.
func Named(name string) kind.Gateway {
	gateway, _ := lists.Find(known, func(g kind.Gateway) bool { return g.Name() == name })
	return gateway
}

// IsKind reports whether --gateway knows a kind of gateway.
func IsKind(name string) bool { return Named(name) != nil }

// Reloads reports whether a kind of gateway loads its files on command.
func Reloads(name string) bool {
	_, ok := Named(name).(kind.Reloading)
	return ok
}

// Find returns the plan for a gateway of this machine. It warns if the gateway's own test refuses the present files.
func Find(ctx context.Context, gateway kind.Gateway, m system.Machine, dir string, o kind.Options) (kind.Plan, error) {
	p, err := gateway.Find(ctx, m, dir, o)
	if err != nil {
		return kind.Plan{}, err
	}
	if Reloads(gateway.Name()) {
		p.WarnOfCheck(tryCheck(ctx, m, p.Trees[0], p.Unit, o))
		noteCoverage(&p)
	}
	return p, nil
}

// Advise names those settings of a tree and of its gateway that the operator should change.
func Advise(ctx context.Context, m system.Machine, t config.Tree) []kind.Advice {
	if gateway, ok := Named(t.Preset).(kind.Polling); ok {
		return gateway.Advise(ctx, m, t)
	}
	return nil
}

// ProbeAJP is `gatesync probe ajp`.
func ProbeAJP(ctx context.Context, address string) error { return tomcat.ProbeAJP(ctx, address) }
