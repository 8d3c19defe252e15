package consensus

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// wire extends raft's network transport. Its methods and docs/design/consensus.md, "Replication traffic", describe the
// changes.
//
// Embedding the transport keeps its method RequestPreVote visible. Without that method raft would disable pre-votes,
// with only a log line, and a node that returns from a partition would disrupt a healthy cluster.
type wire struct {
	*raft.NetworkTransport
	layer *layer
	addr  raft.ServerAddress
	rpcs  chan raft.RPC
	push  *pusher
	// timeout is Options.RPCTimeout.
	timeout time.Duration
	// slowTrip is the time above which a round trip to a follower counts as slow.
	slowTrip time.Duration
	// hasManyVoters means that the leader and one follower are no majority: see slowLine.
	hasManyVoters atomic.Bool
	// pace is Timeouts.Pace.
	pace time.Duration
	// limits bounds the size of AppendEntries requests.
	limits    *appendLimits
	acks      *acks
	support   *support
	followers *followers
	// mutedUntil is the time before which no request is sent, or nil.
	mutedUntil atomic.Pointer[time.Time]
	// leaderCommit is the commit index in the last request of a leader that had one, also if raft has yet to take it.
	leaderCommit atomic.Uint64
	// follows reports whether this node is a follower in term.
	follows func(term uint64) bool
	// wanted reports whether this node still leads in term and still replicates to id.
	wanted func(term uint64, id raft.ServerID) bool
	// voted takes the time that a voter has needed to answer a request for its vote.
	voted func(took time.Duration)
	// durable waits until this node's entries up to an index are on its disk.
	durable func(index uint64) error

	once sync.Once
	done chan struct{}
	wg   sync.WaitGroup
}

var (
	_ raft.Transport   = (*wire)(nil)
	_ raft.WithPreVote = (*wire)(nil)
	_ raft.WithClose   = (*wire)(nil)
)

// connsPerPeer is how many idle connections raft keeps to each peer: one each for replication, heartbeats and votes.
const connsPerPeer = 3

// newWire starts the transport's listener, as raft's own constructor does.
func newWire(o Options, hl hclog.Logger, addrs raft.ServerAddressProvider,
	wanted func(term uint64, id raft.ServerID) bool, follows func(term uint64) bool, commit func() uint64,
) *wire {
	l := newLayer(o.Layer, o.Peer, o.RPCTimeout)
	w := &wire{
		layer: l, addr: raft.ServerAddress(o.Addr), rpcs: make(chan raft.RPC), done: make(chan struct{}),
		wanted: wanted, follows: follows, limits: newAppendLimits(), acks: newAcks(), followers: newFollowers(commit),
		timeout: o.RPCTimeout, pace: o.Timeouts.Pace, support: newSupport(),
		slowTrip: o.Timeouts.slowTrip(),
		NetworkTransport: raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
			ServerAddressProvider: addrs, Logger: hl, Stream: l, MaxPool: connsPerPeer,
			// A value of 1 turns pipelining off. With pipelining a follower can stay stuck while its heartbeats look
			// healthy, and large batches are slower.
			MaxRPCsInFlight:         1,
			Timeout:                 o.RPCTimeout,
			MsgpackUseNewTimeFormat: true,
		}),
	}
	w.push = newPusher(w, commit)
	w.wg.Go(w.push.run)
	return w
}

// pump passes incoming requests to receive, which delivers or answers them, until the wire is closed.
func (w *wire) pump(receive func(raft.RPC)) {
	for {
		select {
		case rpc := <-w.NetworkTransport.Consumer():
			w.received(rpc)
			receive(rpc)
		case <-w.done:
			return
		}
	}
}

// deliver hands a request to raft's main loop, unless the wire is closed first.
func (w *wire) deliver(rpc raft.RPC) {
	select {
	case w.rpcs <- rpc:
	case <-w.done:
	}
}

var errBusy = errors.New("this node's Raft loop is busy, probably with a write to its disk")

// offer is deliver for a request whose sender waits only for the timeout, and refuses the request after that. While the
// disk hangs, the first request would otherwise hold up all later ones, which may show that this node isn't needed.
func (w *wire) offer(rpc raft.RPC) {
	select {
	case w.rpcs <- rpc:
	case <-time.After(w.timeout):
		rpc.Respond(nil, errBusy)
	case <-w.done:
	}
}

