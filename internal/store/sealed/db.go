package sealed

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/bbolt"
	bbolterrors "go.etcd.io/bbolt/errors"

	"github.com/gatesync/gatesync/internal/base/atomicfile"
)

// DB is an open file. Safe for concurrent use.
type DB struct {
	file string
	bolt *bbolt.DB

	writing   sync.Mutex            // one Update at a time
	beginning sync.Mutex            // one bbolt.Begin at a time
	hurt      atomic.Pointer[error] // a *DamagedError: nothing works any more
}

// Open opens a file with these buckets. If there is none, it makes one and sets fresh. It returns a
// *DamagedError if the file is damaged, and has not changed it then. It returns ErrInUse if another
// process has the file open.
func Open(file string, buckets ...string) (db *DB, fresh bool, err error) {
	_, err = os.Lstat(file)
	if fresh = errors.Is(err, fs.ErrNotExist); fresh {
		// The file gets its name last. So every file without a seal is damaged.
		err = atomicfile.Create(file, func(temp string) error { return create(temp, buckets) })
	}
	if err == nil {
		db, err = openChecked(file, buckets, false)
	}
	return db, fresh, err
}

// OpenReadOnly is Open for a file that exists. It needs no write permission, and Update fails.
func OpenReadOnly(file string, buckets ...string) (*DB, error) {
	return openChecked(file, buckets, true)
}

func openChecked(file string, buckets []string, readOnly bool) (*DB, error) {
	if err := inspect(file, func(r io.ReaderAt, size int64) error { return checkContent(r, size, buckets) }); err != nil {
		return nil, err
	}
	bolt, err := openBolt(file, readOnly)
	if err != nil {
		return nil, err
	}
	return &DB{file: file, bolt: bolt}, nil
}

func openBolt(file string, readOnly bool) (bolt *bbolt.DB, err error) {
	err = Guard(file, func() error {
		bolt, err = bbolt.Open(file, 0o600, &bbolt.Options{
			// bbolt rebuilds the free list at each start. On disk nothing would verify it.
			// As a map it stays fast after many deletions.
			NoFreelistSync: true, FreelistType: bbolt.FreelistMapType, ReadOnly: readOnly,
			Timeout: time.Second, // of the file lock
		})
		return err
	})
	return bolt, err
}

// create makes a file with empty buckets and a seal.
func create(file string, buckets []string) error {
	bolt, err := openBolt(file, false)
	if err != nil {
		return err
	}
	err = bolt.Update(func(tx *bbolt.Tx) error {
		for _, name := range append([]string{string(sealBucket)}, buckets...) {
			if _, err := tx.CreateBucket([]byte(name)); err != nil {
				return err
			}
		}
		return tx.Bucket(sealBucket).Put(sealKey, Wrap(sealBucket, sealKey, seal{}.encode()))
	})
	return errors.Join(err, bolt.Close())
}

// Path returns the path of the file.
func (d *DB) Path() string { return d.file }

// Close closes the file. If bbolt has panicked because of damage, the file stays open until the process
// ends, because the locks and transactions of bbolt can no longer be used.
func (d *DB) Close() error {
	if d.hurt.Load() != nil {
		return nil
	}
	return Guard(d.file, d.bolt.Close)
}

// View runs fn on one state of the file. The values that fn gets are valid until it returns. View returns
// a *DamagedError if the file is damaged.
func (d *DB) View(fn func(*Tx) error) error {
	tx, err := d.begin(false)
	if err != nil {
		return err
	}
	stumbled := true
	err = Guard(d.file, func() error {
		err := fn(&Tx{file: d.file, bolt: tx})
		err = errors.Join(err, tx.Rollback())
		stumbled = false
		return err
	})
	if stumbled {
		return d.giveUp(err)
	}
	return err
}

// Update runs fn and makes its changes durable. If fn returns an error, none of them is kept. Only one
// Update runs at a time. If the file is damaged, Update and every later call return a *DamagedError.
func (d *DB) Update(fn func(*Tx) error) error {
	d.writing.Lock()
	defer d.writing.Unlock()
	tx, err := d.begin(true)
	if err != nil {
		return err
	}
	err = Guard(d.file, func() error {
		err := update(&Tx{file: d.file, bolt: tx}, fn)
		switch {
		case err == nil:
			return tx.Commit()
		case errors.Is(err, ErrDamaged):
			// For a rollback bbolt would read the whole file again, on a goroutine of its own
			// whose panics cannot be caught.
			return err
		}
		return errors.Join(err, tx.Rollback())
	})
	if errors.Is(err, ErrDamaged) {
		return d.giveUp(err)
	}
	return err
}

// begin begins a transaction. If bbolt panics it keeps its locks, so no other call may wait for them.
func (d *DB) begin(writable bool) (tx *bbolt.Tx, err error) {
	d.beginning.Lock()
	defer d.beginning.Unlock()
	if hurt := d.hurt.Load(); hurt != nil {
		return nil, *hurt
	}
	err = Guard(d.file, func() error {
		tx, err = d.bolt.Begin(writable)
		return err
	})
	if errors.Is(err, ErrDamaged) {
		return nil, d.giveUp(err)
	}
	return tx, err
}

// giveUp makes all later calls return err.
func (d *DB) giveUp(err error) error {
	d.hurt.CompareAndSwap(nil, &err)
	return err
}

// update runs fn and writes the new seal.
func update(tx *Tx, fn func(*Tx) error) error {
	b := tx.bolt.Bucket(sealBucket)
	var err error
	if tx.seal, err = decodeSeal(b.Get(sealKey)); err != nil {
		return tx.damaged(err)
	}
	if err := fn(tx); err != nil {
		return err
	}
	return b.Put(sealKey, Wrap(sealBucket, sealKey, tx.seal.encode()))
}

// CopyTo writes the current content to another file.
func (d *DB) CopyTo(file string) error {
	return d.View(func(tx *Tx) error { return tx.bolt.CopyFile(file, 0o600) })
}

// Guard turns the panics that bbolt causes on a damaged file into a *DamagedError. This includes reading after
// the end of the memory map. A timeout of the file lock also matches ErrInUse.
func Guard(file string, fn func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if p := recover(); p != nil {
			err = &DamagedError{File: file, Err: fmt.Errorf("%v", p)}
		}
	}()
	if err = fn(); errors.Is(err, bbolterrors.ErrTimeout) {
		return fmt.Errorf("%s: %w (%w)", file, ErrInUse, err)
	}
	return err
}
