package machine

import (
	"sync"

	"google.golang.org/protobuf/proto"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// Machine is the state that all nodes share, as of one place in the log. It is
// safe for concurrent use. Calls of Apply run one after another, and reads see
// the state between two of them. Values that it returns never change afterwards.
type Machine struct {
	mu sync.Mutex
	state
	ahead uint32 // not 0: the log was raised to this format, which this version does not know, and the machine has stopped
}

// state is everything that a snapshot holds.
type state struct {
	format   uint32 // the active format, which decides what the machine does (format.go)
	revision manifest.Revision
	identity *pb.InitCluster // nil before the first command; holds the CA that signs certificates
	also     *pb.Authority   // a second trusted CA, see authority.go; mostly nil
	voters   []string        // sorted
	members  map[string]*pb.Member
	removed  map[string]bool // ids of members that were removed
	trees    map[string]*tree
	tokens   map[string]*token
	secrets  *pb.StoredSecrets // replaced as a whole; nil if the cluster has never had or revoked one
	sessions map[string]*session
	targets  targets
	parts    []*partialChangeset
	skipped  skippedCommits    // the revisions before history
	history  []keptCommit      // consecutive revisions, the newest last
	below    manifest.Revision // the oldest revision in these two
	files    FilesDigest       // of all trees; derived from them, so not written into snapshots
	// incarnation is the one to which this log belongs.
	incarnation cluster.Incarnation
	starts      []*pb.IncarnationStart // of this incarnation and earlier ones; replaced as a whole
	// forgotten has the latest forgotten members, the oldest first.
	forgotten []*pb.Member
	// rules and ruleChanges are replaced as a whole. They are nil if the cluster has never had a rule.
	rules       *pb.ClusterRules
	ruleChanges []*pb.RuleChange
	locks       []*pb.Lock // by name; replaced as a whole
	decided     DecisionTimes
}

func newState() state {
	return state{
		format:   Format,
		members:  make(map[string]*pb.Member),
		removed:  make(map[string]bool),
		trees:    make(map[string]*tree),
		tokens:   make(map[string]*token),
		sessions: make(map[string]*session),
		targets:  targets{byName: make(map[string]*pb.SnapshotTarget)},
		below:    1,
		decided:  DecisionTimes{},

		incarnation: cluster.FirstIncarnation,
	}
}

// NewMachine returns the state before the first command.
func NewMachine() *Machine { return &Machine{state: newState()} }

// ApplyEntry applies the bytes of one log entry. Bytes that are no command are
// refused with an outcome, like any other mistake.
func (m *Machine) ApplyEntry(entry []byte) *pb.Outcome {
	cmd := new(pb.Command)
	if err := proto.Unmarshal(entry, cmd); err != nil {
		return refuse(CodeMalformed, "log entry of %d bytes is no command", len(entry))
	}
	return m.Apply(cmd)
}

// Apply applies one command and returns its outcome. It is deterministic: the
// outcome depends only on the earlier commands, the voters and cmd. The caller
// must not change cmd or the outcome afterwards, because the machine keeps parts
// of them.
func (m *Machine) Apply(cmd *pb.Command) *pb.Outcome {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.ahead > 0 {
		return refuse(CodeFormat, "the log is of format %d, this version knows %d; upgrade this node", m.ahead, MaxFormat)
	}
	if f := cmd.GetFormat(); f == 0 || f > m.format {
		return refuse(CodeFormat, "a command of format %d, the cluster's log is of format %d", f, m.format)
	}
	switch do := cmd.GetDo().(type) {
	case *pb.Command_Propose:
		return m.propose(do.Propose)
	case *pb.Command_PutMember:
		return m.putMember(do.PutMember, cmd.GetTimeNs())
	case *pb.Command_RemoveMember:
		if do.RemoveMember.GetUntrusted() {
			return m.noteDecision(RevocationSubject, cmd, m.removeMember(do.RemoveMember))
		}
		return m.removeMember(do.RemoveMember)
	case *pb.Command_ForgetMember:
		return m.forgetMember(do.ForgetMember)
	case *pb.Command_ReadmitMember:
		return m.readmitMember(do.ReadmitMember, cmd.GetTimeNs())
	case *pb.Command_PutToken:
		return m.putToken(do.PutToken, cmd.GetTimeNs())
	case *pb.Command_UseToken:
		return m.useToken(do.UseToken, cmd.GetTimeNs())
	case *pb.Command_RevokeToken:
		return m.revokeToken(do.RevokeToken)
	case *pb.Command_PutSecret:
		return m.putSecret(do.PutSecret, cmd.GetTimeNs())
	case *pb.Command_RevokeSecrets:
		return m.noteDecision(RevocationSubject, cmd, m.revokeSecrets())
	case *pb.Command_PutTree:
		return m.putTree(do.PutTree)
	case *pb.Command_PutMemberTrees:
		return m.putMemberTrees(do.PutMemberTrees, cmd.GetTimeNs())
	case *pb.Command_InitCluster:
		return m.initCluster(do.InitCluster)
	case *pb.Command_TrimHistory:
		return m.trimHistory(do.TrimHistory)
	case *pb.Command_SetRole:
		return m.setRole(do.SetRole)
	case *pb.Command_SetFormat:
		return m.setFormat(do.SetFormat)
	case *pb.Command_PutAuthority:
		return m.noteDecision(AuthoritySubject, cmd, m.putAuthority(do.PutAuthority))
	case *pb.Command_UseAuthority:
		return m.useAuthority(do.UseAuthority)
	case *pb.Command_DropAuthority:
		return m.dropAuthority(do.DropAuthority)
	case *pb.Command_BeginIncarnation:
		return m.beginIncarnation(do.BeginIncarnation, cmd.GetTimeNs())
	case *pb.Command_PutSighting:
		return m.putSighting(do.PutSighting)
	case *pb.Command_PutSteward:
		return m.putSteward(do.PutSteward)
	case *pb.Command_PutTarget:
		return m.noteDecision(TargetSubject(do.PutTarget.GetName()), cmd, m.putTarget(do.PutTarget))
	case *pb.Command_RemoveTarget:
		return m.noteDecision(TargetSubject(do.RemoveTarget.GetName()), cmd, m.removeTarget(do.RemoveTarget))
	case *pb.Command_AssignTarget:
		return m.assignTarget(do.AssignTarget)
	case *pb.Command_SteerRollout:
		return m.steerRollout(do.SteerRollout, cmd.GetTimeNs())
	case *pb.Command_PutRules:
		return m.putRules(do.PutRules, cmd.GetTimeNs())
	case *pb.Command_PutLock:
		return m.putLock(do.PutLock)
	case *pb.Command_Remember:
		return m.rememberLost(do.Remember)
	case *pb.Command_Noop:
		return accepted()
	}
	return refuse(CodeMalformed, "command says nothing that this version knows to do")
}

// Revision returns the newest committed revision.
func (m *Machine) Revision() manifest.Revision {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.revision
}

// Cluster returns the id of the cluster and the CA that signs certificates. The
// id is empty before InitCluster. caKey is empty if the operator uses a PKI of
// his own.
func (m *Machine) Cluster() (id string, caCert, caKey []byte) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.identity.GetClusterId(), m.identity.GetCaCertPem(), m.identity.GetCaKeyPem()
}

func (s *state) initCluster(c *pb.InitCluster) *pb.Outcome {
	if !validName(c.GetClusterId()) {
		return refuse(CodeMalformed, "a cluster needs an id")
	}
	if s.identity != nil && !proto.Equal(s.identity, c) {
		return refuse(CodeInitialized, "this log already belongs to cluster %s", s.identity.GetClusterId())
	}
	s.identity = c
	return accepted()
}

// MaxEntry bounds one command, in bytes. Entries of the log stay small, so that a
// large one does not delay the small ones after it.
const MaxEntry = 64 << 10
