package loss

// PresetCount returns how many files a new tree with a preset may always lose, or 0 for the default. The trees of
// nginx and HAProxy have about a dozen files, so they never reach the default. Two sites with their links are four files.
func PresetCount(preset string) int {
	if preset == "nginx" || preset == "haproxy" {
		return 4
	}
	return 0
}
