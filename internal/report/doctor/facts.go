package doctor

import (
	"fmt"
	"slices"
	"syscall"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
)

// Facts are all that the checks know. Their JSON is part of `doctor --json`.
type Facts struct {
	Now     time.Time `json:"now"`
	User    User      `json:"user"`
	Data    Data      `json:"data"`
	Limits  Limits    `json:"limits"`
	Cluster Cluster   `json:"cluster"`
	Trees   []Tree    `json:"trees"`
	Share   *Tree     `json:"share,omitempty"` // the directory over which content is exchanged, examined like a tree's
	// Ports are the addresses on which the daemon would listen. They are tried only
	// when it does not run.
	Ports []Port `json:"ports,omitempty"`
	WSO2  *WSO2  `json:"wso2,omitempty"` // nil: no tree has that preset
}

// Port is an address on which this machine listens, or cannot.
type Port struct {
	Key     string `json:"key"` // of the settings: listen, http
	Address string `json:"address"`
	InUse   bool   `json:"in_use"`          // another program listens there
	Absent  bool   `json:"absent"`          // this machine has no such address
	Err     string `json:"error,omitempty"` // why the daemon could not listen there
}

// Perm holds permission bits.
type Perm uint32

// String returns them as chmod takes them.
func (p Perm) String() string { return fmt.Sprintf("%04o", uint32(p)) }

// MarshalText implements encoding.TextMarshaler, for JSON.
func (p Perm) MarshalText() ([]byte, error) { return []byte(p.String()), nil }

// User is the user that runs the doctor. It should be the daemon's.
type User struct {
	UID uint32 `json:"uid"`
	GID uint32 `json:"gid"`
}

// Data is the data directory.
type Data struct {
	Path       string   `json:"path"`
	Err        string   `json:"error,omitempty"` // why it could not be examined
	Mode       Perm     `json:"mode"`
	UID        uint32   `json:"uid"`
	KeyMode    Perm     `json:"key_mode,omitempty"` // of the private key; 0 when there is none
	Mount      Mount    `json:"mount"`
	Free       int64    `json:"free_bytes"`
	FreeFiles  uint64   `json:"free_files"` // inodes; when Files is 0, the filesystem does not count them
	Files      uint64   `json:"files"`
	Reserve    int64    `json:"reserve_bytes"`
	Damaged    []string `json:"damaged,omitempty"` // what is wrong with its parts
	DaemonPID  int      `json:"daemon_pid,omitempty"`
	DaemonHung bool     `json:"daemon_hung,omitempty"` // it holds the lock and does not answer
	// DaemonStopped is set if the daemon does not answer because a signal has stopped it.
	DaemonStopped bool   `json:"daemon_stopped,omitempty"`
	DaemonUID     uint32 `json:"daemon_uid"` // valid when DaemonPID is not 0
	Start         string `json:"start"`      // the command that starts the daemon
}

// Limits are the kernel's limits, for the daemon's process if it runs.
type Limits struct {
	Watches   int64  `json:"inotify_max_user_watches"` // 0: unknown
	Instances int64  `json:"inotify_max_user_instances"`
	Queued    int64  `json:"inotify_max_queued_events"`
	OpenFiles int64  `json:"open_files"`
	OpenHard  int64  `json:"open_files_hard"`
	Of        string `json:"of"` // whose open files: "daemon" or "shell"
}

// Cluster is what this node knows about the other members, and what they answered.
type Cluster struct {
	Err     string `json:"error,omitempty"` // why nothing is known
	Running bool   `json:"running"`         // this node's daemon answers
	Node    string `json:"node"`
	Name    string `json:"name"`
	Address string `json:"address,omitempty"` // that other nodes dial
	Leader  string `json:"leader,omitempty"`
	// ResyncOnly is set if no daemon has run on this node since its last resync.
	ResyncOnly bool `json:"resync_only,omitempty"`
	// LeaderOf names the leader that other members follow while this node hears of
	// none.
	LeaderOf   string     `json:"leader_elsewhere,omitempty"`
	Quorum     bool       `json:"quorum"`
	CertBegins time.Time  `json:"certificate_begins"`
	CertEnds   time.Time  `json:"certificate_ends"`
	CAEnds     time.Time  `json:"ca_ends"`
	OwnPKI     bool       `json:"own_pki"`
	Voter      bool       `json:"voter"`              // this node
	Observer   bool       `json:"observer,omitempty"` // this node; see Member.Observer
	Zone       string     `json:"zone,omitempty"`     // of this node
	Members    []Member   `json:"members"`            // without this node
	LogTrees   []SeenTree `json:"log_trees,omitempty"`
	Share      *SeenShare `json:"seen_share,omitempty"`
}