// dispatch hands a request to raft's main loop, and waits for the answer. It reports false if the wire is closed first.
func (w *wire) dispatch(command any) (raft.RPCResponse, bool) {
	answer := make(chan raft.RPCResponse, 1)
	rpc := raft.RPC{Command: command, RespChan: answer}
	w.received(rpc)
	w.deliver(rpc)
	select {
	case a := <-answer:
		return a, true
	case <-w.done:
		return raft.RPCResponse{}, false
	}
}

// flush waits until raft's main loop has handled the requests that it was given before. It reports false if the wire is
// closed first. Raft answers a request of term 0 without acting on it.
func (w *wire) flush() bool {
	_, ok := w.dispatch(&raft.AppendEntriesRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}})
	return ok
}

// received records a leader's request before raft can accept it.
func (w *wire) received(rpc raft.RPC) {
	if req, ok := rpc.Command.(*raft.AppendEntriesRequest); ok && req.Term > 0 {
		w.support.note(req.Term)
		if req.LeaderCommitIndex > 0 {
			w.leaderCommit.Store(req.LeaderCommitIndex)
		}
	}
}

// SetHeartbeatHandler sets raft's handler that answers heartbeats outside the main loop, which may be waiting for the
// disk. The handler gets only heartbeats of the term in which this node follows. All other heartbeats go through the
// main loop, because they change the term. If the handler changed the term while the main loop was about to lead, the
// loop wouldn't notice. It would lead under its successor's term, and logs would diverge (hashicorp/raft issue 695).
func (w *wire) SetHeartbeatHandler(f func(raft.RPC)) {
	w.NetworkTransport.SetHeartbeatHandler(func(rpc raft.RPC) {
		w.received(rpc)
		if req, ok := rpc.Command.(*raft.AppendEntriesRequest); ok && w.follows(req.Term) {
			f(rpc)
			return
		}
		w.offer(rpc)
	})
}

// Consumer is where raft takes its requests from.
func (w *wire) Consumer() <-chan raft.RPC { return w.rpcs }

// LocalAddr returns the advertised address, not the listening address.
func (w *wire) LocalAddr() raft.ServerAddress { return w.addr }

// Close closes the transport and every connection, and waits for its goroutines.
func (w *wire) Close() error {
	var err error
	w.once.Do(func() {
		close(w.done)
		err = errors.Join(w.NetworkTransport.Close(), w.layer.Close())
		w.CloseStreams()
	})
	w.wg.Wait()
	return err
}

// unreachableWait is how often an unreachable follower is dialled.
const unreachableWait = 50 * time.Millisecond

// appendPortion sends a heartbeat or entries to a follower. It shortens req to what it has sent.
//
// It blocks and retries while the follower can't be dialed. Raft itself would back off for up to 10 s between attempts,
// even once the follower is back. A late request does no harm: it is idempotent, and is rejected if its term is over.
// Heartbeats aren't retried but fail at once, since the leader's lease depends on them.
//
// A heartbeat that would tell nothing new isn't sent, and counts as accepted. That can prolong the lease by
// Timeouts.Pace. But such a heartbeat can't pass a check of the leadership, which counts only requests that were sent:
// see acks.
func (w *wire) appendPortion(id raft.ServerID, target raft.ServerAddress,
	req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) error {
	send := func() error {
		sent := time.Now()
		err := w.NetworkTransport.AppendEntries(id, target, req, resp)
		if err != nil {
			return err
		}
		w.followers.answered(id, req, resp.Success, sent)
		w.followers.update(id, req.Term, func(p *Progress) {
			took := time.Since(sent)
			p.slow.note(took > w.slowLine(), isHeartbeat(req))
			if resp.Success && len(req.Entries) > 0 {
				p.slowAppends.note(took > slowAppend(req.Entries, w.slowTrip), true)
			}
		})
		if resp.Success {
			w.acks.note(id, req.Term, sent)
		}
		return nil
	}
	if isHeartbeat(req) {
		if w.acks.current(id, req.Term, w.pace) {
			*resp = raft.AppendEntriesResponse{Term: req.Term, Success: true}
			return nil
		}
		return w.request(send)
	}
	for {
		w.limits.truncate(id, req)
		w.push.sending(id, target, req)
		w.followers.update(id, req.Term, (*Progress).send)
		err := w.request(send)
		w.followers.update(id, req.Term, func(p *Progress) { p.sent(err, w.timeout) })
		w.push.answered(id, req, resp, err)
		if !errors.Is(err, errDial) {
			w.limits.sent(id, req, err)
			if n := len(req.Entries); err == nil && n > 0 {
				return w.durable(req.Entries[n-1].Index) // raft commits by this response: see parallelLog
			}
			return err
		}
		if !w.keepTrying(req.Term, id) {
			return err
		}
	}
}

