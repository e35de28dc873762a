package nearest

import "strings"

// maxLength is the length of the longest word that is compared, because a comparison takes quadratic time.
const maxLength = 255

// Word returns the candidate that differs least from a typed word, in any letter case. Of equals it returns the first in the
// alphabet. It returns "" if each differs in more than half of the word.
func Word(typed string, candidates []string) string {
	if len(typed) > maxLength {
		return ""
	}

	best, least := "", len(typed)/2+1
	for _, candidate := range candidates {
		if max(len(candidate)-len(typed), len(typed)-len(candidate)) > least {
			continue
		}
		distance := Distance(strings.ToLower(typed), strings.ToLower(candidate))
		if distance < least || distance == least && candidate < best {
			best, least = candidate, distance
		}
	}
	return best
}

// Distance returns how many letters have to be inserted, deleted, replaced or
// swapped to turn a into b.
func Distance(a, b string) int {
	prev2, prev := make([]int, len(b)+1), make([]int, len(b)+1)
	for j := range prev {
		prev[j] = j
	}
	for i := 1; i <= len(a); i++ {
		cur := make([]int, len(b)+1)
		cur[0] = i
		for j := 1; j <= len(b); j++ {
			cur[j] = min(prev[j], cur[j-1], prev[j-1]) + 1
			if a[i-1] == b[j-1] {
				cur[j] = min(cur[j], prev[j-1])
			}
			if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
				cur[j] = min(cur[j], prev2[j-2]+1)
			}
		}
		prev2, prev = prev, cur
	}
	return prev[len(b)]
}
