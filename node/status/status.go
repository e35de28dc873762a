package status

import (
	"time"

	"github.com/gatesync/gatesync/internal/base/work"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/internal/rollout/planner"
	"github.com/gatesync/gatesync/internal/rollout/release"
	"github.com/gatesync/gatesync/internal/trees/content"
)

// Status is what `status --json` prints. Other programs read it, so fields are only ever
// added.
type Status struct {
	Node    NodeStatus `json:"node"`
	Cluster string     `json:"cluster"`
	// Incarnation is raised by each recover and restore-cluster.
	Incarnation uint64 `json:"incarnation"`
	// DoubtedLife is set while another node claims that the cluster was recovered without
	// this node. It says why this node does not believe that.
	DoubtedLife string `json:"doubted_life,omitempty"`
	Leader      string `json:"leader"` // id; empty if no leader is known
	Quorum      bool   `json:"quorum"`
	Revision    uint64 `json:"revision"` // committed, as known here
	CaughtUp    bool   `json:"caught_up"`
	// OtherClusters has the nodes of other clusters with the same id that this node has met recently.
	OtherClusters []Outsider `json:"other_clusters,omitempty"`
	// ForeignClusters has the ids of other clusters that answer at this node's seeds, by address.
	ForeignClusters map[string]string `json:"foreign_clusters,omitempty"`
	// SettingsRefused says why the last reload has left the former settings in force.
	SettingsRefused string `json:"settings_refused,omitempty"`
	// RejoinRefusal says why a removed node could not join again with its token or secret.
	RejoinRefusal string `json:"rejoin_refusal,omitempty"`
	// Ready reports whether the gateway should get traffic, as /readyz does. Unready has
	// the reasons why it should not.
	Ready   bool     `json:"ready"`
	Unready []string `json:"unready,omitempty"`
	// Absent has the reasons for which /serving answers 503 beyond those: the gateway is stopped, is starting or does not answer.
	Absent []string `json:"absent,omitempty"`
	// ReadyDespite has the holds despite which the node is ready, because no gateway that lacks
	// less is known to be ready.
	ReadyDespite []string `json:"ready_despite,omitempty"`
	// Balancers are those that check this node. CheckFaults has their recent checks that were malformed.
	Balancers   []Balancer   `json:"balancers,omitempty"`
	CheckFaults []CheckFault `json:"check_faults,omitempty"`
	// StrayClients has the addresses whose requests kept reaching the gateway in its last turn, although it should have been out.
	StrayClients []string `json:"stray_clients,omitempty"`
	// Restart is set if the node restarts its gateway for a switch.
	Restart *RestartStatus `json:"restart,omitempty"`
	// Diverged is set while this node's state is not the cluster's.
	Diverged *Divergence `json:"diverged,omitempty"`
	// LostLogTrouble says why the node cannot bring back all that only a log had which it has given up.
	LostLogTrouble string `json:"lost_log_trouble,omitempty"`
	// LostFiles is the directory with the files of such a log that have not come back, for the trees that the node lacks.
	LostFiles string `json:"lost_files,omitempty"`
	// Stuck names the background tasks of the daemon that are stuck.
	Stuck    []string        `json:"stuck,omitempty"`
	Members  []MemberStatus  `json:"members"`
	Trees    []TreeStatus    `json:"trees"`
	Blobs    BlobStatus      `json:"blobs"`
	Data     DataStatus      `json:"data"`
	Carriers []CarrierStatus `json:"carriers"`
	// MemoryTrouble says that the daemon may use too little memory for its files.
	MemoryTrouble string `json:"memory_trouble,omitempty"`
	// NotifyFailure says why the last notification of this node was not delivered.
	NotifyFailure string `json:"notify_failure,omitempty"`
	HTTP          string `json:"http,omitempty"`
	// Tolerance is how many more voters may fail before nothing can be committed. It is
	// negative if nothing can be committed now.
	Voters      int          `json:"voters"`
	VotersAlive int          `json:"voters_alive"`
	Tolerance   int          `json:"tolerance"`
	Format      FormatStatus `json:"format"`
	CA          CAStatus     `json:"ca"`
	// An observer gets the log from the node Upstream. Path has all nodes from a member of
	// Raft down to it. Feeds is how many observers get the log from this node.
	Upstream string   `json:"upstream,omitempty"`
	Path     []string `json:"path,omitempty"`
	Feeds    int      `json:"feeds,omitempty"`
	// Targets are hosts outside the cluster that it keeps current.
	Targets []TargetStatus `json:"targets"`
	// Rollouts are changes that not all nodes have yet.
	Rollouts []RolloutStatus `json:"rollouts,omitempty"`
	// Handovers are releases for which gateways leave the balancer in turn.
	Handovers []HandoverStatus `json:"handovers,omitempty"`
	// LeaderSilence is set without a quorum. It is the time since this node last heard a leader, or since it started.
	LeaderSilence *float64 `json:"leader_silence_seconds,omitempty"`
	// Findings is what needs attention, the most urgent first. The program that prints the
	// status fills it in.
	Findings []Finding `json:"findings"`
	// LastHour is only there where it was asked for.
	LastHour *LastHour `json:"last_hour,omitempty"`
}

