package raftstore

import "testing"

func TestChangesetsWakeOnlyWatchersOfFiles(t *testing.T) {
	var s Store
	all, stop := s.Watch()
	defer stop()
	others, stop := WithoutFiles{&s}.Watch()
	defer stop()
	s.watchers.notifyOf(true)
	if len(all) != 1 || len(others) != 0 {
		t.Errorf("a changeset wakes %d with files and %d without", len(all), len(others))
	}
	if s.watchers.notify(); len(others) != 1 {
		t.Error("other news does not wake a watcher without files")
	}
}
