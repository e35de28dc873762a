package diagnosis

// The comments of the codes are the rows of docs/reference/findings.md: the meaning, and then the remedy.
// Each code also has a row in the table at the end.

// Codes of findings about this node.
const (
	// a reload has refused `gatesync.yaml`, so the former settings are in force
	// Remedy: Correct what `gatesync config check` reports, and run `gatesync config reload`.
	SettingsRefused Code = "settings-refused"
	// the cluster has removed this node
	// Remedy: [Join it again](nodes.md#join-again), or stop its daemon.
	Removed Code = "removed"
	// another node claims, without proof, that the cluster was recovered without this node
	// Remedy: Find out whether someone has run `gatesync recover`. If so,
	// [join this node again](nodes.md#join-again).
	RecoveryClaimed Code = "recovery-claimed"
	// the data disk is full, read-only or hangs
	// Remedy: [Free some space](../troubleshooting.md#a-disk-is-full), or repair what `gatesync doctor` reports.
	DataDisk Code = "data-disk"
	// a background task makes no progress
	// Remedy: [Check the disks and mounts, then restart the daemon](../troubleshooting.md#the-daemon-hangs-or-is-stuck).
	Stuck Code = "stuck"
	// the memory limit is too low for the files
	// Remedy: [Raise the limit](../troubleshooting.md#memory-is-low).
	LowMemory Code = "low-memory"
	// the daemon is replaying its log, so its figures are stale
	// Remedy: Wait.
	ReadingLog Code = "reading-log"
	// `/readyz` answers 503, so load balancers send no traffic
	// Remedy: [End the cause](../troubleshooting.md#a-node-is-not-ready) that the finding names.
	NotReady Code = "not-ready"
	// none of several gateways gets traffic, because each is drained, stopped or not ready
	// Remedy: End a drain with `gatesync drain --undo --all`, or end the cause that another finding names.
	NoTraffic Code = "no-traffic"
	// the URL or the header of a load balancer's check cannot be used, so the node estimates that balancer's times
	// Remedy: [Correct the check](../balancers.md#tell-gatesync-how-your-balancer-works).
	CheckMalformed Code = "check-malformed"
	// requests kept reaching this gateway in its last turn of a release; the next turn without them ends the finding, and so does a day
	// Remedy: [Correct that balancer](../balancers.md#requests-that-keep-arriving).
	StrayRequests Code = "stray-requests"
	// a note that a load balancer checks `/readyz`, which does not follow a stop of the gateway; only in `doctor` and `--json`
	// Remedy: [Let it check `/serving`](../balancers.md).
	ReadyzChecked Code = "readyz-checked"
	// it lacks files because a change is held, and [stays ready](../monitoring.md#readiness), because no better gateway is ready
	// Remedy: Run `gatesync held`, and [decide](files.md#reasons-for-a-hold).
	ReadyDespiteHold Code = "ready-despite-hold"
	// content is damaged here, and no reachable member has it
	// Remedy: [Start the members that are down, or write the file again](../troubleshooting.md#content-is-damaged).
	ContentLost Code = "content-lost"
	// content was damaged here, and is being fetched again
	// Remedy: Check the disk for hardware errors.
	ContentDamaged Code = "content-damaged"
	// old file versions were dropped, because the disk was nearly full
	// Remedy: [Free some space](../troubleshooting.md#a-disk-is-full), or lower `history.keep`.
	HistoryDropped Code = "history-dropped"
	// the [share](nodes.md#a-mount-as-a-carrier) cannot be used, so content is sent over the network
	// Remedy: Mount the share, and let the daemon write there. `gatesync doctor` names the cause.
	ShareUnusable Code = "share-unusable"
	// its state differs from the cluster's and is [being rebuilt](../troubleshooting.md#a-node-has-diverged)
	// Remedy: Wait. Then look at `gatesync conflicts` for files that only this node had.
	Diverged Code = "diverged"
	// after [a restore of several machines](../maintenance.md#restore-several-machines), it cannot repeat a decision, such as a removal
	// Remedy: End the cause that the finding names. Or give up: delete `lost-logs/*.decisions` in its data directory, and restart it.
	RestoreUnfinished Code = "restore-unfinished"
	// it has changes that [a restore](../maintenance.md#restore-several-machines) has lost, and lacks their tree, as a witness does
	// Remedy: Copy what you need from the directory that the finding names, and delete it.
	LostFiles Code = "lost-files"
	// the last [notification](findings.md#notifications) of this node was not delivered
	// Remedy: Correct the setting `notify` until `gatesync notify test` succeeds.
	NotifyFailing Code = "notify-failing"
)

