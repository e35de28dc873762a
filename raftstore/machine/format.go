package machine

import (
	"fmt"

	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// Format is the first format of the log. Every log begins with it, and SetFormat
// raises it when all members understand the next one. The machine holds the
// active format, which alone decides what the machine does: not the version of
// the program or of a member, and not the clock. So machines of different
// versions stay equal, entry by entry, as long as all of them understand the
// active format. A machine that does not understand it stops. The format of a
// command only says how to read the command, and is never above the active one.
const Format = 1

// UnattendedFormat is the format from which a cluster needs no person for deployments and for
// machines that come and go. Nodes also wait for it before they change their disks in a way
// that the previous release cannot read.
const UnattendedFormat = 5

// InlineFormat is the format from which a small changeset may contain its content instead of receipts.
const InlineFormat = 6

// UntrackFormat is the format from which a revision may have manifest.UntrackOrigin. Earlier versions
// would remove its paths from their disks.
const UntrackFormat = 7

// AccessFormat is the format from which entries have accounts, touches and the mask of an access list.
const AccessFormat = 7

// treeLinkFormat is the format from which a link may lead into another tree.
const treeLinkFormat = AccessFormat

// CommitLocksFormat is the format from which a commit names the locks that its author's node held.
const CommitLocksFormat = 8

// RetriesFormat is the format from which a take-back commits innocent changes again, and a pass hands the slot to the next author.
const RetriesFormat = 8

// TreeEndsFormat is the format from which members name their trees, and a tree ends when its last node removes it.
const TreeEndsFormat = 8

// HandoverFormat is the format from which gateways leave the balancer for a release. From it on, fields say that a rollout
// waits at its canary, and which releases a commit takes back alone.
const HandoverFormat = 9

// MemberKeysFormat is the format from which the log has the key of each member, and of the latest forgotten ones.
const MemberKeysFormat = 10

// GatewayTreesFormat is the format from which a member says for which trees it has a gateway.
const GatewayTreesFormat = 10

// ImportsFormat is the format from which the log records an unfinished first import.
const ImportsFormat = 10

// QueueFormat is the format from which edits can be committed behind a rollout, without becoming a part of it.
const QueueFormat = 10

// bystandersFormat is the format from which an edit without a rollout stays out of another change's.
const bystandersFormat feature = 11

// replacesFormat is the format from which a file cannot replace one that another revision has deleted.
const replacesFormat feature = 11

// DecisionsFormat is the format from which the state records what a comparison with a restored log needs: see DecisionTimes.
const DecisionsFormat = 12

// feature is a change of the machine's behaviour. Its value is the number of the
// format that introduces it.
type feature uint32

func (s *state) has(f feature) bool { return s.format >= uint32(f) }

// NewerError reports that a log or a snapshot has a format that this version does not know.
type NewerError struct {
	What   string // for people to read
	Format uint32
}

func (e *NewerError) Error() string {
	return fmt.Sprintf("%s is of format %d, this gatesync knows formats up to %d: "+
		"install the version that the other members run, then start this node again; nothing was changed", e.What, e.Format, MaxFormat)
}

// setFormat raises the active format. It checks here, at the command's place in
// the log, that all members understand the new format, because the proposer
// cannot know about members that joined in the meantime.
func (m *Machine) setFormat(c *pb.SetFormat) *pb.Outcome {
	to := c.GetFormat()
	switch {
	case to == 0:
		return refuse(CodeMalformed, "no format")
	case to <= m.format:
		return accepted()
	}
	for _, member := range m.members {
		if knownTo(member) < to {
			return refuse(CodeFormat, "not every member understands format %d yet", to)
		}
	}
	if to > MaxFormat {
		m.ahead = to
		return refuse(CodeFormat, "the log was raised to format %d, this version knows %d; upgrade this node", to, MaxFormat)
	}
	m.format = to
	return accepted()
}

// knownTo returns the newest format that a member has said to understand.
func knownTo(m *pb.Member) uint32 { return max(m.GetFormat(), Format) }

// Format returns the active format.
func (m *Machine) Format() uint32 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.format
}

// Ahead returns the format to which the log was raised, if this version does not
// know it, and otherwise 0. The machine then applies no further commands.
func (m *Machine) Ahead() uint32 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.ahead
}
