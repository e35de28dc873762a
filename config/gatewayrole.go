package config

// The values of gateway_role.
const (
	WSO2Manager = "manager" // the gateway renames an artifact that it refuses
	WSO2Worker  = "worker"  // the gateway runs with -DworkerNode, and only writes the earlier version back
)

// GatewayRoleFormat is the first format of the log whose programs all know gateway_role. A node of a
// cluster with an earlier format can go back to a release that refuses the key.
const GatewayRoleFormat = 5
