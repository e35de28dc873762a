package backup

import (
	"errors"
	"strings"
	"testing"
)

func TestAnEncryptedBackupGetsAdvice(t *testing.T) {
	_, _, err := Read(strings.NewReader("-----BEGIN PGP MESSAGE-----\n"), nil)
	if !errors.Is(err, ErrDamaged) || !strings.Contains(err.Error(), "if it is encrypted or compressed, decode it first") {
		t.Errorf("the error is %v", err)
	}
}
