package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/kinds"
)

// This file has the help of `up`, which has too many flags for one alphabetical list.

func upExamples() string {
	return `  # the first machine; --gateway also takes ` + otherGateways() + `
  sudo gatesync up --service --gateway wso2=/opt/apim --poll 1s

  # the next machine; ` + "`sudo gatesync token`" + ` on the first prints this command
  sudo gatesync up --service --gateway wso2=/opt/apim --poll 1s 10.0.0.1 --token gs1-…

  # the same command on every machine
  sudo gatesync up --service --gateway wso2=/opt/apim gw1,gw2,gw3 --secret-file secret

  # any other directory, which is only replicated: no check, no reload
  sudo gatesync up --service --tree files=/srv/files`
}

// flagGroup is a heading in the help, with the names of its flags.
type flagGroup struct {
	title string
	names []string
}

func upFlagGroups() []flagGroup {
	return []flagGroup{
		{"Usual flags", []string{"service", "gateway", "poll", "http", "health", "standby", "dry-run"}},
		{"Joining", []string{"token", "token-file", "secret-file", "adopt", "witness", "observer", "timeout"}},
		{"This node", []string{"name", "listen", "advertise", "zone", "data-dir", "leave-on-stop"}},
		{"Trees", []string{"tree", "write", "edits", "cluster-wins", "gateway-role", "unit", "share"}},
		{"Your own PKI", []string{"tls-ca", "tls-cert", "tls-key"}},
	}
}

// upHelp returns the examples, the flags by their groups, and then the details.
func upHelp(cmd *cobra.Command) string {
	var help strings.Builder
	fmt.Fprintf(&help, "Set up this machine, and run the daemon.\n\nExamples:\n%s\n\nUsage:\n  %s\n", cmd.Example, cmd.UseLine())

	all := pflag.NewFlagSet("", pflag.ContinueOnError)
	all.AddFlagSet(cmd.LocalFlags())
	all.AddFlagSet(cmd.InheritedFlags())
	shortenSwitches(all)

	groups, rest := upFlagGroups(), flagGroup{title: "Other flags"}
	all.VisitAll(func(f *pflag.Flag) {
		if !slices.ContainsFunc(groups, func(g flagGroup) bool { return slices.Contains(g.names, f.Name) }) {
			rest.names = append(rest.names, f.Name)
		}
	})
	for _, g := range append(groups, rest) {
		fmt.Fprintf(&help, "\n%s:\n%s", g.title, g.usages(all))
	}

	fmt.Fprintf(&help, "\n%s\n\nExit codes: %s\n", cmd.Long, cmd.Annotations[exitsKey])
	return help.String()
}

func (g flagGroup) usages(all *pflag.FlagSet) string {
	listed := pflag.NewFlagSet("", pflag.ContinueOnError)
	listed.SortFlags = false
	for _, name := range g.names {
		listed.AddFlag(all.Lookup(name))
	}
	return listed.FlagUsages()
}

func upDetails() string {
	return `Without HOST:PORT, the command creates a new cluster. With HOST:PORT and a token, it
joins that member's cluster. It waits for members and DNS names that are not there yet,
and answers /healthz meanwhile. A gatesync.yaml that is there already gives the settings.

You can always start the node with the same command. It applies each flag that is new or
has changed since the last time. An unchanged flag leaves a later ` + "`gatesync config set`" + `
alone, and an omitted one resets nothing. A token of another cluster is refused. If both
the list and the secret are new to its cluster, the node is taken for a clone and does
not start.

--gateway sets up an installed product of ` + text.Or(kinds.Titles()) + `. It finds the
trees, their preset and owner, and the hooks, prints them, and writes them to
gatesync.yaml. A node without hooks gets them. A joiner without --gateway and --tree
looks for the cluster's kind of gateway. wso2=DIR or tomcat=DIR points an existing node
at another directory of its product.

--poll 1s edits the gateway's own settings, each time that they differ, and keeps a copy
of each file. The gateway then needs one restart. WSO2 gets the poll and two other short
timers. Tomcat gets the poll and deployIgnore, and its sessions keep their timer. The
stock poll undoes these edits, and is the only one that is accepted on a shared mount. It
is 15s for WSO2 and 10s for Tomcat.

--dry-run on a joiner lists the files that would be replaced, added and held. The token
stays valid.

--service gives the service access to the trees. The command returns when the daemon has
passed a test write and the check in each tree.

--standby is for a product of WSO2 on NFS. If the mount fails, the gateways are stopped,
switched to their standby copies and started, one after the other.

For the same command on all nodes, give HOST:PORT as a comma-separated list of nodes, or
as a DNS name with several addresses. A node finds itself in the list by its address or
its full name, and advertises that entry. A node that is not in the list only joins. A
cluster is created only if a majority of the list knows none.
  --secret-file: any node of the list may create the cluster, and the others join with
    the same secret. Make it in advance with ` + "`gatesync secret new`" + `.
  --token-file: the first node of the list creates the cluster and writes a token to the
    file. The others wait for that file, and all keep its token valid.

In containers you can use variables instead: GATESYNC_TREE and GATESYNC_GATEWAY
(separated by spaces), GATESYNC_JOIN for HOST:PORT, GATESYNC_SECRET,
GATESYNC_SECRET_FILE, GATESYNC_TOKEN, GATESYNC_TOKEN_FILE, and GATESYNC_NAME, _LISTEN,
_ADVERTISE and _HTTP.`
}