// SeenShare is the state of the share as the daemon reports it.
type SeenShare struct {
	Well    bool     `json:"well"`
	Why     string   `json:"why,omitempty"`
	Members []string `json:"members,omitempty"` // which see the same directory
}

// SeenTree is the state of one tree of this node, from the log or the daemon.
type SeenTree struct {
	Name    string `json:"name"`
	Storage string `json:"storage"`        // local or direct, as the daemon has found out; "" when unknown
	Root    string `json:"root,omitempty"` // why the root cannot be used
	Why     string `json:"why,omitempty"`  // why Storage is not known yet
	Steward string `json:"steward,omitempty"`
}

// Member is another member.
type Member struct {
	Name     string        `json:"name"`
	Address  string        `json:"address"`
	Voter    bool          `json:"voter"`
	Zone     string        `json:"zone,omitempty"`  // known only while the daemon runs
	Proxy    string        `json:"proxy,omitempty"` // HTTP proxy on the way there, from the environment of the doctor
	Err      string        `json:"error,omitempty"` // why it cannot be reached, with the remedy
	Heard    bool          `json:"heard"`           // the daemon has heard from it in the last seconds
	Disowns  bool          `json:"disowns"`         // it says that this node is no member
	Took     time.Duration `json:"took_ns"`         // until both sides had accepted each other
	Clock    time.Duration `json:"clock_ahead_ns"`  // its clock minus ours
	ClockErr time.Duration `json:"clock_error_ns"`  // possible error of Clock
	HasClock bool          `json:"clock_known"`
	CertEnds time.Time     `json:"certificate_ends"`
	Sights   []Sight       `json:"sights,omitempty"`
	TimedOut bool          `json:"timed_out,omitempty"` // with Err: no answer came
	// Successor names another member that answers at its address, as the daemon has found.
	Successor string `json:"successor,omitempty"`
	// BrieflySilent is set if the daemon has heard it too recently to advise its removal.
	BrieflySilent bool `json:"briefly_silent,omitempty"`
	// Observer is set if it was made an observer, which never gets a vote and needs no incoming connections.
	Observer bool `json:"observer,omitempty"`
	// DaemonProxy is the HTTP proxy on the daemon's way there.
	DaemonProxy string `json:"daemon_proxy,omitempty"`
	// ReachedByDaemon is set if the daemon connects to it on another way than the doctor.
	ReachedByDaemon bool `json:"reached_by_daemon,omitempty"`
	// ResyncOnly is set if it runs `resync` instead of a daemon.
	ResyncOnly bool `json:"resync_only,omitempty"`
}

// Sight says whether a member sees, through its own tree, a file that this node
// has just created in its tree. Then both have the same directory.
type Sight struct {
	Tree string `json:"tree"`
	Has  bool   `json:"has"`  // it has such a tree
	Sees bool   `json:"sees"` // the same directory
	Err  string `json:"error,omitempty"`
}

// Mount is a mounted filesystem.
type Mount struct {
	Point   string            `json:"point"`
	Type    string            `json:"type"` // ext4, nfs4, …
	Source  string            `json:"source"`
	Options map[string]string `json:"options"`
	Stats   *MountStats       `json:"stats,omitempty"` // of NFS
}

// MountStats are the counters of an NFS mount since it was mounted.
type MountStats struct {
	Age         time.Duration `json:"age_ns"`
	Calls       uint64        `json:"calls"`
	Resent      uint64        `json:"resent"`
	Timeouts    uint64        `json:"timeouts"` // major ones
	Connections uint64        `json:"connections"`
	Wait        time.Duration `json:"mean_wait_ns"` // of a call, mean
}

