package loop

import "github.com/gatesync/gatesync/manifest"

// isRefreshedTwice reports whether this machine and another one have each renewed a file of Config.Refreshed.
func (l *Loop) isRefreshedTwice(p manifest.Path, s sides) bool {
	areFiles := s.disk.Kind == manifest.File && s.committed.Entry.Kind == manifest.File
	return areFiles && ignores(l.cfg.Refreshed, p, s.disk)
}
