package unit

// sets is a union-find structure. It has the parent of each index, and a root is its own parent.
type sets []int

func newSets(n int) sets {
	s := make(sets, n)
	for i := range s {
		s[i] = i
	}
	return s
}

func (s sets) root(i int) int {
	for s[i] != i {
		s[i] = s[s[i]]
		i = s[i]
	}
	return i
}

func (s sets) join(a, b int) { s[s.root(a)] = s.root(b) }

// joinBy joins an index with the earlier ones that have the same key.
func joinBy[K comparable](s sets, seen map[K]int, key K, i int) {
	if other, isSeen := seen[key]; isSeen {
		s.join(i, other)
	}
	seen[key] = i
}
