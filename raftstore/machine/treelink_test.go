package machine

import (
	"testing"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/proto"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func TestTreeLinkNeedsItsFormatAndAPathInTheTree(t *testing.T) {
	for rest, valid := range map[string]bool{"certs": true, "certs/a": true, "": false, "certs/../a": false, "certs/.gatesync": false} {
		to := manifest.TreeLinkPrefix + rest
		e := manifest.Entry{Kind: manifest.Symlink, Mode: 0o777, Target: to, Size: int64(len(to)), Digest: manifest.DigestOf([]byte(to))}
		for _, supported := range []bool{false, true} {
			_, refused := parse([]*pb.Change{{Path: []byte("link"), New: proto.FromEntry(e)}}, supported)
			if (len(refused) == 0) != (valid && supported) {
				t.Errorf("%s, supported %t: refused %v", to, supported, refused)
			}
		}
	}
}
