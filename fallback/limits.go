package fallback

import (
	"time"

	"github.com/gatesync/gatesync/manifest"
)

// Bounds for one stream. Both ends keep them, and end the stream of a peer that does
// not.
const (
	maxPiece      = 256 << 10 // data in one message
	eagerBytes    = 64 << 10  // a batch of at most this size is sent in one message, without an offer
	smallBlob     = 1 << 20   // larger blobs have a lane of their own
	maxBatchBlobs = 1024      // blobs in one batch or one request
	maxBatchBytes = 8 << 20   // content of a batch of small blobs
	maxBlob       = manifest.MaxSize

	minShareReaders = 2 // fewer nodes than this are sent the content directly, because a parcel for one reader saves nothing

	maxOpenBatches = 32 // offered and not yet answered, per lane
	maxTransfers   = 64 // to one peer at a time, those in the background included

	fetchChunk    = 1024    // blobs per request; as many again may be under way
	fetchBytes    = 8 << 20 // the same in bytes of content
	fetchPeers    = 4       // nodes asked at a time, unless more are needed
	maxKeepalives = 600     // consecutive messages that only say that the peer is still working; about ten minutes
)

// limits are the timeouts of a Push. Tests shorten them.
type limits struct {
	stallTimeout  time.Duration // an expected answer that makes no progress for so long ends the stream
	switchTimeout time.Duration // the same for a fetch, while another node may have the blob or it may arrive another way
	idleTimeout   time.Duration // an unused lane closes its stream
	maxFlush      time.Duration // a receiver says "still working" about one flush for so long
}

func defaultLimits() limits {
	return limits{stallTimeout: 10 * time.Second, switchTimeout: 3 * time.Second, idleTimeout: 5 * time.Minute, maxFlush: time.Minute}
}