// NodeStatus is the node that answers.
type NodeStatus struct {
	ID                 string    `json:"id"`
	Name               string    `json:"name"`
	Role               string    `json:"role"` // voter, witness, nonvoter, follower, removed
	Raft               string    `json:"raft"` // leader, follower, candidate, shutdown
	Address            string    `json:"address"`
	Version            string    `json:"version"`
	Started            time.Time `json:"started"`
	CertificateBegins  time.Time `json:"certificate_begins"`
	CertificateExpires time.Time `json:"certificate_expires"`
	CertificateDays    int       `json:"certificate_days_left"`
	CertificateSoon    bool      `json:"certificate_ends_soon"` // it should have been renewed by now
}

// FormatStatus describes the format of the log.
type FormatStatus struct {
	Active uint32 `json:"active"` // the format that the cluster uses
	Newest uint32 `json:"newest"` // the newest format that this node understands
	// Waits names the members whose versions do not understand Newest yet.
	Waits []string `json:"waits,omitempty"`
}

// CAStatus describes the CA that signs the nodes' certificates.
type CAStatus struct {
	Fingerprint string    `json:"fingerprint"` // SHA-256; with your own PKI, of the CA that issued this node's certificate
	Expires     time.Time `json:"expires"`
	Own         bool      `json:"own_pki"`
	Replacing   *CAChange `json:"replacing,omitempty"`
}

// CAChange says how far the replacement of the CA is.
type CAChange struct {
	From  string   `json:"from"` // fingerprints
	To    string   `json:"to"`
	Step  string   `json:"step"`            // trust: members learn the new CA; renew: they get certificates from it
	Waits []string `json:"waits,omitempty"` // members that are alive and not ready
	Dead  []string `json:"dead,omitempty"`  // members that are down and not ready
}

