package await

import (
	"context"
	"slices"
	"testing"
)

func TestAFullChannelTakesNothing(t *testing.T) {
	ch := make(chan int, 2)
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	Offer(ch, 1)
	if first, second := Send(t.Context(), ch, 2), Send(ended, ch, 3); !first || second {
		t.Errorf("Send returns %t with room, and %t without", first, second)
	}
	Offer(ch, 4)
	close(ch)
	if got := slices.Collect(Values(t.Context(), ch)); !slices.Equal(got, []int{1, 2}) {
		t.Errorf("the channel has %v", got)
	}
	if got := slices.Collect(Values(ended, make(chan int))); got != nil {
		t.Errorf("after the end of its context, Values yields %v", got)
	}
}
