package config

import "testing"

// An earlier release refuses the key, so it is written only if it was given and no node can go back.
func TestTheGatewayRoleIsWrittenOnlyWhereItMayBe(t *testing.T) {
	for _, c := range []struct {
		role string
		omit bool
		want string
	}{{"", false, ""}, {WSO2Worker, false, WSO2Worker}, {WSO2Worker, true, ""}} {
		cfg := Default()
		cfg.GatewayRole, cfg.OmitGatewayRole = c.role, c.omit
		text, err := cfg.Text()
		if err != nil {
			t.Fatal(err)
		}
		if read, err := Parse(text); err != nil || read.GatewayRole != c.want {
			t.Errorf("%+v: the file has %q, %v", c, read.GatewayRole, err)
		}
	}
}
