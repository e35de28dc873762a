package setting

// Key is one setting.
type Key struct {
	Name   string
	Effect Effect
	// Unset says what applies without the key, where config.Default has no value. It and Meaning are Markdown for the manual.
	Unset, Meaning string
}

// NodeKeys returns the keys of a node.
func NodeKeys() []Key {
	return []Key{
		{"name", Restart, "required", "the node's display name. It may have up to 63 letters, digits, `.`, `_` and `-`."},
		{"listen", Restart, "", "the address for all traffic between nodes."},
		{"advertise", Restart, "same as `listen`", "the address that other nodes connect to. Set it if it differs from `listen`, such " +
			"as behind NAT or in a container."},
		{"seeds", Restart, "", "addresses of any members. The node uses them if all addresses that it remembers have changed. `up` puts" +
			" its list here. A name may have several addresses."},
		{"http", Restart, "", "the address of the [status page](monitoring.md#the-status-page), `/healthz`, `/readyz` and `/metrics`. " +
			"`\"\"` disables them."},
		{"http_token", Live, "", "the password for viewing the status page from other machines. It must have at least 12 characters. " +
			"You can generate one with `openssl rand -hex 16`. It gives no access to file content or " +
			"[actions](monitoring.md#act-from-the-page)."},
		{"http_token_always", Live, "", "browsers on this machine need `http_token`, too. Set it behind a proxy."},
		{"share", Restart, "", "a directory on a shared mount through which nodes [exchange " +
			"content](design/mounts.md#a-mount-as-a-carrier)."},
		{"ssh", Restart, "", "the command that this node uses to reach [targets](restricted.md#targets) over ssh."},
		{"ssh_targets", Restart, "", "the targets that this node may push to over ssh. `targets add` extends the list. Append " +
			"`#PROGRAM` if the remote program is not `gatesync`. An upgraded node begins with the cluster's targets."},
		{"limit", Live, "", "the maximum total rate at which this node sends content to other nodes and with `push`. The minimum is 100" +
			" KB/s. Small files are sent first."},
		{"log.level", Live, "", "`debug`, `info`, `warn` or `error`. The daemon logs to standard error."},
		{"log.format", Restart, "", "`text` or `json`."},
		{"gateway_role", Restart, "`manager`", "`worker` for a WSO2 gateway with [`-DworkerNode`](wso2.md#managers-and-workers). A node" +
			" with `write: never` counts as a worker."},
		{"cluster_wins", Restart, "", "the cluster's files win at every start, for [images with old " +
			"files](design/files.md#images-with-old-files)."},
		{"write", Restart, "`any`", "with `never`, edits on this node are not replicated."},
		{"edits", Restart, "`repair`", "what happens to such edits. `repair` restores the committed file and saves the edit as a " +
			"copy (`gatesync conflicts`). `report` lists the edit in `status` and `held`, and leaves it in place until another node " +
			"changes the file."},
		{"guard.max_delete.count", Live, "", "deletions are [held](guarantees.md#nosurprisedelete) if they lose more files than this " +
			"within a minute, and more than the percentage. 20 here means the cluster's rule, which is 4 for new nginx and" +
			" HAProxy trees. `gatesync rules set` can choose any count."},
		{"guard.max_delete.percent", Live, "", "that percentage of the tree."},
		{"voters", Live, "", "the number of voters: 1, 3, 5 or 7. The cluster promotes members automatically and keeps the number odd."},
		{"members_max", Live, "", "the number of living members that take part in Raft. Further nodes are " +
			"[observers](design/membership.md#more-than-seven-gateways). `0` means no limit."},
		{"reap_after", Live, "", "how long a voter may be silent before its vote moves to a member that is ready. The offline node " +
			"remains a member. The minimum is 5 s. With `0`, a vote moves neither then nor at a clean stop."},
		{"zone", Restart, "", "the failure domain of this node, such as a site. Votes are [spread over the zones](cluster.md#zones)."},
		{"forget_after", Live, "", "how long a member may be offline before the cluster [forgets " +
			"it](design/membership.md#dead-members-are-forgotten). The minimum is 5 s, and `0` means never."},
		{"leave_on_stop", Live, "", "whether this node [leaves the cluster](cluster.md#remove-a-machine) when its daemon is stopped."},
		{"history.keep", Live, "", "how long old revisions and their content are kept, by the median of the members' clocks. The newest" +
			" 100 do not age. A nearly full disk keeps less."},
		{"history.revisions", Live, "", "how many revisions are kept at most."},
		{"tls.lifetime", Restart, "", "how long certificates from the cluster's own CA are valid. They are renewed automatically."},
		{"tls.ca", Restart, "", "the CA file of [your own PKI](security.md#use-your-own-pki). Set all three files."},
		{"tls.cert", Restart, "", "this node's certificate from that PKI."},
		{"tls.key", Restart, "", "its key."},
		{"notify", Live, "", "the webhook or the program that is told when a finding begins and ends. gatesync never shows the value, " +
			"and never sends it to another node."},
		{"notify_after", Live, "", "how long a finding must last before it is sent, and how long it must be gone before its end is " +
			"sent. The minimum is 1 s."},
		{"scan_interval", Restart, "", "the time between full scans. File events report changes immediately, and the scan finds any " +
			"that they missed."},
		{"scrub", Restart, "", "the period in which all content in the data directory is read once to detect disk errors. `0` disables " +
			"this."},
		{"free_reserve", Restart, "", "the space that gatesync leaves free on the disks of the data directory and the trees. With less " +
			"free space, the node accepts no new content. On a tree's disk the default takes at most a twentieth. The log may use seven " +
			"eighths of the reserve, so that deletions and other changes without content still work."},
		{"ready.max_lag", Live, "", "`/readyz` answers 503 if a tree is further behind than this. Values below `3s` count as `3s`, " +
			"because the node hears from the leader only once a second."},
		{"ready.without_quorum", Live, "", "what `/readyz` answers after `ready.max_lag` [without a " +
			"leader](design/monitoring.md#without-a-leader). `serve` answers 200 if the whole cluster has lost its majority, and 503 " +
			"otherwise. `always` answers 200, and `drain` answers 503. While the key is not set, a [member of a " +
			"pair](design/monitoring.md#two-members) also answers 200 without the other one."},
	}
}

