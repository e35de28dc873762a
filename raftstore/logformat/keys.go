package logformat

// MemberKeys is the format from which the log has the key of each member, and of the latest forgotten ones.
const MemberKeys = 10
