package syncer

import (
	"reflect"
	"testing"
	"time"

	"github.com/gatesync/gatesync/syncer/loop"
)

func TestDefaultsFillOnlyZeroFieldsOfTheLoop(t *testing.T) {
	c := Config{Self: "a", Loop: loop.Config{Burst: time.Hour, Drafts: true}}
	c.setDefaults()

	want := loop.DefaultConfig("a", "")
	want.Burst = time.Hour
	want.Drafts = true
	want.Ignore = c.Ignore
	c.Loop.LocalTarget = nil // functions are never equal
	if !reflect.DeepEqual(c.Loop, want) {
		t.Errorf("the loop gets %+v, want %+v", c.Loop, want)
	}
}

func TestCompleteSettingsOfTheLoopKeepTheirZeros(t *testing.T) {
	c := Config{Loop: loop.DefaultConfig("", "")}
	c.Loop.JoinPortion = 0
	c.setDefaults()

	if c.Loop.JoinPortion != 0 {
		t.Errorf("JoinPortion is %d, want 0, which means all", c.Loop.JoinPortion)
	}
}
