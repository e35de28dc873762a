package cli

import (
	"slices"
	"strings"
)

// hint leads from the names that other tools have for a task to the command for it. The names do not become commands.
type hint struct {
	names string // separated by commas
	lines []string
}

func hints() []hint {
	h := func(names string, lines ...string) hint { return hint{names, lines} }
	return []hint{
		h("undo,reset,checkout", "`gatesync revert REV` undoes a change on all machines; `gatesync log` lists the revisions",
			"`gatesync restore` discards a change that is held on this machine"),
		h("history,revisions,changes,blame", "`gatesync log` lists what has changed, where and when"),
		h("logs", "`gatesync log` lists the revisions", "`journalctl -u gatesync` shows the messages of the service"),
		h("nodes,node,peers,hosts,machines,cluster", "`gatesync members` lists the nodes"),
		h("ignore,exclude,rules ignore,rules add", "`gatesync rules set 'ignore+=PATTERN'` stops replicating these paths, on all nodes"),
		h("reload", "`gatesync config reload` makes the daemon read gatesync.yaml",
			"`gatesync retry` repeats a failed reload of the gateway; the apply hook reloads it after each change"),
		h("down,stop,shutdown", "`gatesync drain` takes the gateway out of the load balancer, then stops the daemon",
			"`systemctl stop gatesync` stops the service at once", "`gatesync leave` takes this node out of the cluster"),
		h("start,setup,serve,daemon", "`gatesync up --service --gateway KIND` sets up this machine and starts the service"),
		h("restart", "`"+restartDaemon+"` restarts the service"),
		h("invite,members add", "`gatesync token` prints the command that adds a machine"),
		h("kick,evict,members remove", "`gatesync remove NODE` removes a member"),
		h("sync,pull,fetch", "`gatesync wait` returns when the nodes have the changes, which travel by themselves"),
		h("commit,apply,upload", "`gatesync publish FILE` commits files from outside a tree; edits in a tree need no command"),
		h("discard,reject,held drop,held discard,held restore", "`gatesync restore` discards held changes, and saves a copy"),
		h("accept,confirm,held approve", "`gatesync approve` sends held changes to all machines"),
		h("pin,freeze,pause", "`gatesync hold TREE` pins a tree on this node", "`gatesync rollout pause` pauses a rollout"),
		h("unpin,unhold,resume", "`gatesync hold --end` unpins the trees of this node", "`gatesync rollout resume` resumes a rollout"),
		h("cordon,uncordon,undrain", "`gatesync drain --stay` takes the gateway out of the load balancer, until `gatesync drain --undo`"),
		h("info,health,ps,ls,list", "`gatesync status` shows the members, the trees, and what needs attention"),
		h("check,test", "`gatesync doctor` checks this machine"),
		h("set,get,config list,config show", "`gatesync config` shows this node's settings, and `gatesync rules` those for all nodes"),
		h("export", "`gatesync materialize --to DIR` writes a copy of a tree"),
		h("audit", "`gatesync actions --all` lists who did what"),
		h("ui,web,dashboard,login", "`gatesync open` prints a link to the status page"),
		h("rollout undo", "`gatesync rollout abort` takes a running rollout back", "`gatesync revert REV` undoes a finished one"),
	}
}

// hintFor returns the lines for the words of an unknown command, or none.
func hintFor(words string) []string {
	for _, h := range hints() {
		if slices.Contains(strings.Split(h.names, ","), strings.ToLower(words)) {
			return h.lines
		}
	}
	return nil
}
