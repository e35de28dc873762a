package cli

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/cobra"

	"github.com/gatesync/gatesync/internal/setup"
)

// probeTimeout is how long a probe waits for the answer of a URL.
const probeTimeout = 10 * time.Second

func (a *app) probeCmd() *cobra.Command {
	return &cobra.Command{
		Use:   "probe KIND TARGET",
		Short: "Test a gateway or its files, as a hook",
		Long: `Run one of the tests that --gateway writes into the hooks. It needs no daemon, and
prints nothing if the test passes.

  synapse DIR   each XML file below a directory synapse-configs is well-formed
  wars DIR      each WAR in DIR is an archive that was not cut off
  http URL      the URL answers with a status below 500; any certificate is accepted
  pid FILE      the process of a pid file exists`,
		Example: `  gatesync probe wars /var/lib/tomcat10/webapps
  gatesync probe http http://127.0.0.1:8280/`,
		Args: exactArgs("KIND", "TARGET"),
		RunE: func(cmd *cobra.Command, args []string) error {
			switch target := args[1]; args[0] {
			case "synapse":
				return setup.ProbeSynapse(target)
			case "wars":
				return setup.ProbeWARs(target)
			case "pid":
				return setup.ProbePID(target)
			case "http":
				ctx, cancel := context.WithTimeout(cmd.Context(), probeTimeout)
				defer cancel()
				return setup.ProbeHTTP(ctx, target)
			}
			return usage(cmd, errors.New("name one probe: synapse, wars, http or pid"))
		},
	}
}
