package tempname

import "strings"

const challengeDir = "/.well-known/acme-challenge/"

// IsChallenge reports whether a path is an ACME challenge, or one of the two directories above it. A certificate
// authority fetches such a file within seconds, and nothing needs it afterwards.
func IsChallenge[P ~string](path P) bool {
	if !strings.Contains(string(path), ".well-known") {
		return false
	}
	rooted := "/" + string(path) + "/"
	return strings.Contains(rooted, challengeDir) || strings.HasSuffix(rooted, "/.well-known/")
}
