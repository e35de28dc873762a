package config

import "testing"

func TestTheGatewayRoleIsWrittenOnlyIfItWasGiven(t *testing.T) {
	for _, role := range []string{"", WSO2Worker} {
		cfg := Default()
		cfg.GatewayRole = role
		text, err := cfg.Text()
		if err != nil {
			t.Fatal(err)
		}
		if read, err := Parse(text); err != nil || read.GatewayRole != role {
			t.Errorf("%q: the file has %q, %v", role, read.GatewayRole, err)
		}
	}
}
