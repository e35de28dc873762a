package peers

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestAnOpenHelloDelaysAnAcknowledgementOnlyBriefly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fleet{"top": {delay: 5 * time.Millisecond}, "leaf": {parent: "top"}}
		f.start(t)
		time.Sleep(4500 * time.Millisecond) // virtual

		ended := make(chan error)
		go func() { ended <- f["top"].beats.WaitApplied(t.Context(), "leaf", 7) }()
		time.Sleep(502 * time.Millisecond) // the regular hello of the leaf has just begun

		loadedAt := time.Now()
		f["leaf"].applied.Store(7)
		f["leaf"].beats.Acknowledge()
		if err := <-ended; err != nil || time.Since(loadedAt) > 2*ackDelay {
			t.Errorf("the wait ends after %s with %v", time.Since(loadedAt), err)
		}
	})
}
