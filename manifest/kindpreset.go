package manifest

// KindPreset is the preset that a kind of gateway brings with it. It says which files stay on their node, and in which order
// the others arrive. Each kind imports this package, so this package cannot ask them.
type KindPreset struct {
	Ignores []string // patterns as NewIgnore takes them
	// UnpacksWARs is set if the gateway unpacks each WAR into a directory beside it, which then stays on its node.
	UnpacksWARs bool
	// Rank and Clashes answer for Order. Each is nil if the gateway does not care.
	Rank    func(path string) int
	Clashes func(path string) bool
}

// kindPresets is written once, before main begins. Any goroutine may read it afterwards.
var kindPresets map[string]KindPreset

// SetKindPresets sets the presets of all kinds, by name. Package kinds calls it for the value of a variable. A second call panics.
func SetKindPresets(all map[string]KindPreset) {
	if kindPresets != nil {
		panic("manifest: the presets of the kinds are set already")
	}
	kindPresets = all
}
