package records

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"google.golang.org/protobuf/encoding/protowire"
	gproto "google.golang.org/protobuf/proto"

	"github.com/gatesync/gatesync/manifest"
)

// ErrDigest reports that the last record does not match the records before it.
var ErrDigest = errors.New("the digest does not match the content")

// Reader reads the records that a Writer has written. One goroutine at a time may use it.
type Reader struct {
	// SelfChecking is true for a stream that ends with io.EOF only if it is whole. Check then relies on that,
	// and no digest is computed. Set it before the first record is read.
	SelfChecking bool

	in     *bufio.Reader
	most   uint64
	hash   manifest.Hasher // of the records before the latest
	buf    bytes.Buffer    // the latest, with its length, or the latest records that were skipped
	prefix []byte          // its length
	count  uint64
}

// NewReader reads records from in through a buffer of the given size. A record may have
// at most the given number of bytes.
func NewReader(in io.Reader, buffer int, most uint64) *Reader {
	return &Reader{in: bufio.NewReaderSize(in, buffer), most: most, hash: manifest.NewHasher()}
}

// Next reads the next record.
func (r *Reader) Next(into gproto.Message) error {
	if err := r.advance(); err != nil {
		return err
	}
	if err := gproto.Unmarshal(r.buf.Bytes()[len(r.prefix):], into); err != nil {
		return err
	}
	r.count++
	return nil
}

// Skip reads count records without decoding them. They count for the digest.
func (r *Reader) Skip(count uint64) error {
	for end := r.count + count; r.count < end; {
		if err := r.advance(); err != nil {
			return err
		}
		r.count++

		// Those that have arrived whole go along, because that is much faster.
		buffered, _ := r.in.Peek(r.in.Buffered()) // these bytes are there
		rest := buffered
		for ; r.count < end; r.count++ {
			_, length := protowire.ConsumeBytes(rest)
			if length < 0 {
				break
			}
			rest = rest[length:]
		}

		whole := buffered[:len(buffered)-len(rest)]
		r.buf.Write(whole)
		if _, err := r.in.Discard(len(whole)); err != nil {
			return err
		}
	}
	return nil
}

// advance puts the next record into the buffer.
func (r *Reader) advance() error {
	if !r.SelfChecking {
		_, _ = r.hash.Write(r.buf.Bytes()) // a Hasher's Write never fails
	}
	r.buf.Reset()
	size, err := binary.ReadUvarint(r.in)
	if err != nil {
		return fmt.Errorf("torn after %d records: %w", r.count, err)
	}
	if size > r.most {
		return fmt.Errorf("record of %d bytes, the limit is %d", size, r.most)
	}
	r.prefix = binary.AppendUvarint(r.prefix[:0], size)
	r.buf.Write(r.prefix)
	if err := r.readRecord(size); err != nil {
		return fmt.Errorf("torn after %d records: %w", r.count, err)
	}
	return nil
}

// Count returns how many records were read.
func (r *Reader) Count() uint64 { return r.count }

// Check compares number and digest, as the latest record states them, with all records
// before it. It returns ErrDigest if they differ.
func (r *Reader) Check(count uint64, digest []byte) error {
	if r.count == 0 || count != r.count-1 || !r.isWhole(digest) {
		return ErrDigest
	}
	return nil
}

func (r *Reader) isWhole(digest []byte) bool {
	if r.SelfChecking {
		return r.AtEnd()
	}
	want := r.hash.Digest()
	return bytes.Equal(digest, want[:])
}

// AtEnd reports whether the stream has ended.
func (r *Reader) AtEnd() bool {
	_, err := r.in.Peek(1)
	return errors.Is(err, io.EOF)
}

// readRecord appends the next bytes to the buffer. That grows only as they arrive, because the size may be wrong.
func (r *Reader) readRecord(size uint64) error {
	if size > uint64(r.in.Buffered()) {
		_, err := io.CopyN(&r.buf, r.in, int64(size))
		return err
	}

	record, err := r.in.Peek(int(size))
	if err != nil {
		return err
	}
	r.buf.Write(record)
	_, err = r.in.Discard(len(record))
	return err
}