// Codes of findings about the cluster.
const (
	// too few voters are reachable to elect a leader
	// Remedy: [Start the voters that are down](../troubleshooting.md#a-majority-of-the-voters-is-down).
	NoQuorum Code = "no-quorum"
	// most voters answer but have not elected a leader yet
	// Remedy: Wait some seconds. If it lasts, [check the firewall](../troubleshooting.md#a-firewall-blocks-one-direction),
	// or the disk that the finding
	// names.
	NoLeader Code = "no-leader"
	// this node cannot hear the cluster's leader
	// Remedy: [Open port 7946 on this machine](../troubleshooting.md#a-firewall-blocks-one-direction).
	LeaderUnreachable Code = "leader-unreachable"
	// the other voters are running, but this machine cannot connect to a majority; only in `doctor`
	// Remedy: [Open port 7946 on those voters](../troubleshooting.md#a-firewall-blocks-one-direction).
	VotersUnreachable Code = "voters-unreachable"
	// if one more voter fails, nothing can be committed; only in `doctor`
	// Remedy: [Start the voter that is down](../troubleshooting.md#a-node-is-down), or `gatesync promote` another member.
	NoSpareVoter Code = "no-spare-voter"
	// the cluster has one member; only in `doctor`
	// Remedy: [Add a node](../cluster.md#add-a-node).
	SingleNode Code = "single-node"
	// a note for two nodes of which one votes; a warning if both vote, because changes then need both
	// Remedy: Add a third gateway or a [witness](../cluster.md#two-gateways-and-a-witness).
	TwoVoters Code = "two-voters"
	// an even number of voters tolerates no additional failure; only in `doctor`
	// Remedy: [Add a node](../cluster.md#add-a-node), or `gatesync demote` a voter.
	EvenVoters Code = "even-voters"
	// names the node or the zone whose failure would end the quorum; only in `doctor`
	// Remedy: Run three voters or more, and [spread them over three zones](../cluster.md#zones).
	SingleFailure Code = "single-failure"
	// older members keep the cluster on an old log format
	// Remedy: [Upgrade](../installing.md#upgrade) the members that the finding names.
	OldFormat Code = "old-format"
	// [the list leads to another cluster](nodes.md), or one with the same id runs, as after `restore-cluster`
	// Remedy: Stop the nodes of the cluster that you do not keep, and [join them to the other one](../troubleshooting.md#two-clusters-run).
	TwoClusters Code = "two-clusters"
	// the last push to a target failed
	// Remedy: Run `gatesync targets`, and end the cause of [its state](nodes.md#the-states-of-a-target). The push is retried.
	TargetFailed Code = "target-failed"
)

