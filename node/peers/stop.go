package peers

import (
	"context"
	"time"

	"github.com/botnode/botnode/fsm"
)

// StopKind is the kind of the request by which a process says that it is about to end as planned.
const StopKind = "stop"

// MajorityStopKind is the kind of the request by which a process says that no majority is left after its stop.
const MajorityStopKind = "majority_stop"

// announceTimeout is how long a node that doesn't answer may delay another's stop.
const announceTimeout = 500 * time.Millisecond

// BeginStop records that this process has been told to stop, so that other nodes no longer count on its vote.
func (p *Peers) BeginStop() { p.stopping.Store(true) }

// Stopping reports whether BeginStop was called.
func (p *Peers) Stopping() bool { return p.stopping.Load() }

// AnnounceStop tells the other nodes that this process ends as planned. They couldn't tell otherwise: a link closes in
// the same way after a crash. Gossip would be too late for that, and the log needs a quorum.
func (p *Peers) AnnounceStop(ctx context.Context, self fsm.NodeRef) { p.announce(ctx, StopKind, self) }

// AnnounceMajorityStop tells the other nodes that the majority ends with this process.
func (p *Peers) AnnounceMajorityStop(ctx context.Context, self fsm.NodeRef) {
	p.announce(ctx, MajorityStopKind, self)
}

func (p *Peers) announce(ctx context.Context, kind string, self fsm.NodeRef) {
	ctx, cancel := context.WithTimeout(ctx, announceTimeout)
	defer cancel()
	p.Each(func(_, addr string) {
		// A node that misses it takes the stop for a death.
		_, _ = p.Ask(ctx, addr, Request{Kind: kind, ID: self.ID, Incarnation: self.Inc})
	})
}

// AnswerMajorityStop notes another node's AnnounceMajorityStop.
func (p *Peers) AnswerMajorityStop(_ context.Context, req Request) (Answer, error) {
	p.needed.Store(fsm.NodeRef{ID: req.ID, Inc: req.Incarnation}, true)
	return Answer{}, nil
}

// MajorityStops reports whether the majority is being shut down, or has been. A node that is merely cut off hears no
// such announcement. It holds until the state has the end of the announcing process, which only a new majority can
// commit.
func (p *Peers) MajorityStops(s *fsm.State) (stops bool) {
	for process := range p.needed.Range {
		ref, _ := process.(fsm.NodeRef)
		stops = stops || s.IsUp(ref)
	}
	return stops
}

// AnswerStop notes another node's AnnounceStop.
func (p *Peers) AnswerStop(_ context.Context, req Request) (Answer, error) {
	p.stopped.Store(req.ID, req.Incarnation)
	return Answer{}, nil
}

// Stopped reports whether a process has announced its end.
func (p *Peers) Stopped(peer fsm.NodeRef) bool {
	inc, ok := p.stopped.Load(peer.ID)
	return ok && inc == peer.Inc
}
