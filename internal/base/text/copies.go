package text

// SavedCopies returns "1 saved copy" or "2 saved copies".
func SavedCopies(n int) string { return Count(n) + " saved " + Verb(n, "copy", "copies") }
