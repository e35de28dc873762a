package rules

import (
	"slices"
	"strings"
	"testing"
)

func TestAURLHasOneStatus(t *testing.T) {
	set, err := Set{}.Edit([]string{
		"urls+=https://shop.test/a", "urls+=http://shop.test/b?x=1  301", "urls+=http://shop.test/c 404", "urls+=https://shop.test/a 204",
		"urls-=http://shop.test/c",
	})
	if err != nil {
		t.Fatal(err)
	}

	want := []ListedURL{{"http://shop.test/b?x=1", 301}, {"https://shop.test/a", 204}}
	if got := ListedURLs(set[URLs]); !slices.Equal(got, want) {
		t.Errorf("the URLs are %v, want %v", got, want)
	}
}

func TestABadURLIsRefusedWithItsCause(t *testing.T) {
	for value, cause := range map[string]string{
		"/cart 200":                    "is no URL",
		"ftp://shop.test/":             "is no URL",
		"http://shop.test/ ok":         "is no status",
		"http://shop.test/ 20":         "is no status",
		"http://a.test/ http://b.test": "one URL",
		"http://me:secret@shop.test/":  "has a user name",
	} {
		_, err := Set{}.Edit([]string{"urls+=" + value})
		if err == nil || !strings.Contains(err.Error(), cause) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: %v", value, err)
		}
	}
}
