package trials

import "slices"

// CanaryProtects reports whether the gateways may have more than one directory, so that one of them can go first.
func (t *Tree) CanaryProtects() bool {
	shares := t.Log.Shares(t.Name)
	var counted []member
	own := member{id: t.Self}
	if t.Gate.HasHooks() || t.Gate.Status().Artifacts != nil {
		counted = append(counted, own)
	}

	for _, m := range t.others() {
		mount, _ := shares.MountOf(m.id)
		isMate := func(o member) bool { return slices.Contains(mount.Members, o.id) }
		if (m.hasGateway() || !m.heard) && !slices.ContainsFunc(counted, isMate) {
			counted = append(counted, m)
		}
	}
	return len(counted) > 1
}