// TreeKeys returns the keys of a tree. None needs a restart.
func TreeKeys() []Key {
	return []Key{
		{"name", Reopen, "required", "identifies the tree, and must be the same on all nodes."},
		{"path", Reopen, "required", "may differ from node to node. Trees, the share and the data directory must not be nested in one " +
			"another."},
		{"preset", Reopen, "`plain`", "the [rules for a kind of gateway](files.md#presets). A node that joins without a preset adopts " +
			"the preset and ignore patterns that most nodes use, and adds its own patterns. [The cluster's " +
			"rules](files.md#rules-for-the-whole-cluster) are not copied."},
		{"ignore", Reopen, "", "see [Ignored paths](files.md#ignored-paths)."},
		{"storage", Reopen, "`auto`", "whether this directory is on a [mount shared with other nodes](shared-mounts.md). `direct` means" +
			" that it is, `local` means that it is not, and `auto` detects it."},
		{"write", Reopen, "the node's", "as for the node."},
		{"edits", Reopen, "the node's", "as for the node."},
		{"nudge", Reopen, "", "wakes file watchers on this machine when another node changes a file in a shared directory."},
		{"mode_mask", Reopen, "", "bits that this node clears in the modes that it sends, so set it on all nodes. Write permission for " +
			"others and the setuid, setgid and sticky bits are never replicated."},
		{"owner", Reopen, "", "the owner of everything that gatesync writes into the tree, if the daemon is the service or root. It " +
			"wins over [replicated names](files.md#owners-and-groups). Without either, a new version keeps the owner of the old one, and a " +
			"new file gets the owner of its directory."},
		{"link", Reopen, "", "the symbolic link through which the gateway reads the tree, if `path` lies on the mount itself. It is " +
			"replaced when the tree moves or switches to its standby copy."},
		{"standby", Reopen, "", "a directory on a local disk in which the node keeps a copy of the tree. The gateway is switched to it " +
			"when the [mount fails](shared-mounts.md)."},
		{"standby_after", Live, "`15s`", "how long the mount must have failed before the switch."},
		{"standby_return", Live, "never", "how long the mount must have answered again before the node goes back by itself. The time " +
			"doubles whenever the mount fails within an hour of a return. Without this key, go back with `gatesync move --back`. `link` and" +
			" the three `standby` keys are also options of `--tree`."},
		{"hooks.check", Reopen, "", "the command that [judges a change](rollout.md#hooks)."},
		{"hooks.apply", Reopen, "", "the command that reloads the gateway."},
		{"hooks.health", Reopen, "", "the URL or command that tells whether the gateway works."},
		{"hooks.timeout", Reopen, "`10s`", "how long one run may take. After that, the hook and all processes that it started are " +
			"killed."},
		{"hooks.health_within", Reopen, "`30s`", "how long the gateway may take to become healthy."},
		{"hooks.health_after", Reopen, "", "how long the gateway needs to switch to new files. `health` first runs after that. For a " +
			"gateway that polls, set its interval and a margin. The default is one second, or no delay if the node has [seen the " +
			"reload](design/hooks.md#reloads-of-nginx-and-haproxy)."},
		{"hooks.health_every", Reopen, "", "how often `health` also runs without a change. It also makes [health count for " +
			"readiness](rollout.md#when-a-change-breaks-gateways). `--gateway` sets it."},
		{"hooks.pid_file", Reopen, "", "the pid file of the gateway's master process, if `apply` is your own script."},
		{"hooks.shared_with", Reopen, "", "use [the hooks of another tree](design/hooks.md#certificates-in-another-tree)."},
		{"hooks.reload_on", Reopen, "", "patterns of ignored files that the gateway reads, with blanks between them. About two seconds " +
			"after an edit, this node runs `check` and then `apply`. `wait` waits for that, and fails after a refusal."},
		{"hooks.quiet", Reopen, "`0s`", "how long an [edit waits for its writer](files.md#when-an-edit-goes-on). `--gateway` sets it."},
		{"hooks.skip_unread", Reopen, "", "[no reload](files.md#files-that-need-no-reload) for files that nginx or HAProxy does not " +
			"read. `--gateway` sets it."},
		{"hooks.privileged", Reopen, "", "the hooks keep the [daemon's rights](design/hooks.md#under-systemd)."},
		{"hooks.switch", Reopen, "", "the command that makes the gateway's path lead to `{dir}` when the tree moves and no link can be " +
			"replaced."},
		{"rollout.author_first", Reopen, "", "[this node's gateway tries its changes first](rollout.md#the-authors-gateway-goes-first)."},
		{"rollout.canary", Live, "`1` in a rollout", "how many nodes get a change first in a [rollout](rollout.md#rollouts). These keys" +
			" cover the changes of this node; `gatesync rules set` covers all."},
		{"rollout.step", Live, "`25%`", "how many nodes each later step adds."},
		{"rollout.health_for", Live, "`30s`", "how long each step must stay healthy."},
		{"rollout.on_failure", Live, "`rollback`", "`rollback` takes the change back, and `pause` waits for you."},
	}
}
