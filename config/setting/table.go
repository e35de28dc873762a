package setting

// Node returns the table for the keys of a node.
func Node() Table {
	return Table{
		Live: {
			"http_token", "http_token_always", "limit", "log.level", "guard.max_delete.count", "guard.max_delete.percent", "voters",
			"members_max", "reap_after", "forget_after", "leave_on_stop", "history.keep", "history.revisions", "notify",
			"notify_after", "ready.max_lag", "ready.without_quorum",
		},
		Restart: {
			"name", "listen", "advertise", "seeds", "http", "share", "ssh", "ssh_targets", "log.format", "gateway_role",
			"cluster_wins", "write", "edits", "zone", "tls.lifetime", "tls.ca", "tls.cert", "tls.key", "scan_interval", "scrub",
			"free_reserve",
		},
	}
}

// Tree returns the table for the keys of a tree. None needs a restart.
func Tree() Table {
	return Table{
		Live: {
			"standby_after", "standby_return", "unit", "rollout.canary", "rollout.step", "rollout.health_for", "rollout.on_failure",
		},
		Reopen: {
			"name", "path", "preset", "ignore", "storage", "write", "edits", "nudge", "mode_mask", "owner", "link", "standby",
			"hooks.check", "hooks.apply", "hooks.health", "hooks.timeout", "hooks.health_within", "hooks.health_after",
			"hooks.health_every", "hooks.pid_file", "hooks.shared_with", "hooks.reload_on", "hooks.quiet", "hooks.skip_unread",
			"hooks.privileged", "hooks.switch", "rollout.author_first",
		},
	}
}
