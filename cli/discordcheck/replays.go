package discordcheck

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/shard/protocol"
)

const (
	// downtime is how long a session is left without a connection: enough for a single node's restart.
	downtime = 15 * time.Second
	// manyEvents exceeds the 100 that Discord once said it keeps for a bot in one guild (api-docs#24).
	manyEvents = 120
)

// readEvents causes n events, and returns a session that has read them but hasn't confirmed them in a heartbeat. If a
// low rate limit makes that take too long, there are fewer than n events.
func (c *checker) readEvents(ctx context.Context, n int) (*session, error) {
	s, err := c.sessions.live(ctx)
	if err != nil {
		return nil, err
	}
	for began := time.Now(); n > 0 && time.Since(began) < nonceAge; n-- {
		edit, err := c.causeEvent(ctx)
		if err != nil {
			return nil, err
		}
		if _, err := s.conn.await(ctx, timeout, edit); err != nil {
			return nil, fmt.Errorf("the event of an edit: %w", err)
		}
	}
	return s, nil
}

// replay resumes s from the sequence number after. Discord has to send again every later event that s has read, in the
// same order and under the same numbers. replay returns the number of those events.
func (c *checker) replay(ctx context.Context, s *session, after int64, idle time.Duration) (int, error) {
	want := slices.DeleteFunc(slices.Clone(s.conn.received().events), func(e event) bool { return e.seq <= after })
	if err := c.sessions.resume(ctx, s, after, idle); err != nil {
		return len(want), required("RESUME", err)
	}
	if n := countMissing(want, s.conn.received().events); n > 0 {
		return len(want), failf("RESUME succeeded, but %d of %d events were missing or changed", n, len(want))
	}
	return len(want), nil
}

func countMissing(want, got []event) (missing int) {
	for _, w := range want {
		i := slices.IndexFunc(got, func(e event) bool { return e.seq == w.seq && e.fingerprint == w.fingerprint })
		if i < 0 {
			missing++
			continue
		}
		got = got[i:]
	}
	return missing
}

// resumeDropped drops a connection and resumes its session, as happens after a node's death.
func (c *checker) resumeDropped(ctx context.Context) (string, error) {
	s, err := c.readEvents(ctx, 2)
	if err != nil {
		return "", err
	}
	if err := s.conn.heartbeat(ctx); err != nil {
		return "", required("a heartbeat with an earlier number", err)
	}
	s.conn.cut()
	missed, err := c.causeEvent(ctx)
	if err != nil {
		return "", err
	}
	if err := pause.For(ctx, downtime); err != nil {
		return "", err
	}
	if _, err := c.replay(ctx, s, s.committed.Load(), 0); err != nil {
		return "", err
	}
	if _, err := s.conn.await(ctx, timeout, missed); err != nil {
		return "", required("the event from the time without a connection", err)
	}
	return fmt.Sprintf("after %s without a connection, read and missed events were replayed", downtime), nil
}

// resumeConnected does what a shard's next owner does while the previous one is still connected.
func (c *checker) resumeConnected(ctx context.Context) (string, error) {
	s, err := c.readEvents(ctx, 2)
	if err != nil {
		return "", err
	}
	old := s.conn
	if _, err := c.replay(ctx, s, s.committed.Load(), protocol.DefaultTiming().Prepare); err != nil {
		return "", err
	}
	if err := c.requireEvent(ctx, s, "an event after the second RESUME"); err != nil {
		return "", err
	}
	err = old.until(ctx, timeout, func(got received) bool { return got.ended != nil })
	if errors.Is(err, errSilent) {
		return "", failf("the second connection got the events, but the first was still open after %s", timeout)
	}
	return fmt.Sprintf("a second connection took over; the first: %v", old.received().ended), err
}

// requireEvent causes an event, and fails if s doesn't get it.
func (c *checker) requireEvent(ctx context.Context, s *session, step string) error {
	edit, err := c.causeEvent(ctx)
	if err != nil {
		return err
	}
	if _, err := s.conn.await(ctx, timeout, edit); err != nil {
		return required(step, err)
	}
	return nil
}

// replayMany asks for events that Discord has two reasons to forget: they are many, and a heartbeat has confirmed them.
func (c *checker) replayMany(ctx context.Context) (string, error) {
	c.Prompt("the next checks take two minutes")
	s, err := c.readEvents(ctx, manyEvents)
	if err != nil {
		return "", err
	}
	after := s.committed.Load()
	s.commit()
	if err := s.conn.heartbeat(ctx); err != nil {
		return "", fmt.Errorf("a heartbeat: %w", err)
	}
	s.conn.cut()
	n, err := c.replay(ctx, s, after, 0)
	switch instead, ok := errors.AsType[gatewayError](err); {
	case instead.invalid:
		return fmt.Sprintf("a replay of %d events was refused, not shortened: %v", n, instead), nil
	case ok: // a node would try again
		return "", fmt.Errorf("RESUME: %w", instead)
	}
	return fmt.Sprintf("a replay of %d events was complete; Discord's limit wasn't reached", n), err
}

func (c *checker) compareNumbers(context.Context) (string, error) {
	var steps, skips int
	for _, conn := range c.sessions.conns {
		events := conn.received().events
		for i := 1; i < len(events); i++ {
			last := events[i-1]
			e := events[i]
			// The sequence number of RESUMED isn't documented.
			if e.kind == discord.EventResumed || last.kind == discord.EventResumed {
				continue
			}
			if e.seq <= last.seq {
				return "", failf("event number %d followed number %d", e.seq, last.seq)
			}
			steps++
			skips += int(e.seq - last.seq - 1)
		}
	}
	return fmt.Sprintf("the numbers of %d events rose, and skipped %d", steps, skips), nil
}