// Network reports whether other machines can change the filesystem or take it away.
func (m Mount) Network() bool {
	return slices.Contains([]string{
		"nfs", "nfs4", "cifs", "smb3", "smbfs", "ceph", "fuse.sshfs", "fuse.glusterfs", "fuse.ceph", "glusterfs",
		"lustre", "gfs2", "ocfs2", "9p", "afs", "fuse.s3fs", "virtiofs", "gpfs",
	}, m.Type)
}

// NFS reports whether the filesystem is NFS.
func (m Mount) NFS() bool { return m.Type == "nfs" || m.Type == "nfs4" }

// Tree is the directory of a tree.
type Tree struct {
	Name     string   `json:"name"`
	Path     string   `json:"path"`
	Storage  string   `json:"storage,omitempty"` // as the settings say
	Hung     string   `json:"hung,omitempty"`    // the operation that did not end in time
	Err      string   `json:"error,omitempty"`   // why it could not be examined
	Real     string   `json:"real,omitempty"`    // Path without symlinks
	Mode     Perm     `json:"mode"`
	UID      uint32   `json:"uid"`
	GID      uint32   `json:"gid"`
	Mount    Mount    `json:"mount"`
	Inner    []Mount  `json:"inner_mounts,omitempty"` // mounted below it
	Within   []string `json:"within,omitempty"`       // other trees, or the data directory, that overlap with it
	Free     int64    `json:"free_bytes"`
	Size     int64    `json:"size_bytes"` // of the filesystem; 0 when it is unknown
	Dirs     int      `json:"dirs"`
	DirsPart bool     `json:"dirs_partly"` // the count was stopped after some time
	Marker   Marker   `json:"marker"`
	ReadOnly bool     `json:"read_only,omitempty"` // the daemon says that it may not write there
	Beside   bool     `json:"staging_beside"`      // new files can be staged beside the root
	Trial    *Trial   `json:"trial,omitempty"`
	// Lacks names the directories that the gateway needs, that the preset ignores, and that are missing.
	Lacks []string `json:"lacks,omitempty"`
	// Unpacked names a directory that Tomcat has unpacked from a WAR, and that is replicated.
	Unpacked string `json:"unpacked,omitempty"`
	// Denied is set if Err is a lack of permission.
	Denied bool `json:"denied,omitempty"`
	// As is the daemon's user, if root has examined a tree on NFS as that user.
	As *User `json:"as,omitempty"`
	// DaemonDenied is what the daemon cannot replicate, and OwnerDenied is what the tree's owner, usually
	// the gateway, cannot change. They are tried on NFS only.
	DaemonDenied *Denial `json:"daemon_denied,omitempty"`
	OwnerDenied  *Denial `json:"owner_denied,omitempty"`
}

// Denial counts the paths of a tree that the file server refuses to a user.
type Denial struct {
	Count int    `json:"count"`
	First string `json:"first"`
}

// Marker is the result of comparing the root marker with what this node expects.
type Marker struct {
	There bool   `json:"there"`
	Ours  bool   `json:"ours"`
	Why   string `json:"why,omitempty"` // not ours, or not readable
}

// Step is one operation that was tried.
type Step struct {
	Op   string        `json:"op"`
	Err  string        `json:"error,omitempty"`
	Took time.Duration `json:"took_ns"`
	// Errno is the error of the system call, if there was one. TimedOut is set if the call did not return.
	Errno    syscall.Errno `json:"errno,omitempty"`
	TimedOut bool          `json:"timed_out,omitempty"`
}

// Trial is the result of trying out file operations under .gatesync in a tree.
type Trial struct {
	Steps    []Step        `json:"steps"`
	Owner    uint32        `json:"owner"` // of a file that was created
	Exchange bool          `json:"exchange"`
	Leases   bool          `json:"leases"`
	Locks    bool          `json:"locks"`
	Chown    bool          `json:"chown"`          // tried as root only
	Clock    time.Duration `json:"clock_ahead_ns"` // the filesystem's clock minus this machine's, from mtimes
	ClockErr time.Duration `json:"clock_error_ns"`
	HasClock bool          `json:"clock_known"`
	Left     string        `json:"left,omitempty"` // what could not be removed
}

// Failed returns the first of the steps that failed. It reports whether one did.
func (t Trial) Failed(ops ...string) (Step, bool) {
	return lists.Find(t.Steps, func(s Step) bool { return s.Err != "" && slices.Contains(ops, s.Op) })
}
