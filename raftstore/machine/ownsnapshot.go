package machine

import "io"

// OwnSnapshot is the snapshot from which a node starts for one command. Its old commits may stay in the file until somebody asks for them.
type OwnSnapshot struct {
	io.ReadCloser // it has a checksum, and ends with io.EOF only if that is right

	// Reopen returns the machine's part of the snapshot again. That stays readable even after the snapshot is removed.
	Reopen func() (*io.SectionReader, error)
	// SetAside keeps later starts from using the snapshot.
	SetAside func(why error)
}
