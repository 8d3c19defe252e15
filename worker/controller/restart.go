package controller

import (
	"context"
	"time"

	"github.com/botnode/botnode/fsm"
)

// A worker is restarted by way of an offer. Each supervisor keeps one copy offered, and the replicated state starts
// an offered copy when the active one has crashed (stop.go reports that) or is to be replaced (deploy.go).

const (
	// After a copy has failed, the next offer waits for firstBackoff. The wait doubles up to lastBackoff.
	firstBackoff = 250 * time.Millisecond
	lastBackoff  = 30 * time.Second
	// backoffMemory is the time without a failure after which the wait is the first again.
	backoffMemory = 5 * time.Minute
)

func (s *supervisorConn) step(ctx context.Context) {
	consumer := s.host.consumer(s.ref)
	if s.offered {
		s.followOffer(&consumer)
	}
	if consumer.Version != s.version { // whoever asks for a restart has changed something
		s.version, s.backoff, s.notBefore = consumer.Version, 0, time.Time{}
	}
	switch {
	case s.leaves.Load() > 0 || s.evicted.Load():
		s.leave(ctx, &consumer)
	case !s.offered && s.fresh() && time.Now().After(s.notBefore):
		s.makeOffer(ctx)
	}
}

// followOffer starts the offered copy when the state says so, and notices when the offer is taken away.
func (s *supervisorConn) followOffer(consumer *fsm.Consumer) {
	cp, there := consumer.Copy(s.offer)
	switch {
	case there && cp.State == fsm.CopyOffered:
		return
	case there && cp.State < fsm.CopyStopping:
		s.start(cp)
	case there:
		s.host.forget(s.offer)
	default:
		s.host.forget(s.offer)
		if s.recovered.Swap(false) || time.Since(s.notBefore) > backoffMemory {
			s.backoff = 0
		}
		s.backoff = min(max(2*s.backoff, firstBackoff), lastBackoff)
		s.notBefore = time.Now().Add(s.backoff)
	}
	s.offer, s.offered = 0, false
}

func (s *supervisorConn) makeOffer(ctx context.Context) {
	s.user = s.botUser(ctx)
	if s.user == 0 {
		s.notBefore = time.Now().Add(time.Second)
		return
	}
	if s.offer == 0 {
		s.offer = s.host.newID()
	}
	res, err := s.host.apply(ctx, &fsm.Offer{ConsumerRef: s.ref, Copy: fsm.Copy{
		ID: s.offer, Node: s.host.o.Backend.Self(), Supervisor: s.settings.Supervisor, Where: s.settings.Name,
		WantsStandby: s.settings.Standby, Exclusive: s.settings.Exclusive,
	}})
	s.offered = err == nil && res.Code == fsm.OK
	if !s.offered {
		s.notBefore = time.Now().Add(time.Second)
	}
}

func (s *supervisorConn) start(cp fsm.Copy) {
	c := newCopy(s.host, s.ref, cp.ID, s.settings)
	c.supervisor, c.standby = s, cp.Standby
	key := c.issueKey(s.user)
	s.mu.Lock()
	s.copies[c.id] = c
	s.mu.Unlock()
	c.start(key)
}

// withdraw removes the offer, before the end of a copy would start it.
func (s *supervisorConn) withdraw() {
	if s.offer != 0 {
		_, _ = s.host.apply(s.host.ctx, &fsm.UpdateCopy{ConsumerRef: s.ref, ID: s.offer, State: fsm.CopyGone})
		s.host.forget(s.offer) // so a failure is left to the sweep
	}
}
