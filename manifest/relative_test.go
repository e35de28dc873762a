package manifest

import "testing"

func TestRelativeTarget(t *testing.T) {
	for _, c := range []struct {
		path         Path
		target, want string
	}{
		{"current", "/srv/tree/releases/v2", "releases/v2"},
		{"a/b/l", "/srv/tree/a/c", "../c"},
		{"a/l", "/srv/tree", ".."},
		{"l", "/srv/tree/", "."},
		{"l", "/srv/tree2/f", "/srv/tree2/f"},
		{"l", "/srv/tree/x/../../../etc", "/srv/tree/x/../../../etc"},
		{"l", "/etc/passwd", "/etc/passwd"},
		{"l", "x", "x"},
		{"a/l", "/srv//tree/./b//c", "../b/c"},
	} {
		if got := RelativeTarget("/srv/tree", c.path, c.target); got != c.want {
			t.Errorf("%s -> %s becomes %q, want %q", c.path, c.target, got, c.want)
		}
	}
}