// MemberStatus is one member as this node sees it.
type MemberStatus struct {
	ID         string     `json:"id"`
	Name       string     `json:"name"`
	Role       string     `json:"role"`
	Address    string     `json:"address"`
	Alive      bool       `json:"alive"`
	Applied    uint64     `json:"applied"` // by all its trees, as it last reported
	Version    string     `json:"version,omitempty"`
	Format     uint32     `json:"format,omitempty"` // newest format of the log that it understands
	LastSeen   *time.Time `json:"last_seen,omitempty"`
	Error      string     `json:"error,omitempty"`      // why it cannot be reached
	Proxy      string     `json:"proxy,omitempty"`      // HTTP proxy through which the daemon reaches it
	Votes      bool       `json:"votes"`                // a voter or a witness
	Zone       string     `json:"zone,omitempty"`       // as it last reported
	TimedOut   bool       `json:"timed_out,omitempty"`  // with Error: no answer came, whereas a stopped daemon refuses at once
	Unwritable bool       `json:"unwritable,omitempty"` // its data disk is full or failing
	// OtherCA is set if it answers for this cluster with another CA than this node has.
	OtherCA bool `json:"other_ca,omitempty"`
	// Witness is set if it has no tree, whether it votes or not.
	Witness bool `json:"witness,omitempty"`
	// Standby is set for an observer that takes part in Raft as soon as a seat is free.
	Standby bool `json:"standby,omitempty"`
	// Held and Conflicts count the paths, in all its trees, that wait for a decision on
	// that node.
	Held      uint64 `json:"held,omitempty"`
	Conflicts uint64 `json:"conflicts,omitempty"`
	// RoutineCopies is the part of Conflicts that needs no decision, as in TreeStatus.
	RoutineCopies uint64 `json:"routine_copies,omitempty"`
	// Trees says which of its trees keep their files although the cluster has newer ones, and
	// which hooks have failed there.
	Trees  []string `json:"trees,omitempty"`
	Stuck  []string `json:"stuck,omitempty"`  // what keeps it from going on, such as loops that are stuck
	Leader string   `json:"leader,omitempty"` // id of the leader that it follows, as it last reported
	// TreeHeadline is the first line of Trees without its reason and its advice.
	TreeHeadline string `json:"tree_headline,omitempty"`
	// Findings has those of its own findings that it has sent. They may be ten seconds old.
	Findings []Finding `json:"findings,omitempty"`
	// FailedTrees names the trees whose apply or health has failed there. StoppedTrees names those of them whose gateway does not run.
	FailedTrees  []string `json:"failed_trees,omitempty"`
	StoppedTrees []string `json:"stopped_trees,omitempty"`
	// LostTrees names the trees whose directories cannot be used there.
	LostTrees []string `json:"lost_trees,omitempty"`
	// RefusedFiles names files that its gateway has refused to deploy. Trees has the reasons.
	RefusedFiles []string `json:"refused_files,omitempty"`
	// Artifacts has the files of its gateway that need a person. Trees has a line for each, too.
	Artifacts []TreeArtifact `json:"artifacts,omitempty"`
	// Unsent has the hand edits that wait on it for its gateway, or that are held because of it.
	Unsent []artifact.Unsent `json:"unsent,omitempty"`
	// Unready is the first reason why its /readyz answers 503. Older versions do not report it.
	Unready string `json:"unready,omitempty"`
	// OutOfBalancer is set if a balancer asks its /serving and sends it no requests, for another reason than a release or a start.
	OutOfBalancer bool `json:"out_of_balancer,omitempty"`
	// CannotStandIn is set if clients would be worse off with its gateway than with that of this node.
	CannotStandIn bool `json:"cannot_stand_in,omitempty"`
	// Gateway says how its gateway stands: serves, starting, switching, drained, stopped or fails. It is empty if no hook tells.
	Gateway string `json:"gateway,omitempty"`
	// ReadyLacking counts the entries that it lacks because of holds, if it is ready despite them.
	ReadyLacking uint64 `json:"ready_lacking,omitempty"`
	// Loading is set while its hooks have no result for the files on its disk.
	Loading bool `json:"loading,omitempty"`
	// ResyncOnly is set for a silent member without a vote that runs `resync` instead of a daemon.
	ResyncOnly bool `json:"resync_only,omitempty"`
	// Resyncing is set for such a member while it counts as alive: in a run, and for some seconds after it.
	Resyncing bool `json:"resyncing,omitempty"`
	// AnsweredBy is the id of another node that answers at the address of this silent member.
	AnsweredBy string `json:"answered_by,omitempty"`
	// Diverged is set while its state is not the cluster's, as it last reported.
	Diverged *Divergence `json:"diverged,omitempty"`
	// OneWay says why this node has not reached the member lately, although the member reaches
	// this node.
	OneWay string `json:"one_way,omitempty"`
	// ClockAhead is how far its clock is ahead of this node's, give or take two seconds. It is
	// missing while that is not known.
	ClockAhead *float64 `json:"clock_ahead_seconds,omitempty"`
	// LinkRate and LinkRoundTrip are set if they make the link between this node and the member slow.
	// The rate is known for a minute after a transfer has filled the link.
	LinkRate      int64   `json:"link_bytes_per_second,omitempty"`
	LinkRoundTrip float64 `json:"link_round_trip_seconds,omitempty"`
	// Upstream is the id of the node from which an observer gets the log.
	Upstream string `json:"upstream,omitempty"`
	// Work is long work on that node: how far it is, how fast, and how long it will take.
	Work []work.Status `json:"work,omitempty"`
	// Chosen is the role that an operator gave it (promote, demote): voter or nonvoter.
	// If it is empty, the cluster decides.
	Chosen string `json:"chosen,omitempty"`
	// Content is the revision up to which it has all content of all trees and of the
	// history. Missing counts the blobs that it lacks.
	Content   uint64     `json:"content"`
	Missing   uint64     `json:"missing,omitempty"`
	Nowhere   []string   `json:"nowhere,omitempty"`    // the first files whose content it lacks, and no node that answers has
	DeadSince *time.Time `json:"dead_since,omitempty"` // as far as the answering node knows
}

