package config

import (
	"strings"
	"testing"
)

func TestAnAddressMayBeTypedAsAList(t *testing.T) {
	for typed, want := range map[string]string{
		"[10.0.0.2:7946]": "10.0.0.2:7946",
		"[gw2]":           "gw2:7946",
		"[fd00::1]":       "[fd00::1]:7946",
		"[fd00::1]:8000":  "[fd00::1]:8000",
		"[fe80::1%eth0]":  "[fe80::1%eth0]:7946",
	} {
		if got, err := MemberAddress(typed); got != want || err != nil {
			t.Errorf("%s gives %q, %v; want %q", typed, got, err, want)
		}
	}
}

func TestTheAdviceForAnIPv6AddressHasOnePort(t *testing.T) {
	for _, typed := range []string{"fd00::1", "fd00::1:7946"} {
		if _, err := MemberAddress(typed); err == nil || !strings.Contains(err.Error(), "like [fd00::1]:7946") {
			t.Errorf("%s: %v", typed, err)
		}
	}
}