// Codes of findings about another member.
const (
	// it does not answer
	// Remedy: [Start its daemon](../troubleshooting.md#a-node-is-down).
	MemberDown Code = "member-down"
	// another member answers at its address
	// Remedy: If that is the same machine, run `gatesync remove NAME` for the old node.
	MemberReplaced Code = "member-replaced"
	// it reaches this node, but this node does not reach it
	// Remedy: [Open port 7946 on that member](../troubleshooting.md#a-firewall-blocks-one-direction).
	MemberOneWay Code = "member-one-way"
	// it cannot hear the cluster's leader
	// Remedy: If it lasts, [open port 7946 on that member](../troubleshooting.md#a-firewall-blocks-one-direction).
	MemberNoLeader Code = "member-no-leader"
	// its `/readyz` answers 503
	// Remedy: [End the cause](../troubleshooting.md#a-node-is-not-ready) that `gatesync status --node NAME` names.
	MemberNotReady Code = "member-not-ready"
	// it lacks files because a change is held, and stays ready, because no better gateway is ready
	// Remedy: Run `gatesync held --node NAME`, and [decide](files.md#reasons-for-a-hold).
	MemberReadyDespiteHold Code = "member-ready-despite-hold"
	// it is stuck because of a background task or a disk
	// Remedy: [Check its disks and mounts, then restart its daemon](../troubleshooting.md#the-daemon-hangs-or-is-stuck).
	MemberStuck Code = "member-stuck"
	// one of its trees is pinned, its gateway has refused a file, or a hook has failed or cannot run there
	// Remedy: Follow `gatesync status --node NAME`. For a refused file, see
	// [When a gateway refuses a file](../wso2.md#when-a-gateway-refuses-a-file).
	MemberTree Code = "member-tree"
	// changes are held there
	// Remedy: Run `gatesync held --node NAME`, and [decide](files.md#reasons-for-a-hold).
	MemberHeld Code = "member-held"
	// edits lost a conflict there
	// Remedy: Run `gatesync conflicts --node NAME`, and [use or drop each saved copy](../undoing.md#saved-copies).
	MemberConflicts Code = "member-conflicts"
	// it could not read from the share
	// Remedy: Mount the same share there. `gatesync doctor --node NAME` names the cause.
	MemberShare Code = "member-share"
	// its state differs from the cluster's and is being rebuilt
	// Remedy: Wait until it [has been rebuilt](../troubleshooting.md#a-node-has-diverged).
	MemberDiverged Code = "member-diverged"
	// it lacks content that no reachable member has; also for this node
	// Remedy: [Start the members that are down, or write the file again](../troubleshooting.md#content-is-damaged).
	ContentUnavailable Code = "content-unavailable"
	// it lacks content and is fetching it; also for this node
	// Remedy: Wait.
	ContentFetching Code = "content-fetching"
	// the link to it carries less than 2 Mbit/s, or its round trip takes 400 ms or more
	// Remedy: Nothing, unless the link should be faster. See [On a slow link](../restricted.md#on-a-slow-link).
	SlowLink Code = "slow-link"
	// its clock differs from this node's
	// Remedy: [Correct the clock](../troubleshooting.md#the-clock-is-wrong).
	ClockSkew Code = "clock-skew"
)

