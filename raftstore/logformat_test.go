package raftstore

import (
	"errors"
	"path/filepath"
	"reflect"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"
)

// TestEntriesAreStoredAsInFormat1 compares an entry with the bytes
// that raft-boltdb v2.3.1 stored for it, because existing logs contain such entries.
func TestEntriesAreStoredAsInFormat1(t *testing.T) {
	t.Parallel()
	const want = "\x86\xaaAppendedAt\xaf\x01\x00\x00\x00\x0e\xe19\xb4\xbf\x00\x00\x00Y\xff\xff" +
		"\xa4Data\xa4data\xaaExtensions\xa4seal\xa5Index\a\xa4Term\x03\xa4Type\x00"
	file := filepath.Join(t.TempDir(), "log")
	b, err := openBolt(file, false)
	if err != nil {
		t.Fatal(err)
	}
	entry := raft.Log{Index: 7, Term: 3, Type: raft.LogCommand, Data: []byte("data"), Extensions: []byte("seal"),
		AppendedAt: time.Date(2026, 3, 4, 5, 6, 7, 89, time.UTC)}
	var read raft.Log
	if err := errors.Join(b.StoreLog(&entry), b.GetLog(7, &read), b.Close()); err != nil {
		t.Fatal(err)
	}
	db, err := bbolt.Open(file, 0o600, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	err = db.View(func(tx *bbolt.Tx) error {
		if got := string(tx.Bucket([]byte("logs")).Get([]byte{0, 0, 0, 0, 0, 0, 0, 7})); got != want {
			t.Errorf("stored as\n%q, not as\n%q", got, want)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if !reflect.DeepEqual(read, entry) {
		t.Errorf("read %+v; stored %+v", read, entry)
	}
}
