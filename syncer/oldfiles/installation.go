package oldfiles

// Installation identifies what was unpacked once. It is stored in a tree's records. A field is empty if its file is missing.
type Installation struct {
	Parent       string `json:"parent,omitempty"`  // the directory that contains the tree's
	Program      string `json:"program,omitempty"` // a file that each archive of the product brings
	Version      string `json:"version,omitempty"`
	HasArtifacts bool   `json:"synapse,omitempty"` // it has the folder from which the gateway deploys its APIs
	// ProgramSize tells the versions of a product apart that does not state its version.
	ProgramSize int64 `json:"program_size,omitempty"`
	// Conf and Root are set for a CATALINA_BASE without the program. A deployment may swap one of these directories.
	Conf string `json:"conf,omitempty"`
	Root string `json:"root,omitempty"`
}

// Replaces reports whether i is another installation than an earlier one.
func (i Installation) Replaces(earlier Installation) bool {
	return i.Parent != earlier.Parent || i.Program != earlier.Program || i.Version != earlier.Version ||
		i.Conf != earlier.Conf && i.Root != earlier.Root
}