// Codes of findings about a tree of this node.
const (
	// its directory is missing, not mounted or unresponsive
	// Remedy: [Mount it, or fill it again](../troubleshooting.md#the-directory-is-missing-or-not-mounted).
	TreeUnusable Code = "tree-unusable"
	// its disk is below the reserve
	// Remedy: [Free some space](../troubleshooting.md#a-disk-is-full).
	TreeDiskFull Code = "tree-disk-full"
	// it is more than 5 seconds behind the cluster
	// Remedy: If it lasts, repair the disk or the link that `gatesync doctor` reports.
	TreeBehind Code = "tree-behind"
	// it is pinned at a revision, by `gatesync hold`
	// Remedy: Run `gatesync hold --end --tree NAME` when [the work](../maintenance.md#pin-a-tree) is done.
	TreeOnHold Code = "tree-on-hold"
	// `gatesync deploy` keeps its changes on this node, or is putting it back
	// Remedy: Wait for its end, or run `gatesync deploy abort --tree NAME`.
	TreeDeploying Code = "tree-deploying"
	// information about the tree
	// Remedy: Nothing, unless its text asks for it.
	TreeNotice Code = "tree-notice"
	// local changes are [held](../undoing.md#held-changes) until you decide
	// Remedy: Run `gatesync held`, and [decide](files.md#reasons-for-a-hold).
	PathsHeld Code = "paths-held"
	// paths cannot be read or written
	// Remedy: [Correct the permissions, or free some space](../troubleshooting.md#changes-cannot-be-written).
	PathsFailing Code = "paths-failing"
	// programs are still writing files
	// Remedy: Wait.
	PathsBusy Code = "paths-busy"
	// the daemon cannot read local files, so they are not replicated
	// Remedy: Let the daemon's user read them, or [ignore them](../files.md#ignored-paths).
	PathsUnreadable Code = "paths-unreadable"
	// files are not replicated, because a program keeps them open for writing
	// Remedy: Let the program close them, or [ignore them](../files.md#ignored-paths).
	PathsOpen Code = "paths-open"
	// a tenant of API Manager has a placeholder instead of its main or fault sequence
	// Remedy: [Run the `cp` command](../wso2.md#repair-a-new-tenant) that the finding prints.
	TenantPlaceholder Code = "tenant-placeholder"
	// paths can never be replicated, such as a FIFO
	// Remedy: Delete them, or [ignore them](../files.md#ignored-paths).
	PathsUnsupported Code = "paths-unsupported"
	// the cluster has only a part of the tree's [first import](files.md#the-first-import), and its source does not send the rest
	// Remedy: Start that node. If it is gone for good, accept the part with `gatesync approve --tree NAME`.
	ImportUnfinished Code = "import-unfinished"
	// the gateway here has refused files, and has [written earlier versions back](gateways.md#wso2) or renamed them
	// Remedy: [Correct or revert the file](../wso2.md#when-a-gateway-refuses-a-file). If the gateway was at fault, repair it and run
	// `gatesync retry`.
	PathsRejected Code = "paths-rejected"
	// edits lost against other changes, and became saved copies
	// Remedy: Run `gatesync conflicts`, and [use or drop each saved copy](../undoing.md#saved-copies).
	Conflicts Code = "conflicts"
	// a join, `restore` or a setting has left [saved copies](../undoing.md#saved-copies)
	// Remedy: Run `gatesync conflicts drop ID` for those that you do not need.
	SavedCopies Code = "saved-copies"
	// local edits could not be committed yet
	// Remedy: End the cause that the finding names, usually [a lost quorum](../troubleshooting.md#a-majority-of-the-voters-is-down). The node
	// retries.
	EditsUncommitted Code = "edits-uncommitted"
	// files were edited in a tree with `write: never`
	// Remedy: Run `gatesync restore` to discard the edits, or `gatesync approve PATH` to replicate one.
	EditsReadOnly Code = "edits-read-only"
	// the `check` hook refuses local edits
	// Remedy: Correct the files, or run `gatesync restore` to discard the edits.
	EditsRefused Code = "edits-refused"
	// a local removal is held, because [another file names what is gone](../wso2.md#remove-an-endpoint-or-a-sequence)
	// Remedy: Run `gatesync restore`, or change the file that names it.
	RemovalStillNamed Code = "removal-still-named"
	// the `check` hook refuses the cluster's files
	// Remedy: Correct or [revert](../undoing.md#undo-a-revision) the revision. If this machine was at fault, repair it and run
	// `gatesync retry`.
	RevisionRefused Code = "revision-refused"
	// the `check` hook [reads the tree](gateways.md#what-the-check-sees) instead of the change
	// Remedy: Run `sudo gatesync up --service` again, or let the check read `{dir}`.
	CheckReadsTree Code = "check-reads-tree"
	// the `apply` hook cannot run, because the tree has a refused edit or lacks files whose deletion is held
	// Remedy: Run `gatesync held`, and [decide](files.md#reasons-for-a-hold). The hook then runs.
	ApplyWaits Code = "apply-waits"
	// an edit [waits for its writer](../nginx.md#when-an-edit-goes-on)
	// Remedy: Finish the edit, and run `gatesync wait`.
	EditWaits Code = "edit-waits"
	// a hand edit stays on its node until a rollout has reached that node
	// Remedy: Wait for the rollout, or [finish or abort it](../deploying.md#rollouts).
	EditAwaitsRollout Code = "edit-awaits-rollout"
	// a hand edit [waits for the gateway on its node](../deploying.md#when-the-gateway-is-stopped)
	// Remedy: None while that gateway runs. Otherwise start it, or run `gatesync wait` on that node.
	EditAwaitsGateway Code = "edit-awaits-gateway"
	// the log of the WSO2 gateway shows that it has [refused a file](../wso2.md#when-a-gateway-refuses-a-file)
	// Remedy: [Correct or revert the file](../wso2.md#when-a-gateway-refuses-a-file) **before** you restart the gateway.
	ArtifactRefused Code = "artifact-refused"
	// the WSO2 gateway runs a file, and takes no change of it [until a restart](../wso2.md#when-a-gateway-refuses-a-file)
	// Remedy: Restart the gateways that report it, one after the other.
	ArtifactStuck Code = "artifact-stuck"
	// the WSO2 gateway has [hot deployment off](gateways.md#the-states-of-a-file), and a file has changed since its start
	// Remedy: Restart the gateways one after the other, or turn hot deployment on.
	ArtifactNeedsRestart Code = "artifact-needs-restart"
	// a change that was saved through the WSO2 gateway [has reached no file](gateways.md#the-states-of-a-file)
	// Remedy: Save the API again, and [send all saves to one gateway](../wso2.md#send-all-saves-to-one-gateway).
	ArtifactLost Code = "artifact-lost"
	// a save through the WSO2 gateway [has failed halfway](../wso2.md#when-a-save-fails)
	// Remedy: Correct the API in the Publisher, and save it again. `gatesync restore` on that node gives the save up.
	SaveFailed Code = "save-failed"
	// the Publisher's saves have lately reached this gateway and another one
	// Remedy: [Send all saves to one gateway](../wso2.md#send-all-saves-to-one-gateway).
	SavesOnSeveral Code = "saves-on-several-gateways"
	// Identity Server [may still accept the users](../wso2-products.md#identity-server) of a tenant's store that was deleted or changed
	// Remedy: Add or save any store of that tenant in the console, or restart the product on those nodes.
	StoreCached Code = "store-cached"
	// the `apply` hook has failed
	// Remedy: [Repair what its output names](../troubleshooting.md#the-gateway-has-not-loaded-a-change), and run `gatesync retry`.
	ApplyFailed Code = "apply-failed"
	// the `health` hook has failed
	// Remedy: [Start or repair the gateway](../troubleshooting.md#one-gateway-is-down). If a change has broken it,
	// [revert](../undoing.md#undo-a-revision) that.
	HealthFailed Code = "health-failed"
	// this node lacks the [owner or group](../files.md#owners-and-groups) of a file, or may not set it
	// Remedy: Create the account on this machine, or set the tree's `owner`.
	AccountLacking Code = "account-lacking"
	// the cluster has [recorded a gateway](gateways.md#what---gateway-finds) for the tree, and this node has no hooks for it
	// Remedy: Run `sudo gatesync up --service` with the `--gateway` that the finding names.
	HooksMissing Code = "hooks-missing"
	// not all nodes ignore the same files
	// Remedy: Compare them with `gatesync rules`, and [set them for all nodes](../files.md#rules-for-the-whole-cluster).
	IgnoreRulesDiffer Code = "ignore-rules-differ"
	// a change has not reached all nodes yet
	// Remedy: Wait, or [watch it](../deploying.md#rollouts).
	RolloutRunning Code = "rollout-running"
	// a rollout is paused and needs your decision
	// Remedy: Read `gatesync rollout status`, then [resume or abort it](../deploying.md#rollouts).
	RolloutPaused Code = "rollout-paused"
	// a rollout is being reverted
	// Remedy: Wait. `gatesync rollout status` says what has failed.
	RolloutReverting Code = "rollout-reverting"
	// a change failed on its first gateway in the last day, and is kept in the history
	// Remedy: Make the change again without the mistake. If it had none, run the `gatesync revert` command that the finding prints.
	ChangeTakenBack Code = "change-taken-back"
	// sites of this gateway fail, and no canary has shown that a change is the cause
	// Remedy: Repair the applications behind them, or correct the new route.
	SitesDown Code = "sites-down"
	// a revision has made gateways fail; the finding has the `revert` command
	// Remedy: Run that command.
	GatewaysBroken Code = "gateways-broken"
	// local edits wait until [this gateway is healthy](../nginx.md#what-the-canary-finds) with them
	// Remedy: Start the gateway, correct the files, or write the other file of a key pair. `gatesync restore` discards the edits.
	EditsUntried Code = "edits-untried"
	// its mount has failed, and the gateway is switched to the [standby copy](../shared-mounts.md) if that lasts
	// Remedy: Repair the file server, or wait for [the switch](../shared-mounts.md#when-the-file-server-fails).
	StandbyWaiting Code = "standby-waiting"
	// the gateway reads the standby copy, because the mount has failed
	// Remedy: Repair the file server, and then [go back](../shared-mounts.md#when-the-server-returns).
	StandbyActive Code = "standby-active"
	// the mount answers again; `gatesync move --back` returns to it
	// Remedy: [Run that command](../shared-mounts.md#when-the-server-returns) on each node.
	StandbyMountBack Code = "standby-mount-back"
	// the standby copy is being filled, cannot be updated, or cannot be switched to
	// Remedy: Wait while it is filled. Otherwise end the cause that the finding names, such as a full disk. The node retries.
	StandbyNotCurrent Code = "standby-not-current"
	// a WSO2 tree has a standby copy, and [nothing restarts its gateway](../shared-mounts.md#gateways-restart-in-turn) for a switch
	// Remedy: Repeat [the set-up](../shared-mounts.md#set-up-a-mount-with-standby-copies) with `--unit` and the name of the gateway's
	// service.
	StandbyNoRestart Code = "standby-no-restart"
	// the gateway reads a file server without a standby copy, although another node has one
	// Remedy: [Set one up](../shared-mounts.md#set-up-a-mount-with-standby-copies) on this machine too.
	StandbyMissing Code = "standby-missing"
	// the gateway has standby copies, and [no load balancer asks](../shared-mounts.md#gateways-restart-in-turn) `/serving`
	// Remedy: [Let the load balancer check it](../balancers.md).
	ReadyzUnasked Code = "readyz-unasked"
	// the gateway is being restarted for a switch, or waits while another one is
	// Remedy: Wait.
	RestartInTurn Code = "restart-in-turn"
	// the gateway [would not come back as good](../shared-mounts.md#obstacles) from a restart, or gatesync cannot control its unit
	// Remedy: [Remove the obstacle](../shared-mounts.md#obstacles). If the daemon may not control the unit, run
	// `sudo gatesync up --service`.
	RestartAtRisk Code = "restart-at-risk"
	// a gateway has not come back from its restart, or this one [cannot get its turn](../shared-mounts.md#when-the-restarts-stop)
	// Remedy: [End the cause](../shared-mounts.md#when-the-restarts-stop) that the finding names.
	RestartStopped Code = "restart-stopped"
)

