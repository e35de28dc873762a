package api

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gatesync/gatesync/internal/policy/repair"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func TestWaitOutlastsOnlyHalfAPair(t *testing.T) {
	for _, c := range []struct {
		held        string
		lasts, want time.Duration
	}{{"check", time.Hour, 0}, {repair.AwaitsPair, 30 * time.Second, 30 * time.Second}, {repair.AwaitsPair, time.Hour, pairTimeout}} {
		synctest.Test(t, func(t *testing.T) {
			begun := time.Now()
			_, err := untilPaired(t.Context(), func(context.Context) (*pb.WaitResponse, error) {
				if time.Since(begun) >= c.lasts {
					return &pb.WaitResponse{}, nil
				}
				return &pb.WaitResponse{Held: []string{c.held}}, nil
			})
			if took := time.Since(begun); err != nil || took != c.want {
				t.Errorf("%+v: waited for %v: %v", c, took, err)
			}
		})
	}
}
