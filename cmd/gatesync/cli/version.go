package cli

import (
	"fmt"
	"runtime"

	"github.com/spf13/cobra"
)

// releaseNumber is the content of the file VERSION. It is a constant, so that a build needs neither git nor flags.
const releaseNumber = "1.8.0-dev"

func (a *app) versionCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use: "version", Short: "Print the version",
		Example: "  gatesync version --json",
	}
	cmd.RunE = func(*cobra.Command, []string) error {
		return a.printResult(map[string]string{"version": a.Version, "go": runtime.Version(), "platform": runtime.GOOS + "/" + runtime.GOARCH},
			"%s", versionLine(a.Version))
	}
	return a.jsonFlag(cmd)
}

func versionLine(version string) string {
	return fmt.Sprintf("gatesync %s (%s, %s/%s)\n", version, runtime.Version(), runtime.GOOS, runtime.GOARCH)
}
