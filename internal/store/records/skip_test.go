package records

import (
	"bytes"
	"errors"
	"testing"

	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func TestSkippedRecordsCountForTheDigest(t *testing.T) {
	whole := stream(t)
	damaged := bytes.Replace(whole, []byte("two"), []byte("twO"), 1)

	for _, buffer := range []int{16, 1024} {
		if err := skipAndCheck(t, whole, buffer); err != nil {
			t.Errorf("with a buffer of %d: %v", buffer, err)
		}
		if err := skipAndCheck(t, damaged, buffer); !errors.Is(err, ErrDigest) {
			t.Errorf("with a buffer of %d, a damaged record gives %v", buffer, err)
		}
	}
}

// skipAndCheck skips the two records of a stream, and checks its trailer.
func skipAndCheck(t *testing.T, written []byte, buffer int) error {
	t.Helper()
	r := NewReader(bytes.NewReader(written), buffer, 1024)

	var last pb.BackupRecord
	if err := errors.Join(r.Skip(2), r.Next(&last)); err != nil {
		t.Fatal(err)
	}
	return r.Check(last.GetTrailer().GetRecords(), last.GetTrailer().GetDigest())
}
