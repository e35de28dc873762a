package rules

import (
	"strconv"

	"github.com/gatesync/gatesync/internal/host/access"
)

// First returns the cluster's rules with which a new tree begins. Its gateway deploys the archives again after a touch.
// A deleteCount of 0 leaves the default.
func First(archives []string, deleteCount int) Set {
	first := Set{Access: {string(access.Group)}, Touch: archives, Pairs: {PairsWait}}
	if deleteCount > 0 {
		first[DeleteCount] = []string{strconv.Itoa(deleteCount)}
	}
	return first.clone()
}

// Gateway is the key under which the nodes record the kind of gateway that reads a tree. It changes no setting.
const Gateway = "gateway"

// GatewayVersion is the key under which they record the version of the gateway to which the tree's files belong.
const GatewayVersion = "gateway_version"

// UpgradeSince is the key under which they record the revision at which a gateway first had another version.
const UpgradeSince = "gateway_upgrade_since"