// TreeStatus is one tree on this node.
type TreeStatus struct {
	Name   string `json:"name"`
	Path   string `json:"path"`
	Preset string `json:"preset"`
	// Ignore has the patterns of the settings beside those of the preset.
	Ignore []string `json:"ignore,omitempty"`
	// RulesDiffer names the members whose preset or patterns are not those of most nodes.
	RulesDiffer []RulesStatus `json:"rules_differ,omitempty"`
	Storage     string        `json:"storage"` // local, direct (other nodes have the same directory), or unknown (not found out yet)
	// Mount is the id of a directory that other nodes have, too. Only the node with the
	// name Steward writes there, since StewardEpoch.
	Mount        string `json:"mount,omitempty"`
	Steward      string `json:"steward,omitempty"`
	StewardEpoch uint64 `json:"steward_epoch,omitempty"`
	// StorageWhy says why Storage is unknown.
	StorageWhy string `json:"storage_why,omitempty"`
	Applied    uint64 `json:"applied"`
	RootDigest string `json:"root_digest"` // of the entries on which disk and log agree
	Entries    int    `json:"entries"`     // files, directories and symlinks
	Files      int    `json:"files"`
	Bytes      int64  `json:"bytes"`
	Held       int    `json:"held"`
	Conflicts  int    `json:"conflicts"`
	Rejected   int    `json:"rejected"`
	Refused    int    `json:"refused"` // the Rejected paths, and the other files that the gateway's log refuses
	Busy       int    `json:"busy"`
	Failing    int    `json:"failing"` // committed changes that cannot be written here; 100 means 100 or more
	// Unreadable is the part of Busy that the daemon cannot read.
	Unreadable int `json:"unreadable,omitempty"`
	// Unstored is the part of Unreadable for whose content the disk of the data directory has no room.
	Unstored int `json:"unstored,omitempty"`
	// Conflicts counts all saved copies. RoutineCopies counts those that are no lost edits, such as the copies of a join or a restore.
	RoutineCopies int    `json:"routine_copies,omitempty"`
	Pending       int    `json:"pending"` // paths on which work is under way
	Unsent        int    `json:"unsent"`  // local edits that could not be committed so far
	UnsentWhy     string `json:"unsent_why,omitempty"`
	// ImportHeldOn names another member that holds the first import of the tree.
	ImportHeldOn string `json:"import_held_on,omitempty"`
	// ImportStalledOn names the node that has committed a part of the first import, and is not sending the rest.
	ImportStalledOn string `json:"import_stalled_on,omitempty"`
	// Troubles has the first paths on which work cannot go on.
	Troubles []TroubleStatus `json:"troubles,omitempty"`
	// KeptOpen has the busy files that a program has had open for writing for a long time.
	KeptOpen     []TroubleStatus `json:"kept_open,omitempty"`
	Placeholders []Placeholder   `json:"placeholders,omitempty"`
	// Retiring has the earlier versions of applications that the gateway here still runs for their sessions.
	Retiring []string `json:"retiring,omitempty"`
	// Unfit counts the held paths that cannot be replicated, and UnfitPaths has the first of them.
	Unfit      int             `json:"unfit"`
	UnfitPaths []TroubleStatus `json:"unfit_paths,omitempty"`
	// Write and Edits are the values of the settings. In a read-only tree, Edited counts
	// the edited files, EditedPaths has the first of them, and Repaired counts the edits
	// that were undone since the start.
	Write       string          `json:"write"`           // any, never
	Edits       string          `json:"edits,omitempty"` // repair, report
	Edited      int             `json:"edited"`
	EditedPaths []TroubleStatus `json:"edited_paths,omitempty"`
	Repaired    uint64          `json:"repaired,omitempty"`
	Watched     int             `json:"watched"` // directories whose events the kernel reports
	// Overflows counts how often the kernel lost file events since the start. A scan then
	// found the changes.
	Overflows  uint64  `json:"overflows"`
	LagSeconds float64 `json:"lag_seconds"`
	Root       string  `json:"root,omitempty"` // why the root cannot be used
	// RootReadOnly is set if the root cannot be used because it is read-only for the daemon.
	RootReadOnly bool `json:"root_read_only,omitempty"`
	// Free is the free space on the disk of the tree, once it is known.
	Free *int64 `json:"free_bytes,omitempty"`
	// DiskSize is the size of that disk, on which its reserve depends.
	DiskSize int64 `json:"disk_bytes,omitempty"`
	// Release has the results of the hooks, and the reason why the tree does not take the newest revision.
	Release *release.Status `json:"release,omitempty"`
	// RolloutNeeds is always empty, because each cluster that takes changes has rollouts.
	RolloutNeeds []string `json:"rollout_needs,omitempty"`
	// Breakage is set while gateways of the cluster fail because of a change that is in force.
	Breakage *Breakage `json:"breakage,omitempty"`
	// TakenBack is set for a day after a change was taken back, if the tree has rollout.author_first, or it was an edit
	// for a gateway that polls.
	TakenBack *TakenBack `json:"taken_back,omitempty"`
	// Waits says why changes are not proposed, placed or loaded now.
	Waits planner.Waits `json:"waits,omitempty"`
	// GatewayRefuses counts the paths that are held because the gateway here has refused an edit.
	GatewayRefuses int `json:"gateway_refuses,omitempty"`
	// CheckRefuses has the first local edits that the check refuses. They stay on this node.
	CheckRefuses []TroubleStatus `json:"check_refuses,omitempty"`
	// Notices are facts that make changes slower to find, such as inotify limits and
	// missing leases. They never make a result wrong.
	Notices []string `json:"notices,omitempty"`
	// Directory is where the files are now. It differs from Path if that is a link, or after a move.
	Directory string `json:"directory,omitempty"`
	// Standby is set if the tree has a standby copy.
	Standby *StandbyStatus `json:"standby,omitempty"`
	// Operation names what the tree's supervisor is doing, such as move, failover or deploy.
	Operation string `json:"operation,omitempty"`
	// LacksHooksFor is the kind of gateway that the cluster has recorded, if the tree has no hooks on this node.
	LacksHooksFor string `json:"lacks_hooks_for,omitempty"`
	// AccountsLacking names the owners and groups that this node cannot give to files, each with a path.
	AccountsLacking []string `json:"accounts_lacking,omitempty"`
	// SwitchRisk says what harm a move or a failover would do to the running gateway.
	SwitchRisk string `json:"switch_risk,omitempty"`
	// StandbyOnlyOn names a member that has a standby copy of the tree, if this node reads a file server without one.
	StandbyOnlyOn string `json:"standby_only_on,omitempty"`
	// HoldSharedWith names the members that make a hold ineffective, because they have the same directory.
	HoldSharedWith string `json:"hold_shared_with,omitempty"`
}

