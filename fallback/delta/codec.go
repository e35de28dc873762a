package delta

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/klauspost/compress/zstd"
)

const (
	// DictLimit is the largest old version that can be a dictionary.
	DictLimit = 1 << 20
	// SmallLimit is the largest content that is handled in memory.
	SmallLimit = 1 << 20
	// fastestDict is how far a dictionary reaches back at the fastest level. Its
	// encoder is cheap to create, which matters for a single small edit after an hour
	// of rest.
	fastestDict = 64 << 10
	// fastDict is how far a dictionary reaches back at the next level.
	fastDict = 256 << 10
	// maxWindow bounds how much of its output a decoder keeps.
	maxWindow = 8 << 20
)

// Codec makes and applies deltas. Safe for concurrent use.
type Codec struct {
	gear      *gear
	tiny      pool[*zstd.Encoder] // with a dictionary, by how far it reaches
	near, far pool[*zstd.Encoder]
	plain     pool[*zstd.Encoder]
	dicts     pool[*zstd.Decoder]
	decoders  pool[*zstd.Decoder]
}

// pool keeps objects that are expensive to create.
type pool[T any] struct {
	sync.Pool
	make func() (T, error)
}

func (p *pool[T]) get() (T, error) {
	if v, ok := p.Get().(T); ok {
		return v, nil
	}
	return p.make()
}

// NewCodec returns a codec. It starts no goroutines.
func NewCodec() *Codec {
	encoder := func(level zstd.EncoderLevel, window int, more ...zstd.EOption) func() (*zstd.Encoder, error) {
		return func() (*zstd.Encoder, error) {
			// No checksum, because the caller compares the digest of the whole content.
			return zstd.NewWriter(nil, append([]zstd.EOption{
				zstd.WithEncoderLevel(level), zstd.WithEncoderConcurrency(1),
				zstd.WithWindowSize(window), zstd.WithEncoderCRC(false), zstd.WithLowerEncoderMem(true), zstd.WithZeroFrames(true),
			}, more...)...)
		}
	}
	decoder := func() (*zstd.Decoder, error) {
		return zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxWindow(maxWindow))
	}
	c := &Codec{gear: newGear()}
	c.tiny.make = encoder(zstd.SpeedFastest, 128<<10)
	c.near.make = encoder(zstd.SpeedDefault, 1<<20)
	c.far.make = encoder(zstd.SpeedBetterCompression, 4<<20)
	// With less memory, the encoder of a stream moves its whole window after each block.
	c.plain.make = encoder(zstd.SpeedDefault, 4<<20, zstd.WithLowerEncoderMem(false))
	c.dicts.make, c.decoders.make = decoder, decoder
	return c
}

// dictID marks frames that need a dictionary.
const dictID = 1

// Against compresses content with the old version as its dictionary.
func (c *Codec) Against(old, content []byte) ([]byte, error) {
	if len(old) > DictLimit || len(content) > SmallLimit {
		return nil, fmt.Errorf("a dictionary of %d bytes for %d: both are at most %d", len(old), len(content), DictLimit)
	}
	if len(old) < 8 { // zstd accepts no shorter dictionary
		return c.Pack(content)
	}
	from := &c.near
	switch {
	case len(old) > fastDict/2:
		from = &c.far
	case len(old) <= fastestDict/2 && len(content) <= fastestDict:
		from = &c.tiny
	}
	return pack(from, content, zstd.WithEncoderDictRaw(dictID, old))
}

// Restore reverses Against. The content must have size bytes.
func (c *Codec) Restore(old, packed []byte, size int) ([]byte, error) {
	if len(old) < 8 {
		return c.Unpack(packed, size)
	}
	if len(old) > DictLimit {
		return nil, fmt.Errorf("%w: a dictionary of %d bytes", ErrMalformed, len(old))
	}
	return c.unpack(&c.dicts, packed, size, zstd.WithDecoderDictRaw(dictID, old))
}

// Pack compresses content.
func (c *Codec) Pack(content []byte) ([]byte, error) { return pack(&c.plain, content) }

