package loop

// Importing reports whether the log still lacks a part of this tree's first import, which is on its way.
// A part that is held, or that a program keeps busy, is not on its way. One that waits for room in the blob store is.
func (l *Loop) Importing() bool {
	im := &l.firstImport
	if !im.open && !im.large && !im.copied && len(im.paths) == 0 {
		return false
	}

	logIsEmpty := l.view.Manifest == nil || l.view.Manifest.Len() == 0
	takesBatches := im.large || im.copied && im.sends
	awaitsOneBatch := logIsEmpty && (im.open || len(im.paths) > 0)
	if !takesBatches && !awaitsOneBatch {
		return false
	}

	awaitsFirstScan := im.open && l.root.scan != scanCurrent
	return awaitsFirstScan || l.works.lacksRoom() || !l.works.allStuck()
}
