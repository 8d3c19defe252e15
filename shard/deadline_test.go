package shard

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestDeadline(t *testing.T) {
	for name, tt := range map[string]struct {
		looked, ended bool
		after         time.Duration
		want          error
		hangs         bool
	}{
		"in time":                 {},
		"late":                    {after: time.Minute, want: context.DeadlineExceeded},
		"hangs":                   {looked: true, after: time.Hour, want: context.DeadlineExceeded, hangs: true},
		"ended":                   {looked: true, ended: true, want: context.Canceled},
		"ended, first seen later": {ended: true, after: time.Hour, want: context.Canceled},
	} {
		synctest.Test(t, func(t *testing.T) {
			var hangs atomic.Bool
			want := time.Now().Add(time.Minute)
			c := newDeadlineContext(t.Context(), want, time.Second, func() { hangs.Store(true) })
			defer c.end()
			if tt.looked {
				c.Done()
			}
			if tt.ended {
				c.end()
			}
			time.Sleep(tt.after)
			synctest.Wait()
			if at, _ := c.Deadline(); !errors.Is(c.Err(), tt.want) || !at.Equal(want) || hangs.Load() != tt.hangs {
				t.Errorf("%s: %v with the deadline %v, hangs: %v", name, c.Err(), at, hangs.Load())
			}
			if tt.want != nil {
				<-c.Done()
			}
		})
	}
}

func TestDeadlineIsPutOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		c := newDeadlineContext(t.Context(), start.Add(time.Second), time.Second, func() {})
		defer c.end()
		derived, cancel := context.WithCancel(c)
		defer cancel()
		if !c.extend(start.Add(time.Minute)) || c.extend(start.Add(2*time.Second)) {
			t.Error("a deadline is to move forward only")
		}
		<-derived.Done()
		if took := time.Since(start); took != time.Minute || c.extend(start.Add(time.Hour)) {
			t.Errorf("it has ended after %v, or was moved after its end", took)
		}
		for _, err := range []error{c.Err(), derived.Err(), context.Cause(c)} {
			if !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("it has ended with %v", err)
			}
		}
	})
}

func TestDeadlineIsPaused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		c := newDeadlineContext(t.Context(), start.Add(3*time.Second), time.Second, func() { t.Error("abandoned") })
		time.Sleep(time.Second)
		c.pause()
		c.pause()
		for range 2 {
			time.Sleep(5 * time.Minute)
			if at, _ := c.Deadline(); c.Err() != nil || time.Until(at) != 2*time.Second {
				t.Errorf("%v, and %v left", c.Err(), time.Until(at))
			}
			c.resume()
		}
		<-c.Done()
		if paused := c.end(); paused != 10*time.Minute || time.Since(start) != paused+3*time.Second {
			t.Errorf("it has ended after %v, of which %v were paused", time.Since(start), paused)
		}
	})
}

func TestPausesOfARunAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begun := time.Now()
		c := newDeadlineContext(t.Context(), begun.Add(time.Minute), time.Second, func() {})
		defer c.end()
		c.pause()
		<-time.After(10 * time.Minute)
		c.resume()
		c.pause()
		<-c.Done()
		if took := time.Since(begun); took != time.Minute+longestPause {
			t.Errorf("it ends after %v", took)
		}
	})
}
