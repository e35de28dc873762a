// Package delta makes content small for a receiver that has something similar. It is
// pure: it neither opens files nor uses the network. Packages fallback and
// fallback/target call it.
//
// # Three ways
//
//   - Against and Restore are for two ends that both have the old version. The new one
//     is compressed with zstd, with the old one as raw dictionary. A dictionary reaches
//     back DictLimit bytes at most, so this is for small versions. For versions of any
//     size, PatchOver copies the runs of bytes that package fallback/blocks has found.
//   - Sign, Encode and Patch are for an old version that only the receiver has. The
//     receiver cuts it into chunks at places that depend on the content (FastCDC), and
//     sends short sums of them (the signature). The sender refers to the chunks that
//     are in the new version, too. The new bytes are compressed with zstd. For small
//     files the old bytes serve as the dictionary, as deflate does it in `rsync -z`.
//     A Group compresses the new bytes of many small files together instead.
//   - Pack and Unpack are for a receiver that has nothing similar. They use zstd alone.
//
// # What it promises
//
//   - Patch(old, Encode(Sign(old), new)) returns new, unless two chunks have the same
//     sum of 48 bits, or of 24 in a brief signature. The caller must therefore compare
//     the digest of the result, and send the whole content if it differs.
//   - Whatever the input is, no more memory is allocated and no more output is written
//     than the caller allows. Every decoder is told the size of its result, and fails
//     with ErrMalformed before it exceeds it.
//
// A Codec keeps encoders and decoders for reuse, because creating one takes up to 17
// ms. It is safe for concurrent use.
package delta
