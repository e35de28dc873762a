package manifest

import "strings"

// FirstTreeID returns the id of the first tree that had a name. Later trees have that id, a plus sign, and a new one.
func FirstTreeID(id string) string { return strings.Split(id, "+")[0] }
