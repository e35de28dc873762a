package setup

import (
	"slices"
	"testing"
)

func TestMainPortsFirst(t *testing.T) {
	got := mainPortsFirst([]string{"http://127.0.0.1:8080/", "", "http://127.0.0.1:81/", "https://[::1]:443/", "http://127.0.0.1:80/"})
	want := []string{"https://[::1]:443/", "http://127.0.0.1:80/", "http://127.0.0.1:8080/", "", "http://127.0.0.1:81/"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
