package controller

import (
	"context"
	"time"

	"github.com/botnode/botnode/internal/pause"
	"github.com/botnode/botnode/worker/link"
)

const (
	beatEvery = link.BeatMS * time.Millisecond
	// freshFor is how long one look at the node's contact counts. After a longer pause the process may have been
	// suspended, and its copies replaced.
	freshFor = time.Second
)

// fresh reports whether the copies may act: the node is in contact, and knows whether they have been replaced.
func (s *supervisorConn) fresh() bool {
	until := s.freshUntil.Load()
	return until != nil && time.Now().Before(*until) && s.host.o.Contact() == nil
}

// beat sends the beats, and keeps fresh up to date.
func (s *supervisorConn) beat(ctx context.Context) {
	for {
		begun, fresh := time.Now(), s.fresh()
		if !fresh {
			s.freshUntil.Store(nil)
			fresh = s.catchUp(ctx)
		}
		wait := retryAfter
		if fresh {
			until := begun.Add(freshFor)
			s.freshUntil.Store(&until)
			wait = beatEvery
		}
		s.send(link.Message{Op: link.OpBeat, Fresh: fresh})
		if s.remote() && s.revoked() {
			_ = s.conn.Close()
		}
		if pause.For(ctx, pause.Next(wait)) != nil {
			return
		}
	}
}

// catchUp applies what the node has missed, and kills the copies that were replaced meanwhile.
func (s *supervisorConn) catchUp(ctx context.Context) (ok bool) {
	ctx, cancel := context.WithTimeout(ctx, freshFor/2)
	defer cancel()
	if s.host.o.Contact() != nil || s.host.o.Backend.Sync(ctx) != nil {
		return false
	}
	copies := s.running() // first: the state has had each of them
	consumer := s.host.consumer(s.ref)
	for _, c := range copies {
		if _, there := consumer.Copy(c.id); !there {
			s.send(link.Message{Op: link.OpStop, Copy: c.id, Kill: true, Why: whyRemoved})
		}
	}
	s.wake.raise()
	return true
}
