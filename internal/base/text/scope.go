package text

import "strings"

// HeldScope names what a decision about held changes applies to, like "3 paths".
// count includes one for each of wholeTrees, which are the trees whose directory itself was held.
func HeldScope(count uint64, wholeTrees []string) string {
	var parts []string
	for _, name := range wholeTrees {
		parts = append(parts, "the whole directory of tree "+Name(name))
	}

	whole := uint64(len(wholeTrees))
	if count > whole || whole == 0 {
		parts = append(parts, Plural(count-whole, "path"))
	}
	return strings.Join(parts, " and ")
}
