package cli

import "testing"

func TestOpenTakesOnlyAnOriginAsURL(t *testing.T) {
	for typed, want := range map[string]bool{
		"https://gw1.example.com": true, "http://[::1]:8000": true,
		"gw1:7947": false, "http://": false, "http://gw1/prefix": false, "http://ann@gw1": false, "ftp://gw1": false, "http://gw1?x": false,
	} {
		if isOrigin(typed) != want {
			t.Errorf("%q: want %v", typed, want)
		}
	}
}
