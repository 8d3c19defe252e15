// Package clock (not public API) checks a node's wall clock against those of the other voters. A timer that has fired
// and a key that has expired can't be taken back, so no single clock decides that their time has come.
//
// The package never sets the machine's clock. docs/design/timers.md gives the reasons.
package clock

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/botnode/botnode/internal/base/pause"
)

const (
	// pollEvery is the pause between two readings of the other clocks. The monotonic clock carries a reading forward.
	pollEvery = 5 * time.Second
	// pollRetry replaces pollEvery while fewer than a majority of the clocks have been read. pollSkewed replaces it
	// while the clocks disagree.
	pollRetry  = 100 * time.Millisecond
	pollSkewed = time.Second
	// askTimeout bounds the time that a reading takes, and so how far the reading can be off. It must be below
	// tolerance.
	askTimeout = time.Second
)

// Options configure a Clock.
type Options struct {
	// Voters returns the ids of the other voters.
	Voters func() []string
	// Ask returns the time by another node's machine.
	Ask func(ctx context.Context, id string) (time.Time, error)
	// OnPoll is called after each round of readings, with the zero Fault if this node's clock is right.
	OnPoll func(Fault)
}

// Clock is a node's view of the time. Its methods are safe for concurrent use.
type Clock struct {
	o       Options
	started time.Time     // the origin of the monotonic time
	jumped  chan struct{} // capacity 1: this machine's clock has jumped

	mu   sync.Mutex // guards view
	view view
}

// New returns a Clock. It knows only this machine's time until Follow runs.
func New(o Options) *Clock {
	return &Clock{o: o, started: time.Now(), jumped: make(chan struct{}, 1), view: view{others: map[string]*track{}}}
}

// read calls f with the view as of now.
func (c *Clock) read(f func(v *view)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	if c.view.advance(now.Sub(c.started), now) {
		select {
		case c.jumped <- struct{}{}:
		default:
		}
	}
	f(&c.view)
}

// Now returns the machine's time or, if a majority agrees on another one, that time.
func (c *Clock) Now() (t time.Time) {
	c.read(func(v *view) { t, _ = v.now() })
	return t
}

// Reached returns a time that a majority of the clocks has reached. That time is Now while the clocks agree, and never
// later than Now. It is the zero time while too few clocks have been read. sure is true if a majority agrees on the
// time, and has done so for a while.
func (c *Clock) Reached() (t time.Time, sure bool) {
	c.read(func(v *view) { t, sure = v.reached() })
	return t, sure
}

// Follow reads the other voters' clocks until ctx ends.
func (c *Clock) Follow(ctx context.Context) {
	// Voters come and go between two rounds: a new one raises the majority.
	wait := pollSkewed
	var (
		voters []string
		last   time.Time
		wrong  bool
	)
	for {
		if now := c.o.Voters(); wrong || !slices.Equal(now, voters) || time.Since(last) >= pollEvery {
			voters = now
			last = time.Now()
			fault, enough := c.poll(ctx, voters)
			c.o.OnPoll(fault)
			wrong = fault != Fault{} || !enough
			wait = pollSkewed
			if !enough {
				wait = pollRetry
			}
		}
		select {
		case <-time.After(pause.Next(wait)):
		case <-c.jumped:
			wrong = true
		case <-ctx.Done():
			return
		}
	}
}

// poll reads the voters' clocks. The last reading of a node that doesn't answer stays in use. enough is true if a
// majority has ever been read.
func (c *Clock) poll(ctx context.Context, voters []string) (fault Fault, enough bool) {
	c.read(func(v *view) {
		v.voters = 1 + len(voters)
		maps.DeleteFunc(v.others, func(id string, _ *track) bool { return !slices.Contains(voters, id) })
	})
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	var wg sync.WaitGroup
	for _, id := range voters {
		wg.Go(func() {
			sent := time.Now()
			theirs, err := c.o.Ask(ctx, id)
			c.read(func(v *view) {
				// A later answer means that this process was paused.
				if err == nil && time.Since(sent) <= askTimeout {
					v.observe(id, theirs)
				}
			})
		})
	}
	wg.Wait()
	c.read(func(v *view) {
		fault = v.fault()
		enough = 1+len(v.others) >= v.majority()
	})
	return fault, enough
}
