package kind

import (
	"github.com/gatesync/gatesync/manifest"
)

// Traits are the plain facts about a kind of gateway. Only Title is needed.
type Traits struct {
	Title    string // the name as people write it
	NeedsDir bool   // it has no usual place, so help shows it as NAME=DIR; its Find must refuse an empty directory

	// Preset is the preset with the kind's name. With nil, it ignores the files of editors.
	// Package manifest keeps the presets of the releases, which go first.
	Preset *manifest.KindPreset
	// DeleteCount is how many files a new tree may always lose, or 0 for the default.
	DeleteCount int
	// Archives has the patterns of the files that the gateway deploys again after a touch.
	Archives []string
	// Refreshed has the patterns of the files that a job on each machine renews, and hands to the running gateway.
	// Any recent version is good, so they travel without a reload, and the version that is committed first wins without a conflict.
	Refreshed []string
	// UndeploysFirst has the extensions of the files whose running version the gateway drops before it reads a new one.
	UndeploysFirst []string
	// Interrupted has the extensions of the files whose service fails while the gateway replaces them.
	Interrupted []string
	// PackageLinks are the links to folders that the gateway's packages install in the tree.
	PackageLinks []manifest.Path

	// Unit is the service of the gateway's package. The daemon may reload it, so that a tree can get its hook later.
	Unit string
	// Scratch has the directories in which the gateway's test writes, although no file names them.
	Scratch []string
	// WelcomeTitle begins the title of the page that a new installation shows, or is "".
	WelcomeTitle string

	// MainDir is the folder of the first tree below the product's directory. Only a kind whose Plan has Optional trees needs it.
	MainDir string
	// InnerTree names a tree that a node does not get if another one has its folder, or is "".
	InnerTree string

	HasRoles bool // the setting gateway_role applies to it
}

// SmallTreeDeletes is the DeleteCount of a tree with about a dozen files, which never reaches the default.
// Two sites with their links are four files.
const SmallTreeDeletes = 4
