package cluster

// JoinAgain is the advice for a node that cannot continue with its old identity. Error messages end with
// it, so that they all give the same advice.
const JoinAgain = "`gatesync join HOST:PORT --token T --again` on its data directory makes it a new member that keeps trees and content"

// ReplaceSelf is JoinAgain for a node that the cluster still lists as a member.
const ReplaceSelf = "`gatesync remove` this node on another member, then " + JoinAgain

// RenewSelf is the advice for a node whose certificate has expired.
const RenewSelf = "check the clock here. If it is right, restart the daemon, which then renews the certificate (with your own PKI, bring a new one). Only if it cannot: " + ReplaceSelf
