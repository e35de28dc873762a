package browse

import (
	"slices"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/history"
)

func TestFoldKeys(t *testing.T) {
	const file = "-----BEGIN EC PRIVATE KEY-----\r\nAA\r\nBB\r\n-----END EC PRIVATE KEY-----\r\npublic\r\n"
	s := history.Side{Content: strings.NewReader(file)}
	s.Entry.Size = int64(len(file))
	got, err := foldKeys([]Line{{Text: "AA"}, {Text: "BB"}, {Text: "public"}}, s)
	if err != nil || !slices.Equal(got, []Line{{Text: foldedKey}, {Text: "public"}}) {
		t.Error(got, err)
	}
}