func pack(from *pool[*zstd.Encoder], content []byte, opts ...zstd.EOption) ([]byte, error) {
	var out bytes.Buffer
	err := withEncoder(from, &out, func(w io.Writer) error {
		_, err := w.Write(content)
		return err
	}, opts...)
	return out.Bytes(), err
}

// Unpack reverses Pack. The content must have size bytes.
func (c *Codec) Unpack(packed []byte, size int) ([]byte, error) {
	return c.unpack(&c.decoders, packed, size)
}

func (c *Codec) unpack(from *pool[*zstd.Decoder], packed []byte, size int, opts ...zstd.DOption) ([]byte, error) {
	if size < 0 || size > SmallLimit {
		return nil, fmt.Errorf("%w: %d bytes in one piece", ErrMalformed, size)
	}
	d, err := from.get()
	if err != nil {
		return nil, err
	}
	if err := d.ResetWithOptions(bytes.NewReader(packed), opts...); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	out := make([]byte, size)
	if n, err := io.ReadFull(d, out); err != nil {
		return nil, &cutError{malformed(err), out[:n]}
	}
	if n, err := io.ReadFull(d, make([]byte, 1)); n > 0 || !errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("%w: more than %d bytes", ErrMalformed, size)
	}
	from.Put(d)
	return out, nil
}

// cutError has the content that was decoded before an error.
type cutError struct {
	error
	beginning []byte
}

func (e *cutError) Unwrap() error { return e.error }

// Beginning returns the content that Unpack, Restore or Patch had decoded when it failed, for example because its input was cut off.
func Beginning(err error) []byte {
	if cut, ok := errors.AsType[*cutError](err); ok {
		return cut.beginning
	}
	return nil
}

func malformed(err error) error { return fmt.Errorf("%w: %w", ErrMalformed, err) }

// withEncoder compresses what fn writes into w.
func withEncoder(from *pool[*zstd.Encoder], w io.Writer, fn func(io.Writer) error, opts ...zstd.EOption) error {
	e, err := from.get()
	if err != nil {
		return err
	}
	if err := e.ResetWithOptions(w, opts...); err != nil {
		return err
	}
	if err := fn(e); err != nil {
		return err // the encoder is in an unknown state and is not used again
	}
	if err := e.Close(); err != nil {
		return err
	}
	from.Put(e)
	return nil
}

// PackTo compresses everything that r returns.
func (c *Codec) PackTo(w io.Writer, r io.Reader) error {
	return withEncoder(&c.plain, w, func(w io.Writer) error {
		_, err := io.CopyBuffer(struct{ io.Writer }{w}, struct{ io.Reader }{r}, make([]byte, 128<<10))
		return err
	})
}

// UnpackTo reverses PackTo. The content must have size bytes.
func (c *Codec) UnpackTo(w io.Writer, packed io.Reader, size int64) error {
	return c.withDecoder(packed, func(r io.Reader) error {
		n, err := io.CopyBuffer(struct{ io.Writer }{w}, io.LimitReader(r, size+1), make([]byte, 128<<10))
		if err == nil && n != size {
			err = fmt.Errorf("%w: %d bytes instead of %d", ErrMalformed, n, size)
		}
		return err
	})
}

// withDecoder calls fn with the decompressed content of r.
func (c *Codec) withDecoder(r io.Reader, fn func(io.Reader) error) error {
	d, err := c.decoders.get()
	if err != nil {
		return err
	}
	if err := d.Reset(r); err != nil {
		return malformed(err)
	}
	if err := fn(malformedReader{d}); err != nil {
		return err // the decoder is in an unknown state and is not used again
	}
	c.decoders.Put(d)
	return nil
}

// malformedReader turns the errors of a decoder into ErrMalformed.
type malformedReader struct{ d *zstd.Decoder }

func (r malformedReader) Read(b []byte) (int, error) {
	n, err := r.d.Read(b)
	if err != nil && !errors.Is(err, io.EOF) {
		err = malformed(err)
	}
	return n, err
}
