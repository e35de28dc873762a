package standby

import (
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/rollout/turn"
)

const loaded = "LoadState=loaded\nActiveState="

func TestConditionOfAService(t *testing.T) {
	for _, c := range []struct {
		asked    turn.Gateway
		shown    string
		pid      int
		stopping bool
		want     turn.Gateway
	}{
		{turn.Healthy, loaded + "active\nJob=\n", 7, false, turn.Healthy},
		{turn.Healthy, loaded + "inactive\nJob=\n", 7, false, turn.Foreign},
		{turn.Healthy, loaded + "inactive\nJob=\n", 7, true, turn.ShuttingDown},
		{turn.Silent, loaded + "inactive\nJob=\n", 7, false, turn.ShuttingDown},
		{turn.Silent, loaded + "failed\nJob=\n", 0, true, turn.Stopped},
		{turn.Silent, loaded + "inactive\nJob=412\n", 0, false, turn.Silent},
		{turn.Silent, loaded + "deactivating\nJob=412\n", 7, true, turn.ShuttingDown},
		{turn.Silent, "LoadState=not-found\nActiveState=inactive\n", 0, false, turn.Unknown},
		{turn.Silent, "", 0, false, turn.Unknown},
	} {
		s := service{shown: properties(c.shown), pid: c.pid}
		if got := s.condition(c.asked, c.asked.Answers(), c.stopping); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestObstacleOfAService(t *testing.T) {
	in := turn.Input{Now: time.Unix(1e9, 0), Wish: turn.Failover, Gateway: turn.ShuttingDown}
	killed, _ := turn.State{Phase: turn.Stopping}.Next(in)
	in.Now = in.Now.Add(time.Minute)
	on, off := properties(loaded+"active"), properties(loaded+"inactive")

	for name, c := range map[string]struct {
		service service
		state   turn.State
		want    turn.Obstacle
	}{
		"not asked yet":        {service{}, turn.State{}, turn.Clear},
		"in its unit":          {service{shown: on, pid: 7}, turn.State{}, turn.Clear},
		"started by hand":      {service{shown: off, pid: 7, outside: true}, turn.State{}, turn.Outside},
		"an orderly shutdown":  {service{shown: off, pid: 7, outside: true}, turn.State{Phase: turn.Stopping}, turn.Clear},
		"a kill has no effect": {service{shown: off, pid: 7, outside: true}, killed, turn.Survives},
		"an operator's stop":   {service{shown: properties(loaded + "deactivating")}, turn.State{Phase: turn.Waiting}, turn.Ending},
		"the stop is refused":  {service{shown: on, denied: true}, turn.State{Phase: turn.Draining}, turn.Denied},
		"show is refused":      {service{unit: "apim"}, turn.State{}, turn.Denied},
	} {
		in.Hazard = map[bool]turn.Obstacle{true: turn.Outside}[c.service.outside]
		if got, _ := c.service.obstacle(c.state, in); got != c.want {
			t.Errorf("%s: got %q", name, got)
		}
	}
}
