package cli

import "testing"

func TestHTTPForJoiner(t *testing.T) {
	for listen, want := range map[string]struct{ copied, noted bool }{
		"0.0.0.0:7947": {copied: true}, ":80": {copied: true}, "[::]:80": {copied: true},
		"192.0.2.1:80": {noted: true}, "gw1:80": {noted: true}, "127.0.0.1:7947": {}, "": {},
	} {
		if flags, note := httpForJoiner(listen); (len(flags) == 1 && flags[0][1] == listen) != want.copied || (note != "") != want.noted {
			t.Errorf("%q: %q, %q", listen, flags, note)
		}
	}
}
