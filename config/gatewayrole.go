package config

// The values of gateway_role.
const (
	WSO2Manager = "manager" // the gateway renames an artifact that it refuses
	WSO2Worker  = "worker"  // the gateway runs with -DworkerNode, and only writes the earlier version back
)
