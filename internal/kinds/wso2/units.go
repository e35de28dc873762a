package wso2

import (
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/manifest"
)

var _ artifact.Deployer = (*follower)(nil)

// WholeOf implements artifact.Deployer. The log tells about each artifact by itself.
func (f *follower) WholeOf(p manifest.Path, _ *manifest.Manifest) artifact.Whole {
	if f.layout.KindOf(p) == "" {
		return artifact.Whole{}
	}
	return artifact.Whole{Path: p}
}
