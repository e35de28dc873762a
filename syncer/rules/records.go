package rules

// Gateway is the key under which the nodes record the kind of gateway that reads a tree. It changes no setting.
const Gateway = "gateway"

// GatewayVersion is the key under which they record the version of the gateway to which the tree's files belong.
const GatewayVersion = "gateway_version"

// UpgradeSince is the key under which they record the revision at which a gateway first had another version.
const UpgradeSince = "gateway_upgrade_since"
