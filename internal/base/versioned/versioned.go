package versioned

import (
	"path"
	"regexp"
	"strings"
)

// inName matches the version at the end of a name without its extension.
var inName = regexp.MustCompile(`[-_.#]+v?\d+(\.\d+)*(-SNAPSHOT)?$`)

// Split returns the name of a file without its directory, version and extension, and the version with its separator.
func Split(file string) (name, version string) {
	stem := strings.TrimSuffix(path.Base(file), path.Ext(file))
	version = inName.FindString(stem)
	return strings.TrimSuffix(stem, version), version
}

// Same reports whether two paths differ at most in their versions.
func Same[P ~string](a, b P) bool {
	nameOfA, _ := Split(string(a))
	nameOfB, _ := Split(string(b))
	return nameOfA == nameOfB && path.Dir(string(a)) == path.Dir(string(b)) && path.Ext(string(a)) == path.Ext(string(b))
}
