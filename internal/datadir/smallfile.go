package datadir

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"

	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
)

// ErrDamaged says that a small file does not have the content that was written to it.
var ErrDamaged = errors.New("the file is damaged")

// envelope is the content of a small file, with its digest. Without the digest, a node
// would believe an address with one wrong digit, and pass it on.
type envelope struct {
	Digest  string          `json:"digest"`
	Content json.RawMessage `json:"content"`
}

// ReadJSON reads a file that WriteJSON wrote. If the file has any other content, the error
// wraps ErrDamaged and names the file.
func ReadJSON(path string, v any) error {
	b, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	var e envelope
	var plain bytes.Buffer
	if err = json.Unmarshal(b, &e); err == nil {
		err = json.Compact(&plain, e.Content)
	}
	if err == nil && manifest.DigestOf(plain.Bytes()).String() != e.Digest {
		err = errors.New("its content does not match its digest")
	}
	if err == nil {
		err = json.Unmarshal(e.Content, v)
	}
	if err != nil {
		return fmt.Errorf("%s: %w: %w", path, ErrDamaged, err)
	}
	return nil
}

// WriteJSON replaces a small file so that a crash leaves the old or the new one.
func WriteJSON(path string, v any) error {
	b, err := json.Marshal(v)
	if err == nil {
		b, err = json.MarshalIndent(envelope{Digest: manifest.DigestOf(b).String(), Content: b}, "", "  ")
	}
	if err == nil {
		err = vfs.ReplaceFile(path, append(b, '\n'), 0o600)
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return nil
}
