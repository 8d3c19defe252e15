package shard

import (
	"context"
	"errors"
	"testing"
	"time"
)

func TestLazyDeadline(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		left          time.Duration
		looked, ended bool
		want          error
	}{
		"in time":                 {left: time.Hour},
		"late":                    {left: -time.Hour, want: context.DeadlineExceeded},
		"ended":                   {left: time.Hour, looked: true, ended: true, want: context.Canceled},
		"ended, first seen later": {left: -time.Hour, ended: true, want: context.Canceled},
	} {
		c := &lazyDeadline{parent: t.Context(), at: time.Now().Add(tt.left)}
		if tt.looked {
			c.Done()
		}
		if tt.ended {
			c.end()
		}
		if at, _ := c.Deadline(); !errors.Is(c.Err(), tt.want) || !at.Equal(c.at) {
			t.Errorf("%s: %v with the deadline %v, want %v", name, c.Err(), at, tt.want)
		}
	}
}