// Codes of findings about certificates.
const (
	// this node's clock is earlier than the start of its certificate
	// Remedy: [Correct the clock](../troubleshooting.md#the-clock-is-wrong).
	CertificateNotYetValid Code = "certificate-not-yet-valid"
	// this node's certificate has expired
	// Remedy: [Check the clock, and restart the daemon](../troubleshooting.md#the-clock-is-wrong).
	CertificateExpired Code = "certificate-expired"
	// this node's certificate should have been renewed by now
	// Remedy: Let the daemon run and reach a member. With [your own PKI](../security.md#use-your-own-pki), install a new certificate.
	CertificateExpiring Code = "certificate-expiring"
	// the CA expires within 180 days
	// Remedy: [Replace the CA](../security.md#replace-the-ca).
	CAExpiring Code = "ca-expiring"
	// the CA rotation waits for offline members
	// Remedy: Start them, or [finish the rotation](../security.md#replace-the-ca) without them.
	CARotationWaits Code = "ca-rotation-waits"
)

// table has the traits of each code.
var table = map[Code]Traits{
	SettingsRefused:        {Scope: Local},
	Removed:                {Scope: Local, Label: "removed", Alert: "GatesyncNotReady"},
	RecoveryClaimed:        {Scope: Shared},
	DataDisk:               {Scope: Local, Label: "disk problem", Alert: "GatesyncDataDisk"},
	Stuck:                  {Scope: Local, Label: "stuck"},
	LowMemory:              {Scope: Shared},
	ReadingLog:             {Scope: Local},
	NotReady:               {Scope: Local, Label: "not ready", Alert: "GatesyncNotReady"},
	NoTraffic:              {Scope: OfCluster},
	ReadyDespiteHold:       {Scope: Local, Label: "serves, lacks files"},
	ContentLost:            {Scope: Shared, Alert: "GatesyncContentLost"},
	ContentDamaged:         {Scope: Local},
	HistoryDropped:         {Scope: Local},
	ShareUnusable:          {Scope: Local},
	Diverged:               {Scope: Local, Label: "diverged"},
	RestoreUnfinished:      {Scope: Shared},
	LostFiles:              {Scope: Shared, Rank: Lingers},
	NotifyFailing:          {Scope: Local, Alert: "GatesyncNotifyFailing"},
	NoQuorum:               {Scope: OfCluster, Alert: "GatesyncNoQuorum"},
	NoLeader:               {Scope: OfCluster, Topic: NoQuorum, Alert: "GatesyncNoQuorum"},
	LeaderUnreachable:      {Scope: OfCluster, Label: "hears no leader", Topic: NoQuorum, Alert: "GatesyncNoQuorum"},
	VotersUnreachable:      {Scope: OfCluster, Topic: NoQuorum},
	NoSpareVoter:           {Scope: OfCluster},
	SingleNode:             {Scope: OfCluster},
	TwoVoters:              {Scope: OfCluster},
	EvenVoters:             {Scope: OfCluster},
	SingleFailure:          {Scope: OfCluster},
	OldFormat:              {Scope: OfCluster},
	TwoClusters:            {Scope: OfCluster},
	TargetFailed:           {Scope: OfCluster, Alert: "GatesyncTargetStale"},
	MemberDown:             {Scope: OfMember, Alert: "GatesyncMembersDown"},
	MemberReplaced:         {Scope: OfMember, Topic: MemberDown, Alert: "GatesyncMembersDown"},
	MemberOneWay:           {Scope: OfMember, Topic: MemberDown},
	MemberNoLeader:         {Scope: OfMember, Label: "hears no leader"},
	MemberNotReady:         {Scope: Summary, Label: "not ready"},
	MemberReadyDespiteHold: {Scope: Summary, Label: "serves, lacks files"},
	MemberStuck:            {Scope: Summary, Label: "stuck"},
	MemberTree:             {Scope: Summary, Label: "needs attention"},
	MemberHeld:             {Scope: Summary, Label: "waits for a decision"},
	MemberConflicts:        {Scope: Summary, Rank: Lingers},
	MemberShare:            {Scope: OfMember},
	MemberDiverged:         {Scope: Summary, Label: "diverged"},
	ContentUnavailable:     {Scope: OfMember, Label: "lacks content"},
	ContentFetching:        {Scope: OfMember},
	SlowLink:               {Scope: OfMember},
	ClockSkew:              {Scope: OfMember},
	TreeUnusable:           {Scope: Local, Label: "cannot be used", Alert: "GatesyncRootLost"},
	TreeDiskFull:           {Scope: Local, Label: "disk problem"},
	TreeBehind:             {Scope: Local, Alert: "GatesyncBehind"},
	TreeOnHold:             {Scope: Local, Label: "pinned"},
	TreeDeploying:          {Scope: Local, Label: "deploying"},
	TreeNotice:             {Scope: Local},
	PathsHeld:              {Scope: Local, Label: "waits for a decision", Alert: "GatesyncHeld"},
	PathsFailing:           {Scope: Local, Label: "cannot replicate", Alert: "GatesyncCannotWrite"},
	PathsBusy:              {Scope: Local},
	PathsUnreadable:        {Scope: Shared, Label: "cannot replicate"},
	PathsOpen:              {Scope: Local},
	TenantPlaceholder:      {Scope: OfCluster},
	ImportUnfinished:       {Scope: OfCluster},
	PathsUnsupported:       {Scope: Local},
	PathsRejected:          {Scope: Local, Label: "files rejected", Alert: "GatesyncRejected"},
	Conflicts:              {Scope: Local, Rank: Lingers, Alert: "GatesyncConflicts"},
	SavedCopies:            {Scope: Local},
	EditsUncommitted:       {Scope: Local},
	EditsReadOnly:          {Scope: Local, Label: "edited locally"},
	EditsRefused:           {Scope: Local, Label: "check failed", Alert: "GatesyncCheckRefused"},
	RevisionRefused:        {Scope: Local, Label: "check failed", Alert: "GatesyncCheckRefused"},
	CheckReadsTree:         {Scope: Local},
	ApplyWaits:             {Scope: Local, Label: "not loaded", Alert: "GatesyncHeld"},
	EditWaits:              {Scope: Local},
	EditAwaitsRollout:      {Scope: Shared},
	EditAwaitsGateway:      {Scope: OfCluster},
	ArtifactRefused:        {Scope: Local, Label: "files refused"},
	ArtifactStuck:          {Scope: Local},
	ArtifactNeedsRestart:   {Scope: Local},
	ArtifactLost:           {Scope: Local},
	StoreCached:            {Scope: Shared},
	SaveFailed:             {Scope: Shared},
	SavesOnSeveral:         {Scope: Local},
	RemovalStillNamed:      {Scope: Local, Label: "removal held"},
	ApplyFailed:            {Scope: Local, Label: "apply failed", Alert: "GatesyncHookFailed"},
	HealthFailed:           {Scope: Local, Label: "unhealthy", Alert: "GatesyncHookFailed"},
	AccountLacking:         {Scope: Local},
	HooksMissing:           {Scope: Local},
	IgnoreRulesDiffer:      {Scope: OfCluster},
	RolloutRunning:         {Scope: OfCluster, Rank: Progress},
	RolloutPaused:          {Scope: OfCluster, Alert: "GatesyncRolloutPaused"},
	RolloutReverting:       {Scope: OfCluster},
	ChangeTakenBack:        {Scope: OfCluster, Alert: "GatesyncTakenBack"},
	SitesDown:              {Scope: Local},
	GatewaysBroken:         {Scope: OfCluster, Alert: "GatesyncHookFailed"},
	EditsUntried:           {Scope: Local, Label: "edits wait", Alert: "GatesyncCheckRefused"},
	StandbyWaiting:         {Scope: Shared, Topic: StandbyActive},
	StandbyActive:          {Scope: Shared, Label: "on standby copy", Alert: "GatesyncStandbyActive"},
	StandbyMountBack:       {Scope: Shared, Label: "on standby copy", Topic: StandbyActive, Alert: "GatesyncStandbyActive"},
	StandbyNotCurrent:      {Scope: Local, Topic: StandbyActive, Alert: "GatesyncStandbyUnusable"},
	StandbyNoRestart:       {Scope: Local},
	StandbyMissing:         {Scope: Shared},
	CheckMalformed:         {Scope: Shared, Rank: Lingers},
	StrayRequests:          {Scope: Shared, Rank: Lingers},
	ReadyzChecked:          {Scope: Local},
	ReadyzUnasked:          {Scope: Local, Rank: Lingers},
	RestartInTurn:          {Scope: Local},
	RestartAtRisk:          {Scope: Local},
	RestartStopped:         {Scope: Local},
	CertificateNotYetValid: {Scope: Local},
	CertificateExpired:     {Scope: Local, Alert: "GatesyncCertificateEnds"},
	CertificateExpiring:    {Scope: Local, Alert: "GatesyncCertificateEnds"},
	CAExpiring:             {Scope: OfCluster, Alert: "GatesyncCAEnds"},
	CARotationWaits:        {Scope: OfCluster},
}
