package config

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/gatesync/gatesync/internal/base/account"
)

// ParseOwner returns the user and the group of the setting `owner` of a tree: names or numbers, as
// "user", "user:group" or ":group". A part that is missing is nil.
func ParseOwner(s string) (uid, gid *uint32, err error) {
	name, group, _ := strings.Cut(s, ":")
	uid, err = ownerID(name, "user", func() (string, error) {
		u, err := account.Lookup(name)
		if err != nil {
			return "", err
		}
		return u.Uid, nil
	})
	if err != nil {
		return nil, nil, err
	}
	gid, err = ownerID(group, "group", func() (string, error) {
		g, err := account.LookupGroup(group)
		if err != nil {
			return "", err
		}
		return g.Gid, nil
	})
	return uid, gid, err
}

// ownerID returns the number of a user or group, nil for an empty name.
func ownerID(name, what string, lookup func() (string, error)) (*uint32, error) {
	if name == "" {
		return nil, nil //nolint:nilnil // no owner is named
	}
	if _, err := strconv.ParseUint(name, 10, 32); err != nil {
		if name, err = lookup(); err != nil {
			return nil, fmt.Errorf("this machine knows no such %s", what)
		}
	}
	n, err := strconv.ParseUint(name, 10, 32)
	if err != nil || n == 1<<32-1 { // the kernel takes that number for "unchanged"
		return nil, fmt.Errorf("this is no number of a %s", what)
	}
	id := uint32(n)
	return &id, nil
}
