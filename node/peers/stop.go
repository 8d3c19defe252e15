package peers

import (
	"context"
	"time"

	"github.com/botnode/botnode/fsm"
)

// StopKind is the kind of the request by which a process says that it is about to end as planned.
const StopKind = "stop"

// announceTimeout is how long a node that doesn't answer may delay another's stop.
const announceTimeout = 500 * time.Millisecond

// BeginStop records that this process has been told to stop, so that other nodes no longer count on its vote.
func (p *Peers) BeginStop() { p.stopping.Store(true) }

// Stopping reports whether BeginStop was called.
func (p *Peers) Stopping() bool { return p.stopping.Load() }

// AnnounceStop tells the other nodes that this process ends as planned. They couldn't tell otherwise: a link closes in
// the same way after a crash. Gossip would be too late for that, and the log needs a quorum.
func (p *Peers) AnnounceStop(ctx context.Context, self fsm.NodeRef) {
	ctx, cancel := context.WithTimeout(ctx, announceTimeout)
	defer cancel()
	p.Each(func(_, addr string) {
		// A node that misses it only reports the stop as a death.
		_, _ = p.Ask(ctx, addr, Request{Kind: StopKind, ID: self.ID, Incarnation: self.Inc})
	})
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
