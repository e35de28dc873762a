package diagnosis

// Codes of findings about this node.
const (
	SettingsRefused  Code = "settings-refused"
	Removed          Code = "removed"
	RecoveryClaimed  Code = "recovery-claimed"
	DataDisk         Code = "data-disk"
	Stuck            Code = "stuck"
	LowMemory        Code = "low-memory"
	ReadingLog       Code = "reading-log"
	NotReady         Code = "not-ready"
	ReadyDespiteHold Code = "ready-despite-hold"
	ContentLost      Code = "content-lost"
	ContentDamaged   Code = "content-damaged"
	HistoryDropped   Code = "history-dropped"
	ShareUnusable    Code = "share-unusable"
)

// Codes of findings about the cluster.
const (
	NoQuorum          Code = "no-quorum"
	NoLeader          Code = "no-leader"
	LeaderUnreachable Code = "leader-unreachable"
	VotersUnreachable Code = "voters-unreachable"
	NoSpareVoter      Code = "no-spare-voter"
	SingleNode        Code = "single-node"
	TwoVoters         Code = "two-voters"
	EvenVoters        Code = "even-voters"
	SingleFailure     Code = "single-failure"
	OldFormat         Code = "old-format"
	TwoClusters       Code = "two-clusters"
	TargetFailed      Code = "target-failed"
)

// Codes of findings about another member.
const (
	MemberDown             Code = "member-down"
	MemberReplaced         Code = "member-replaced"
	MemberOneWay           Code = "member-one-way"
	MemberNoLeader         Code = "member-no-leader"
	MemberNotReady         Code = "member-not-ready"
	MemberReadyDespiteHold Code = "member-ready-despite-hold"
	MemberStuck            Code = "member-stuck"
	MemberTree             Code = "member-tree"
	MemberHeld             Code = "member-held"
	MemberConflicts        Code = "member-conflicts"
	MemberShare            Code = "member-share"
	ContentUnavailable     Code = "content-unavailable"
	ContentFetching        Code = "content-fetching"
	ClockSkew              Code = "clock-skew"
)

// Codes of findings about a tree of this node.
const (
	TreeUnusable      Code = "tree-unusable"
	TreeDiskFull      Code = "tree-disk-full"
	TreeBehind        Code = "tree-behind"
	TreeOnHold        Code = "tree-on-hold"
	TreeDeploying     Code = "tree-deploying"
	TreeNotice        Code = "tree-notice"
	PathsHeld         Code = "paths-held"
	PathsFailing      Code = "paths-failing"
	PathsBusy         Code = "paths-busy"
	PathsUnsupported  Code = "paths-unsupported"
	PathsRejected     Code = "paths-rejected"
	Conflicts         Code = "conflicts"
	EditsUncommitted  Code = "edits-uncommitted"
	EditsReadOnly     Code = "edits-read-only"
	EditsRefused      Code = "edits-refused"
	RevisionRefused   Code = "revision-refused"
	CheckReadsTree    Code = "check-reads-tree"
	ApplyWaits        Code = "apply-waits"
	ApplyFailed       Code = "apply-failed"
	HealthFailed      Code = "health-failed"
	AccountLacking    Code = "account-lacking"
	GroupLocal        Code = "group-local"
	HooksMissing      Code = "hooks-missing"
	IgnoreRulesDiffer Code = "ignore-rules-differ"
	RolloutRunning    Code = "rollout-running"
	RolloutPaused     Code = "rollout-paused"
	RolloutReverting  Code = "rollout-reverting"
	RolloutDisabled   Code = "rollout-disabled"
	ChangeTakenBack   Code = "change-taken-back"
	GatewaysBroken    Code = "gateways-broken"
	EditsUntried      Code = "edits-untried"
	StandbyWaiting    Code = "standby-waiting"
	StandbyActive     Code = "standby-active"
	StandbyMountBack  Code = "standby-mount-back"
	StandbyNotCurrent Code = "standby-not-current"
	StandbyNoRestart  Code = "standby-no-restart"
)

// Codes of findings about certificates.
const (
	CertificateNotYetValid Code = "certificate-not-yet-valid"
	CertificateExpired     Code = "certificate-expired"
	CertificateExpiring    Code = "certificate-expiring"
	CAExpiring             Code = "ca-expiring"
	NotifyFailing          Code = "notify-failing"
	CARotationWaits        Code = "ca-rotation-waits"
)

// SameTopic reports whether two codes answer the same question. Two looks at a node, a moment
// apart, can answer it differently, and only one answer should be printed.
func SameTopic(a, b Code) bool { return topic(a) == topic(b) }

func topic(c Code) Code {
	switch c {
	case NoLeader, LeaderUnreachable, VotersUnreachable:
		return NoQuorum
	case MemberReplaced, MemberOneWay:
		return MemberDown
	case StandbyWaiting, StandbyMountBack, StandbyNotCurrent:
		return StandbyActive
	}
	return c
}
