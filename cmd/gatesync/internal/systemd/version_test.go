package systemd

import "testing"

func TestOnlyAnOldSystemdIsRefused(t *testing.T) {
	for banner, refused := range map[string]bool{
		"systemd 219\n+PAM +AUDIT":   true,
		"systemd 238\n":              true,
		"systemd 239 (239-78.el8)\n": false,
		"systemd 256~rc3\n":          false,
		"":                           false,
	} {
		if err := checkVersion(banner); (err != nil) != refused {
			t.Errorf("%q: %v", banner, err)
		}
	}
}