// keepTrying pauses between two attempts, and reports whether this node still replicates to id in term.
func (w *wire) keepTrying(term uint64, id raft.ServerID) bool {
	select {
	case <-time.After(unreachableWait):
		return w.wanted(term, id)
	case <-w.done:
		return false
	}
}

// InstallSnapshot sends a snapshot to a follower. If the follower can't be dialed, InstallSnapshot returns its error
// only once the follower answers a heartbeat again. So raft sees few failures, and its backoff stays short. Raft then
// tries again with the newest snapshot.
func (w *wire) InstallSnapshot(id raft.ServerID, target raft.ServerAddress,
	req *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader,
) error {
	w.followers.update(id, req.Term, func(p *Progress) { p.Installing = true })
	err := w.NetworkTransport.InstallSnapshot(id, target, req, resp, data)
	w.followers.update(id, req.Term, func(p *Progress) {
		p.Installing = false
		if err == nil && resp.Success {
			p.Match = req.LastLogIndex
		}
	})
	if errors.Is(err, errDial) {
		failed := time.Now()
		for w.keepTrying(req.Term, id) {
			if w.followers.get(id, req.Term).Answered.After(failed) {
				break
			}
		}
	}
	return err
}

// RequestPreVote asks whether a vote would be given.
func (w *wire) RequestPreVote(id raft.ServerID, target raft.ServerAddress,
	req *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse,
) error {
	return w.request(func() error { return w.NetworkTransport.RequestPreVote(id, target, req, resp) })
}

// sendTimeoutNow tells a follower to start an election.
func (w *wire) sendTimeoutNow(id raft.ServerID) error {
	req := &raft.TimeoutNowRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}}
	// The transport resolves the id.
	return w.request(func() error { return w.TimeoutNow(id, "", req, new(raft.TimeoutNowResponse)) })
}

var errMuted = errors.New("this node is stepping down as leader")

// mute makes all requests fail for a time, as if no node could be dialed.
func (w *wire) mute(d time.Duration) {
	until := time.Now().Add(d)
	w.mutedUntil.Store(&until)
}

// request sends a request, unless this node is muted.
func (w *wire) request(send func() error) error {
	if until := w.mutedUntil.Load(); until != nil && time.Now().Before(*until) {
		return dialError{errMuted}
	}
	return retryDeadConn(send)
}

// endedWithin is the longest that a request takes to fail on a dead connection. A later failure has another cause.
const endedWithin = 500 * time.Millisecond

// retryDeadConn sends a request, and retries if the pooled connection turns out to be dead.
//
// Raft pools idle connections to each node. After a node's restart all of them are dead, and each fails one request.
// Raft counts such a failure as a refused vote, so a candidate could needlessly lose up to three elections. That is why
// there is one more attempt than the pool has connections. A failed dial isn't retried. Duplicates of raft's requests
// are harmless.
func retryDeadConn(send func() error) error {
	for range connsPerPeer {
		begun := time.Now()
		if err := send(); err == nil || errors.Is(err, errDial) || time.Since(begun) > endedWithin {
			return err
		}
	}
	return send()
}

func isHeartbeat(req *raft.AppendEntriesRequest) bool {
	return req.PrevLogEntry == 0 && req.PrevLogTerm == 0 && len(req.Entries) == 0 && req.LeaderCommitIndex == 0
}

// timeoutNow sends this node the message by which a leader appoints its successor. The node starts an election at once,
// without a pre-vote, and even nodes that still know a leader may vote for it.
func (w *wire) timeoutNow(ctx context.Context) error {
	answer := make(chan raft.RPCResponse, 1)
	rpc := raft.RPC{RespChan: answer, Command: &raft.TimeoutNowRequest{
		RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax},
	}}
	select {
	case w.rpcs <- rpc:
	case <-w.done:
		return ErrShutdown
	case <-ctx.Done():
		return fmt.Errorf("raft's main loop is busy: %w", ctx.Err())
	}
	select {
	case a := <-answer:
		return a.Error
	case <-w.done:
		return ErrShutdown
	case <-ctx.Done():
		return ctx.Err()
	}
}
