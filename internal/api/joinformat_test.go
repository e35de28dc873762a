package api

import (
	"slices"
	"testing"

	"github.com/gatesync/gatesync/cluster"
)

// survivorLog is a log of some format, whose only member knows format 7.
type survivorLog struct {
	joinLog
	format uint32
}

func (l survivorLog) Format() uint32          { return l.format }
func (survivorLog) Members() []cluster.Member { return []cluster.Member{{ID: "alive", Format: 7}} }

// A joiner omits the settings that the oldest listed member would refuse.
func TestAReplacedMemberIsListedWithTheFormatOfTheLog(t *testing.T) {
	addresses := func() []cluster.Member { return []cluster.Member{{ID: "alive"}, {ID: "replaced"}} }
	for _, format := range []uint32{6, 7} {
		s := joinServer{cfg: JoinConfig{Log: survivorLog{format: format}, Addresses: addresses}}
		var got []uint32
		for _, m := range s.knownMembers() {
			got = append(got, m.GetFormat())
		}
		if want := []uint32{7, format}; !slices.Equal(got, want) {
			t.Errorf("formats %v, want %v", got, want)
		}
	}
}
