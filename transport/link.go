package transport

import (
	"context"
	"errors"
	"io"
	"syscall"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/base/pause"
)

// LinkState is what is known of a watched peer.
type LinkState int

const (
	// Up means that the peer's process answers.
	Up LinkState = iota + 1
	// Dead means that the process which was Up is certainly gone. Its link has ended, and either a newer incarnation
	// has answered the redial, or the redial was refused. A refusal is proof, because the process listens for as long
	// as it lives.
	Dead
	// Lost means that the peer is silent for an unknown reason: a hung process, a cut cable, a firewall. The same
	// incarnation may be Up again later.
	Lost
)

// String names the state.
func (s LinkState) String() string {
	return [...]string{"unknown", "up", "dead", "lost"}[s]
}

// LinkEvent reports a change of a watched peer. If the state is Lost and the peer was never Up, Peer.Incarnation is 0.
// If the state is Dead, the event names an incarnation that was Up.
type LinkEvent struct {
	Peer  Peer
	State LinkState
	At    time.Time // when the cause was seen: for Dead, the end of the link
	Err   error     // the cause, nil for Up
	// Since is when a peer that was Up stopped answering. It is accurate to half the interval between pings, and
	// exact if the link ended. It is zero for Up.
	Since time.Time
}

// linkTiming holds the intervals of a link. Detecting a death doesn't depend on them.
type linkTiming struct {
	ping       time.Duration // interval between pings
	silence    time.Duration // silence after which the link is Lost
	cut        time.Duration // silence after which the connection is closed and redialed
	backoffMin time.Duration
	backoffMax time.Duration
}

var defaultTiming = linkTiming{
	ping: 200 * time.Millisecond, silence: 600 * time.Millisecond, cut: 5 * time.Second,
	backoffMin: 10 * time.Millisecond, backoffMax: 250 * time.Millisecond,
}

// link watches the peer at one address. It keeps a connection to the peer, pings it, and reports each change of the
// peer's LinkState.
type link struct {
	t      *Transport
	addr   string
	id     string
	cancel context.CancelFunc
	called chan struct{} // capacity 1; holds a token if the peer has connected to this node

	// The fields below belong to the link's goroutine.
	peer   Peer      // the peer as it was last seen Up
	state  LinkState // the state that was last reported, 0 at first
	remote string    // socket address of the last connection
	ended  time.Time // when the last connection ended
	since  time.Time // when the peer stopped answering; zero while it is Up
}

// Watch keeps a link to the node id at addr, across the node's restarts, until Unwatch. Watching an address again under
// another id replaces the earlier watch.
func (t *Transport) Watch(addr, id string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	old := t.links[addr]
	watchedAlready := old != nil && old.id == id
	if t.closing || watchedAlready {
		return
	}
	if old != nil {
		old.cancel()
	}
	ctx, cancel := context.WithCancel(t.ctx)
	l := &link{t: t, addr: addr, id: id, cancel: cancel, called: make(chan struct{}, 1), peer: Peer{ID: id, Addr: addr}}
	t.links[addr] = l
	t.wg.Go(func() { l.run(ctx) })
}

// Unwatch ends the watch of addr. An event that is already being delivered may
// still arrive.
func (t *Transport) Unwatch(addr string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if l := t.links[addr]; l != nil {
		l.cancel()
		delete(t.links, addr)
	}
}

// run dials and monitors in turn.
func (l *link) run(ctx context.Context) {
	defer l.cancel()
	wait := l.t.timing.backoffMin
	resets := 0
	for ctx.Err() == nil {
		conn, err := l.connect(ctx)
		if err == nil {
			l.remote = conn.conn.RemoteAddr().String()
			l.up(conn.conn.peer)
			err = l.monitor(ctx, conn)
			if ctx.Err() == nil {
				l.t.log.Debug("connection to a peer closed", zap.String("peer", l.id), zap.Error(err))
			}
			l.ended = time.Now()
			wait = l.t.timing.backoffMin
			resets = 0
			continue // the immediate redial distinguishes a death from a broken connection
		}
		if ctx.Err() != nil {
			return
		}
		if l.state == Up && isReset(err) && resets < maxResets {
			// A dying process closes its descriptors one after another, so a dial may still get into its listener's
			// queue and then be reset. Dial again to get a clear answer.
			resets++
			_ = pause.For(ctx, time.Duration(resets)*100*time.Microsecond)
			continue
		}
		l.down(err)
		if l.awaitRedial(ctx, wait) {
			wait = l.t.timing.backoffMin
			continue
		}
		wait = min(2*wait, l.t.timing.backoffMax)
	}
}

// awaitRedial waits before the next dial. It returns true early if the peer connects to this node, which shows that
// the peer is listening.
func (l *link) awaitRedial(ctx context.Context, wait time.Duration) (called bool) {
	timer := time.NewTimer(wait)
	defer timer.Stop()
	select {
	case <-l.called:
		return true
	case <-timer.C:
	case <-ctx.Done():
	}
	return false
}

// skipBackoff makes the link to a peer that has just connected skip its backoff.
func (t *Transport) skipBackoff(p Peer) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if l := t.links[p.Addr]; l != nil && l.id == p.ID {
		select {
		case l.called <- struct{}{}:
		default:
		}
	}
}

// maxResets bounds the quick redials after a reset, to about 20 ms in all.
const maxResets = 20

