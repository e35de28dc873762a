package blob

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// The layouts that this version reads and writes. The file "format" holds that of the store.
const (
	storeFormat      = "1"
	compressedFormat = "2" // packs can have compressed records, see Compress
)

// FormatError reports that a newer version has made the store. This version would take its
// records for damage and cut them off.
type FormatError struct{ Dir, Format string }

func (e *FormatError) Error() string {
	return fmt.Sprintf("%s has format %s, this gatesync knows %s: a newer version ran here; install it again; nothing was changed", e.Dir, e.Format, compressedFormat)
}

// CheckFormat returns a *FormatError if a newer version has made the store in dir. It changes nothing.
func CheckFormat(dir string) error {
	_, err := readFormat(dir)
	return err
}

// readFormat returns "" if the store names no format yet.
func readFormat(dir string) (string, error) {
	b, err := os.ReadFile(filepath.Join(dir, "format"))
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	format := strings.TrimSpace(string(b))
	if err == nil && len(b) > 0 && format != storeFormat && format != compressedFormat {
		err = &FormatError{Dir: dir, Format: format}
	}
	return format, err
}

// checkFormat has to run before anything in the store is changed.
func (s *Store) checkFormat() error {
	format, err := readFormat(s.dir)
	if err != nil {
		return err
	}
	if format == "" {
		return s.writeFormat(storeFormat)
	}
	s.compress.Store(format == compressedFormat)
	return nil
}

// writeFormat replaces the file "format" and flushes it.
func (s *Store) writeFormat(format string) error {
	path := filepath.Join(s.dir, "format")
	return s.writeLine(path, path+".new", os.O_TRUNC, format)
}

// writeLine replaces a file of one line through the file temp, which it creates with flag, and flushes it.
func (s *Store) writeLine(path, temp string, flag int, line string) error {
	f, err := os.OpenFile(temp, os.O_WRONLY|os.O_CREATE|flag, 0o600)
	if err != nil {
		return err
	}
	_, err = f.WriteString(line + "\n")
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	if err := s.disk.rename(f.Name(), path); err != nil {
		return err
	}
	return s.disk.syncDir(s.dir)
}
