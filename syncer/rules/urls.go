package rules

import (
	"cmp"
	"fmt"
	"net/url"
	"strconv"
	"strings"

	"github.com/gatesync/gatesync/internal/base/lists"
)

// ListedURL is a value of the rule URLs.
type ListedURL struct {
	URL    string
	Status int
}

func (l ListedURL) String() string { return fmt.Sprint(l.URL, " ", l.Status) }

// ListedURLs reads the values of the rule URLs. It leaves out what is invalid.
func ListedURLs(values []string) []ListedURL {
	return lists.Collect(values, func(value string) (ListedURL, bool) {
		l, err := parseURL(value)
		return l, err == nil
	})
}

// parseURL reads "URL STATUS", or a URL alone, which must answer 200.
func parseURL(value string) (ListedURL, error) {
	const example = "like 'urls+=https://shop.example.com/cart 200'"
	address, statusText, _ := strings.Cut(strings.TrimSpace(value), " ")

	u, err := url.Parse(address)
	if err != nil || u.Hostname() == "" || u.Scheme != "http" && u.Scheme != "https" {
		return ListedURL{}, fmt.Errorf("%q is no URL with http:// or https://: write it %s", address, example)
	}
	if u.User != nil {
		return ListedURL{}, fmt.Errorf("%s has a user name, which all nodes would show: leave it out, and list the status 401", u.Redacted())
	}

	statusText = cmp.Or(strings.TrimSpace(statusText), "200")
	status, err := strconv.Atoi(statusText)
	if err != nil || status < 200 || status > 599 {
		return ListedURL{}, fmt.Errorf("%q is no status from 200 to 599: write one URL and its status, %s", statusText, example)
	}
	return ListedURL{address, status}, nil
}

// withoutURL returns the values of the rule that are for other URLs than one.
func withoutURL(values []string, value string) []string {
	address, _, _ := strings.Cut(value, " ")
	return lists.Filter(values, func(other string) bool { return !strings.HasPrefix(other, address+" ") })
}
