package delta

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
)

// Group gathers the deltas of several small files. Their new bytes resemble each other, so they are
// compressed together, and no dictionary has to be prepared for each. The zero value is empty.
type Group struct{ tokens bytes.Buffer }

// Len returns the size of the group before it is compressed.
func (g *Group) Len() int { return g.tokens.Len() }

// Add adds the delta of one file to a group.
func (c *Codec) Add(g *Group, sig Signature, content []byte) error {
	return c.writeTokens(&g.tokens, sig, bytes.NewReader(content), int64(len(content)))
}

// PackGroup compresses a group and empties it.
func (c *Codec) PackGroup(g *Group) ([]byte, error) {
	defer g.tokens.Reset()
	return c.Pack(g.tokens.Bytes())
}

// PatchGroup reads a packed group. use calls next for one file after the other, with its old
// version and its new size, and compares the digest of the content. That is valid until the next
// call. After an error of next, the rest of the group cannot be read.
func (c *Codec) PatchGroup(packed []byte, use func(next func(old Base, size int64) ([]byte, error)) error) error {
	return c.withDecoder(bytes.NewReader(packed), func(r io.Reader) error {
		var content bytes.Buffer
		in, buf := bufio.NewReader(r), make([]byte, 32<<10)
		return use(func(old Base, size int64) ([]byte, error) {
			if size > SmallLimit {
				return nil, fmt.Errorf("%w: %d bytes in one piece", ErrMalformed, size)
			}
			content.Reset()
			err := followTokens(&content, old, in, size, buf)
			return content.Bytes(), err
		})
	})
}
