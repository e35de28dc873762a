package sealed

import (
	"bytes"
	"fmt"

	"go.etcd.io/bbolt"
)

// Tx is the transaction of one View or Update. Only the goroutine of its function may use it.
type Tx struct {
	file string
	bolt *bbolt.Tx
	seal seal
}

// Bucket is a map in a Tx, ordered by key.
type Bucket struct {
	tx   *Tx
	name []byte
	bolt *bbolt.Bucket
}

// Bucket returns a bucket that was passed to Open.
func (t *Tx) Bucket(name string) *Bucket {
	return &Bucket{tx: t, name: []byte(name), bolt: t.bolt.Bucket([]byte(name))}
}

// Version returns a number that changes with each update of the file.
func (t *Tx) Version() int { return t.bolt.ID() }

func (t *Tx) damaged(err error) error { return &DamagedError{File: t.file, Err: err} }

// Get returns a value, or nil if there is none.
func (b *Bucket) Get(key []byte) ([]byte, error) {
	stored := b.bolt.Get(key)
	if stored == nil {
		return nil, nil
	}
	return b.value(key, stored)
}

func (b *Bucket) value(key, stored []byte) ([]byte, error) {
	value, _, ok := unwrap(b.name, key, stored)
	if !ok {
		return nil, b.tx.damaged(fmt.Errorf("%q in %q is not what was written", key, b.name))
	}
	return value, nil
}

// Put sets a value. key must not be empty.
func (b *Bucket) Put(key, value []byte) error {
	if err := b.forget(key, b.bolt.Get(key)); err != nil {
		return err
	}
	stored, sum := wrap(b.name, key, value)
	b.tx.seal.add(sum)
	return b.bolt.Put(key, stored)
}

// Delete removes a value, if there is one.
func (b *Bucket) Delete(key []byte) error {
	if err := b.forget(key, b.bolt.Get(key)); err != nil {
		return err
	}
	return b.bolt.Delete(key)
}

// DeleteRange removes all values from first to last, both included.
func (b *Bucket) DeleteRange(first, last []byte) error {
	var keys [][]byte // a cursor can skip the key after one that it has deleted
	c := b.bolt.Cursor()
	for k, _ := c.Seek(first); k != nil && bytes.Compare(k, last) <= 0; k, _ = c.Next() {
		keys = append(keys, bytes.Clone(k))
	}
	for _, k := range keys {
		if err := b.Delete(k); err != nil {
			return err
		}
	}
	return nil
}

// forget removes a value from the seal, before it is deleted or replaced.
func (b *Bucket) forget(key, stored []byte) error {
	if stored == nil {
		return nil
	}
	_, sum, ok := unwrap(b.name, key, stored)
	if !ok {
		return b.tx.damaged(fmt.Errorf("%q in %q is not what was written", key, b.name))
	}
	b.tx.seal.drop(sum)
	return nil
}

// ForEach calls fn for each value, in the order of the keys.
func (b *Bucket) ForEach(fn func(key, value []byte) error) error {
	return b.bolt.ForEach(func(k, stored []byte) error {
		v, err := b.value(k, stored)
		if err != nil {
			return err
		}
		return fn(k, v)
	})
}

// Len returns how many values the bucket had when the transaction began. It reads none of them.
func (b *Bucket) Len() int { return b.bolt.Stats().KeyN }

// First returns the smallest key, or nil if the bucket is empty.
func (b *Bucket) First() []byte {
	k, _ := b.bolt.Cursor().First()
	return k
}

// Last returns the largest key, or nil if the bucket is empty.
func (b *Bucket) Last() []byte {
	k, _ := b.bolt.Cursor().Last()
	return k
}
