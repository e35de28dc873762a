package session

import (
	"testing"
	"time"
)

func TestLinkWorksOnceAndSessionExpires(t *testing.T) {
	now := time.Unix(1e9, 0)
	s := NewStore(func() time.Time { return now })
	link, late := s.Issue("ann", time.Hour), s.Issue("bob", time.Hour)
	if _, ok := s.Find(link.ID, "", ""); ok {
		t.Error("an unused link counts as a session")
	}
	if _, ok := s.Redeem(link.ID, late.Code, "here"); ok {
		t.Error("the code of another link works")
	}
	got, ok := s.Redeem(link.ID, link.Code, "here")
	if !ok || got.User != "ann" {
		t.Fatalf("%+v, %v", got, ok)
	}
	for _, code := range []string{link.Code, ""} {
		if _, ok := s.Redeem(link.ID, code, "here"); ok {
			t.Errorf("a used link works with %q", code)
		}
	}
	now = now.Add(LinkTimeout)
	if _, ok := s.Redeem(late.ID, late.Code, "here"); ok {
		t.Error("an expired link works")
	}
	for _, c := range []struct {
		id, secret, host string
		want             bool
	}{
		{link.ID, got.Secret, "here", true}, {link.ID, got.Secret, "elsewhere", false}, {link.ID, link.Code, "here", false},
		{late.ID, got.Secret, "here", false}, {"", "", "", false},
	} {
		if _, ok := s.Find(c.id, c.secret, c.host); ok != c.want {
			t.Errorf("%+v: %v", c, ok)
		}
	}
	now = got.Expires
	if _, ok := s.Find(link.ID, got.Secret, "here"); ok {
		t.Error("an expired session works")
	}
}

func TestStoreIsBoundedAndCanBeEmptied(t *testing.T) {
	s := NewStore(time.Now)
	link := s.Issue("ann", time.Hour)
	got, _ := s.Redeem(link.ID, link.Code, "here")
	for range maxEntries + 5 {
		s.Issue("bob", time.Hour)
	}
	if _, ok := s.Find(got.ID, got.Secret, "here"); !ok {
		t.Error("unused links have displaced a session")
	}
	if n := s.EndAll(); n != maxEntries {
		t.Errorf("%d entries", n)
	}
	if _, ok := s.Find(got.ID, got.Secret, "here"); ok {
		t.Error("an ended session works")
	}
}