// connect returns the connection to the link's address, which it shares with Call.
func (l *link) connect(ctx context.Context) (*clientConn, error) {
	ctx, cancel := context.WithTimeout(ctx, l.t.timing.silence)
	defer cancel()
	conn, err := l.t.connect(ctx, l.addr)
	if err == nil {
		err = expect(l.id, conn.conn.peer, l.addr)
	}
	if err != nil {
		return nil, err
	}
	return conn, nil
}

// up reports Up, preceded by Dead for the previous incarnation if there was one.
func (l *link) up(p Peer) {
	if l.state == Up && l.peer.Incarnation == p.Incarnation {
		return // our connection was cut, the process lives
	}
	if l.peer.Incarnation != 0 && l.state != Dead && p.Incarnation > l.peer.Incarnation {
		l.report(Dead, l.ended, errNewIncarnation)
	}
	l.peer = p
	l.report(Up, time.Now(), nil)
}

var errNewIncarnation = errors.New("the peer has restarted")

// down reports a failed dial. The peer is Dead if it was Up and its address refuses connections, and Lost otherwise.
func (l *link) down(err error) {
	if l.state == Dead {
		return
	}
	switch {
	case l.peer.Incarnation != 0 && isRefused(err) && l.socketRefuses():
		l.report(Dead, l.ended, err)
	case l.state != Lost:
		l.report(Lost, time.Now(), err)
	}
}

func isRefused(err error) bool { return errors.Is(err, syscall.ECONNREFUSED) }

// socketRefuses reports whether the exact socket address of the last connection refuses. A name may resolve to several
// addresses, and the refusal may have come from one that isn't the peer's.
func (l *link) socketRefuses() bool {
	if l.remote == l.addr {
		return true
	}
	ctx, cancel := context.WithTimeout(l.t.ctx, l.t.timing.silence)
	defer cancel()
	c, err := l.t.opts.Network.DialContext(ctx, "tcp", l.remote)
	if err == nil {
		_ = c.Close()
	}
	return isRefused(err)
}

// report records the link's new state, and passes it to Options.OnLink.
func (l *link) report(s LinkState, at time.Time, err error) {
	if l.state == Lost && s == Up {
		l.t.endStuck(l.addr, l.t.timing.ping)
	}
	l.state = s
	if s == Up {
		l.since = time.Time{}
	} else if l.since.IsZero() {
		l.since = l.ended
	}
	if l.t.opts.OnLink != nil {
		l.t.opts.OnLink(LinkEvent{Peer: l.peer, State: s, At: at, Err: err, Since: l.since})
	}
}

// isReset reports whether err is how a handshake ends when its listener closes.
func isReset(err error) bool {
	return errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE) ||
		errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
}

// errSilent ends a connection on which nothing was heard for too long.
var errSilent = errors.New("timed out waiting for the peer's heartbeat")

// monitor pings the peer until the connection ends. It reports Lost while no frame arrives, and Up when a frame arrives
// again.
//
// A silent connection is kept for a while, so that a paused peer can simply continue. But the peer may answer a probe
// on another connection while it stays silent on this one. Then the network was down, and this connection is waiting
// for the kernel to retransmit, so monitor closes it.
func (l *link) monitor(ctx context.Context, c *clientConn) error {
	tick := time.NewTimer(pause.Next(l.t.timing.ping))
	defer tick.Stop()
	// Silence is counted in ticks, not by the clock: a pause of this process
	// must not look like a pause of the peer.
	var heard uint64
	silent := time.Duration(0)
	heardAt := time.Now() // the last tick that found new frames
	var probe <-chan bool // the result of the probe in flight, while the link is Lost
	probeAnswered := false
	for {
		select {
		case <-c.closed:
			return c.err
		case <-ctx.Done():
			return ctx.Err()
		case answer := <-probe:
			// Decide at the next tick, which sees any frames that arrived together with the probe's answer.
			probe = nil
			probeAnswered = answer && l.state == Lost
			continue
		case <-tick.C:
			tick.Reset(pause.Next(l.t.timing.ping))
		}
		if n := c.heard.Load(); n != heard {
			heard = n
			heardAt = time.Now()
			silent = 0
			probeAnswered = false
			if l.state == Lost {
				l.report(Up, time.Now(), nil)
			}
		}
		if silent >= l.t.timing.silence && l.state == Up {
			// The peer answered the ping before heardAt, and not the one at heardAt.
			l.since = heardAt.Add(-l.t.timing.ping / 2)
			l.report(Lost, time.Now(), errSilent)
		}
		if silent > l.t.timing.cut || probeAnswered {
			_ = c.conn.Close()
			<-c.closed
			l.t.limitNextAnswers(l.addr, l.t.timing.silence)
			return errSilent
		}
		if l.state == Lost && probe == nil {
			probe = l.probe(ctx)
		}
		_ = c.w.answer(frameHeader{typ: framePing}, nil)
		silent += l.t.timing.ping
	}
}

// probe dials the peer on a new connection, and reports whether anything answered. A refused dial counts as an answer.
func (l *link) probe(ctx context.Context) <-chan bool {
	answered := make(chan bool, 1)
	if !l.t.spawn(func() {
		_, err := l.t.Probe(ctx, l.addr)
		answered <- err == nil || isRefused(err)
	}) {
		return nil
	}
	return answered
}
