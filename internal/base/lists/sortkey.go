package lists

// LastIf returns a sort key that puts the items for which a condition holds behind the others.
func LastIf(last bool) int {
	if last {
		return 1
	}
	return 0
}