// RulesStatus says how the rules of a tree differ on a member.
type RulesStatus struct {
	Member string `json:"member"`
	How    string `json:"how"`
}

// Placeholder is a file that the gateway's product has written in place of the real one.
type Placeholder struct {
	Path   string `json:"path"`
	Remedy string `json:"remedy"` // a shell command for this node
}

// TroubleStatus is a path on which work is stuck.
type TroubleStatus struct {
	Path string `json:"path"`
	Why  string `json:"why"`
}

// DataStatus is the disk of the data directory.
type DataStatus struct {
	Path    string `json:"path"`
	Free    int64  `json:"free_bytes"`
	Reserve int64  `json:"reserve_bytes"` // kept free; below it the node takes no content
	Trouble string `json:"trouble,omitempty"`
	Silent  bool   `json:"silent"` // this node takes no part until the disk answers
}

// BlobStatus is the blob store.
type BlobStatus struct {
	Count     int   `json:"count"`
	Bytes     int64 `json:"bytes"`
	DiskBytes int64 `json:"disk_bytes"`
	// Corrupt counts the blobs that were found damaged since the daemon started. Mended
	// counts the damaged or missing ones that were fetched again.
	Corrupt uint64 `json:"corrupt"`
	Mended  uint64 `json:"mended"`
	// Dropped counts the old versions of files that this node no longer keeps, because
	// its disk was nearly full.
	Dropped      int   `json:"dropped,omitempty"`
	DroppedBytes int64 `json:"dropped_bytes,omitempty"`
	// Lost is content that is damaged here and that no other node has.
	Lost []content.LostBlob `json:"lost,omitempty"`
}

