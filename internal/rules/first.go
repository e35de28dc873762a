package rules

// First returns the cluster's rules with which a new tree begins. The trees of nginx and HAProxy have about
// a dozen files, so they never reach the default limit. Two sites with their links are four files.
func First(preset string) Set {
	if preset == "nginx" || preset == "haproxy" {
		return Set{DeleteCount: {"4"}}
	}
	return nil
}
