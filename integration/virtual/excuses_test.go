package virtual

// excuse is the name of a reason for which the oracle accepts what a rule forbids. Each one needs a script that tests its bounds.
type excuse string

// Limits of the product under which an edit may be lost. See excusesLoss.
const (
	limitLostDisk    excuse = "lost-disk"
	limitPairDisk    excuse = "pair-disk"
	limitPairFork    excuse = "pair-fork"
	limitOutgrown    excuse = "outgrown"
	limitRecover     excuse = "recover"
	limitOldCluster  excuse = "old-cluster"
	limitRejoin      excuse = "rejoin"
	limitJoiner      excuse = "joiner"
	limitOldTree     excuse = "old-tree"
	limitUnseen      excuse = "unseen"
	limitOfferedOnce excuse = "offered-once"
	limitConflict    excuse = "conflict"
	limitMayBeTorn   excuse = "may-be-torn"
	limitSameFile    excuse = "same-file"
	limitBadBase     excuse = "bad-base"
	limitOneChange   excuse = "one-change"
	limitDiscarded   excuse = "discarded"
	limitSuperseded  excuse = "later-version"
)

// Other limits of the product.
const (
	limitPairApart   excuse = "pair-apart"
	limitOtherRoot   excuse = "other-root"
	limitSubstitute  excuse = "substitute"
	limitBackendDown excuse = "backend-down"
	limitNoGateway   excuse = "no-gateway"
	limitStartedBad  excuse = "started-bad"
	limitLastResort  excuse = "last-resort"
	limitFrozenLock  excuse = "frozen-lock"
	limitOldButLast  excuse = "old-but-last"
	limitMayBeRepair excuse = "may-be-repair"
	limitMentioned   excuse = "mentioned"
)

// Exemptions, for what a user has asked for or a rule does not promise. The page on the virtual cluster explains them.
const (
	exemptReverted         excuse = "reverted"
	exemptApprovedDeletion excuse = "approved-deletion"
	exemptOverwritten      excuse = "overwritten"
	exemptApprovedStock    excuse = "approved-stock"
	exemptRefused          excuse = "refused"
	exemptUntried          excuse = "untried"
	exemptSpoiled          excuse = "spoiled"
	exemptNotLive          excuse = "not-live"
	exemptEarlierConflict  excuse = "earlier-conflict"
	exemptUnsaved          excuse = "unsaved"
	exemptUnhealthy        excuse = "unhealthy"
	exemptCutShort         excuse = "cut-short"
	exemptTwoFailures      excuse = "two-failures"
)

// limitSentences returns the words with which the manual admits each limit.
func limitSentences() map[excuse]string {
	return map[excuse]string{
		limitLostDisk:    "Uncommitted edits, held changes and saved copies are lost with their node's disk",
		limitPairDisk:    "Changes that had not reached the survivor are lost with the voter's disk",
		limitPairFork:    "A restored voter of two gateways changes a file before it meets the other one",
		limitOutgrown:    "A member that has missed the growth of its pair may take over while it reaches no newer one",
		limitRecover:     "Changes that only the lost voters had committed are no longer in the cluster",
		limitOldCluster:  "they continue as the old cluster until they reach the recovered node",
		limitRejoin:      "the changes that only they had become saved copies",
		limitJoiner:      "So does a file of a joining node that differs from the cluster's",
		limitOldTree:     "and that undoes one or two changes. It counts as edits",
		limitUnseen:      "a newer file that you delete before the daemon has seen it comes back",
		limitOfferedOnce: "A change is offered again only once",
		limitConflict:    "If two machines change one file at once, one version becomes a",
		limitMayBeTorn:   "while a node's commit waits for its canary, a later edit of that file becomes a saved copy",
		limitSameFile:    "A good version of a file is taken back with a bad or interrupted one that has replaced it",
		limitBadBase:     "A take-back also replaces an edit of the bad version that its node could not commit",
		limitOneChange:   "Good files are taken back together with a bad one of the same change",
		limitDiscarded:   "So does an edit that you discard with `restore`, unless a revision has its content",
		limitSuperseded:  "A refused hand edit becomes a saved copy when a later version is committed",
		limitPairApart:   "One of two machines is ready while the other is down, even if it has just started and has missed changes",
		limitOtherRoot:   "Another directory at the daemon's start is held, even if it was copied from the tree",
		limitSubstitute:  "If the gateway that tries a bad change fails or is cut off, another one may load it too",
		limitBackendDown: "A bad edit of a site that fails everywhere reaches all gateways",
		limitNoGateway:   "If no gateway runs or can be asked, a change goes to all nodes without a canary",
		limitStartedBad:  "A gateway that starts with a bad edit keeps it until you correct it",
		limitLastResort:  "a node that is unready only because of held deletions or a lost directory stays ready",
		limitFrozenLock:  "A machine is frozen for 30 seconds",
		limitOldButLast:  "A node that holds a restored tree is ready if no current and healthy gateway is",
		limitMayBeRepair: "If the old files may also be your rollback, the node stays ready unless it lacks a service",
		limitMentioned:   "only mentions an earlier loss",
	}
}

func (e excuse) countName() string { return "excuse: " + string(e) }

// excuse counts an excuse if it applies, and reports whether it does. Its caller holds the lock.
func (o *oracle) excuse(e excuse, applies bool) bool {
	if applies {
		o.counts[e.countName()]++
	}
	return applies
}
