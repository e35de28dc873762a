package cli

import (
	"github.com/spf13/cobra"

	"github.com/gatesync/gatesync/internal/demo"
)

func (a *app) demoCmd() *cobra.Command {
	var keep bool
	configs := 400
	cmd := &cobra.Command{
		Use:   "demo",
		Short: "Watch three nodes work on this machine",
		Long: `Start a cluster of three real daemons on this machine, with free loopback ports
and a temporary directory. A gateway's tree appears on one node, all nodes edit
files, two write the same file at the same time, and one is killed and catches
up. The demo prints what happens and how long it takes. At the end it removes
everything.

With --keep the daemons run until you interrupt the demo, so that you can try
more.`,
		Example: "  gatesync demo\n  gatesync demo --keep",
		Args:    noArgs,
	}
	cmd.Flags().BoolVar(&keep, "keep", false, "leave the nodes running until interrupted")
	cmd.Flags().IntVar(&configs, "files", configs, "approximate number of files in the tree")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return demo.Run(cmd.Context(), demo.Options{Executable: a.Executable, Environ: a.Environ, Out: a.Stdout, Files: configs, Keep: keep})
	}
	return cmd
}