// DeltaStatus counts content that was sent as a difference from another version. The wire
// fields count the bytes of the differences.
type DeltaStatus struct {
	SentBytes     uint64 `json:"sent_bytes"`
	SentWire      uint64 `json:"sent_wire_bytes"`
	ReceivedBytes uint64 `json:"received_bytes"`
	ReceivedWire  uint64 `json:"received_wire_bytes"`
	Useless       uint64 `json:"useless"` // blobs that were then sent whole after all
}

// CarrierStatus counts what one carrier has moved since the daemon started.
type CarrierStatus struct {
	Name          string `json:"name"`
	SentBytes     uint64 `json:"sent_bytes"` // of content, before compression
	ReceivedBytes uint64 `json:"received_bytes"`
	// SentWire and ReceivedWire count the bytes on the network. Deltas is the part of all
	// four that was sent as differences.
	SentWire     uint64       `json:"sent_wire_bytes"`
	ReceivedWire uint64       `json:"received_wire_bytes"`
	Deltas       *DeltaStatus `json:"deltas,omitempty"`
	// Well reports whether the carrier works. The fields below are for the share alone.
	// Path is its directory, and Why says why it cannot be used, since Since. Members see
	// the same directory. HeldBytes is what this node has stored there. Doubts has the
	// members that could not read from it lately, with the reason.
	Well      bool              `json:"well"`
	Path      string            `json:"path,omitempty"`
	Why       string            `json:"why,omitempty"`
	Since     *time.Time        `json:"since,omitempty"`
	Members   []string          `json:"members,omitempty"`
	HeldBytes int64             `json:"held_bytes,omitempty"`
	Doubts    map[string]string `json:"doubts,omitempty"`
}

// TargetStatus is one host outside the cluster that the cluster keeps current, as the
// member that pushes to it last reported.
type TargetStatus struct {
	Name     string   `json:"name"`
	Address  string   `json:"address"`
	Trees    []string `json:"trees,omitempty"` // empty: all trees that both ends have
	Delete   string   `json:"delete"`
	Limit    int64    `json:"limit_bytes,omitempty"` // a second
	Pusher   string   `json:"pusher,omitempty"`      // the name of the member that pushes
	PusherID string   `json:"pusher_id,omitempty"`
	Epoch    uint64   `json:"epoch"` // of the pusher
	// State is waiting, pushing, current, partly, refused or unreachable; unknown
	// while the pusher does not answer.
	State    string     `json:"state"`
	Revision uint64     `json:"revision"` // that it has for certain; 0 if unknown
	Held     uint64     `json:"held,omitempty"`
	Error    string     `json:"error,omitempty"` // of the last attempt, if that failed
	Since    *time.Time `json:"since,omitempty"` // when State began
}
