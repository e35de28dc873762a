package sealed

import (
	"encoding/binary"
	"fmt"
	"hash/crc64"
)

// trailer is the length of the checksum that follows each value.
const trailer = 8

var table = crc64.MakeTable(crc64.ECMA)

// checksum covers the bucket, the key and the value. It detects accidents. It is no protection against a
// program that writes the file on purpose.
func checksum(bucket, key, value []byte) uint64 {
	// crc64 takes eight bytes at a time only from pieces of 64 bytes, so short ones are joined.
	const joined = 256
	b := make([]byte, 8, 2*joined)
	binary.LittleEndian.PutUint32(b, uint32(len(bucket)))
	binary.LittleEndian.PutUint32(b[4:], uint32(len(key)))
	n := min(len(value), joined)
	b = append(append(append(b, bucket...), key...), value[:n]...)
	return crc64.Update(crc64.Checksum(b, table), table, value[n:])
}

// wrap appends a value's checksum to a copy of it.
func wrap(bucket, key, value []byte) (stored []byte, sum uint64) {
	sum = checksum(bucket, key, value)
	stored = make([]byte, 0, len(value)+trailer)
	return binary.LittleEndian.AppendUint64(append(stored, value...), sum), sum
}

// unwrap removes the checksum. ok is false if it does not match. The value is a part of stored.
func unwrap(bucket, key, stored []byte) (value []byte, sum uint64, ok bool) {
	if len(stored) < trailer {
		return nil, 0, false
	}
	value = stored[: len(stored)-trailer : len(stored)-trailer]
	sum = binary.LittleEndian.Uint64(stored[len(value):])
	return value, sum, sum == checksum(bucket, key, value)
}

// Wrap returns a copy of a value with the checksum of its bucket, its key and itself.
func Wrap(bucket, key, value []byte) []byte {
	stored, _ := wrap(bucket, key, value)
	return stored
}

// Unwrap removes the checksum that Wrap has added. ok is false if it does not match.
func Unwrap(bucket, key, stored []byte) (value []byte, ok bool) {
	value, _, ok = unwrap(bucket, key, stored)
	return value, ok
}

// Checksum returns the checksum that Wrap adds, of a value in two parts.
func Checksum(bucket, key, head, rest []byte) uint64 {
	return crc64.Update(checksum(bucket, key, head), table, rest)
}

// seal describes the whole content of a file: the number of all values and the sum of their checksums.
// The sum does not depend on the order of the changes.
type seal struct{ count, sum uint64 }

// The seal has its own bucket and key.
var (
	sealBucket = []byte("seal")
	sealKey    = []byte("seal")
)

func (s *seal) add(sum uint64)  { s.count++; s.sum += sum }
func (s *seal) drop(sum uint64) { s.count--; s.sum -= sum }

func (s seal) encode() []byte {
	b := binary.LittleEndian.AppendUint64(nil, s.count)
	return binary.LittleEndian.AppendUint64(b, s.sum)
}

func decodeSeal(stored []byte) (seal, error) {
	b, _, ok := unwrap(sealBucket, sealKey, stored)
	if !ok || len(b) != 16 {
		return seal{}, fmt.Errorf("its seal cannot be read")
	}
	return seal{count: binary.LittleEndian.Uint64(b), sum: binary.LittleEndian.Uint64(b[8:])}, nil
}
