package worker

import (
	"cmp"
	"context"
	"errors"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/worker/link"
)

// The reasons for which the supervisor ends a link.
var (
	errLeft     = errors.New("worker handover is complete")
	errSilent   = errors.New("the node stopped responding")
	errStale    = errors.New("can't hand over to a replacement worker: the node has lost contact with its cluster")
	errLeaveEnd = errors.New("timed out handing over to a replacement worker")
)

// session is one link (a connection from the supervisor to a node), together with the copies of the worker's program
// that the node has had started over it. It carries out the node's orders, and exchanges heartbeats with the node. The
// goroutine in run owns all fields.
type session struct {
	*nodeLink
	conn   *link.Conn
	copies map[uint64]*process // by the ID that the node has given them
	ended  chan link.Message   // each copy sends one message, when it has ended

	heardAt     time.Time // when the node's last message came
	stale       bool      // the node's last heartbeat said that the node is out of contact with its cluster
	leadsAlone  bool      // it said that the node is its cluster's only voter
	pausedSince time.Time // when the copies were paused; zero while they run
	leftAt      time.Time // when the supervisor first asked to leave

	watchdog      *watchdog       // nil until a copy needs it, and after it has failed
	watchdogActed <-chan struct{} // the watchdog's channel; nil until a copy needs it
}

func newSession(l *nodeLink, conn *link.Conn) *session {
	return &session{
		nodeLink: l, conn: conn, heardAt: time.Now(),
		copies: make(map[uint64]*process), ended: make(chan link.Message),
	}
}

// run obeys the node until the link ends. Then it kills the link's copies, and waits for their end.
func (x *session) run() {
	orders := make(chan link.Message)
	var broken error // set before orders is closed
	go func() {
		defer close(orders)
		for {
			var m link.Message
			m, broken = x.conn.Receive(0)
			if broken != nil {
				return
			}
			orders <- m
		}
	}()
	err := x.serve(orders)
	for _, p := range x.copies {
		p.kill()
	}
	if x.watchdog != nil {
		x.watchdog.close()
	}
	_ = x.conn.Close()
	for range orders { // waits for the reader
	}
	for range len(x.copies) {
		<-x.ended
	}
	err = cmp.Or(err, broken)
	endedAsPlanned := errors.Is(err, errLeft) || x.s.ctx.Err() != nil
	if endedAsPlanned {
		return
	}
	switch {
	case len(x.copies) == 0:
		x.log.Info("connection to the node closed", zap.Error(err))
	default:
		x.log.Warn("connection to the node closed; killed the workers that used it",
			zap.String("code", "worker_link"), zap.Error(err))
	}
}

// serve is the session's event loop. It returns why the link is to end. It returns nil if orders was closed, or if the
// supervisor was.
func (x *session) serve(orders <-chan link.Message) (err error) {
	ctx, cancel := context.WithCancel(x.s.ctx)
	defer cancel()
	beat := pause.NewTicker(link.BeatMS * time.Millisecond)
	defer beat.Stop()
	silence := time.NewTimer(x.s.o.times.silent)
	defer silence.Stop()
	leaving := x.s.leaving.Done()
	hurrying := x.s.hurrying.Done()
	var overdue <-chan time.Time
	for err == nil && x.s.ctx.Err() == nil {
		select {
		case m, ok := <-orders:
			if !ok {
				return nil
			}
			silence.Reset(x.s.o.times.silent)
			err = x.handle(ctx, m)
		case m := <-x.ended:
			delete(x.copies, m.Copy)
			err = x.conn.Send(m)
		case <-beat.C:
			err = x.beat()
		case <-x.watchdogActed:
			x.stale = true // the node's next heartbeat says whether the copies may go on
			x.pauseOrResume()
		case <-silence.C:
			if x.forwarder != nil { // only a remote node can be gone; the node in this process is merely slow
				err = errSilent
			}
		case <-leaving:
			leaving = nil // a closed channel would be chosen again and again
			x.leftAt = time.Now()
			err = x.leave()
		case <-hurrying:
			hurrying = nil
			err = x.leave()
			drain := time.Duration(x.inForce.Load().DrainTimeoutMS) * time.Millisecond
			overdue = time.After(drain + x.s.o.times.grace + x.s.o.times.margin)
		case <-overdue:
			err = errLeaveEnd
		case <-x.s.ctx.Done():
		}
	}
	return err
}

// leave asks the node to replace this supervisor's copies and stop them. The second request tells the node not to wait
// for a successor.
func (x *session) leave() error {
	if err := x.s.ctx.Err(); err != nil { // Close also ends leaving and hurrying, but is no order to leave
		return err
	}
	return x.conn.Send(link.Message{Op: link.OpLeave})
}

// handle carries out a message of the node. An unknown message is from a newer version of botnode, and is ignored.
func (x *session) handle(ctx context.Context, m link.Message) error {
	x.heardAt = time.Now()
	switch m.Op {
	case link.OpBeat:
		x.stale = !m.Fresh
		x.leadsAlone = m.LeadsAlone
		x.pauseOrResume()
	case link.OpSettings:
		x.inForce.Store(cmp.Or(m.Settings, &x.s.o.Settings))
	case link.OpStart:
		x.start(ctx, m)
	case link.OpStop:
		x.stop(m)
	case link.OpExplain:
		if p := x.copies[m.Copy]; p != nil {
			m.Why = p.explainChild()
		}
		return x.conn.Send(m)
	case link.OpLeft:
		return errLeft
	}
	return nil
}

// start starts the copy that the node asks for, unless it runs already.
func (x *session) start(ctx context.Context, m link.Message) {
	if x.copies[m.Copy] != nil {
		return
	}
	p := x.s.newProcess()
	x.copies[m.Copy] = p
	if !x.pausedSince.IsZero() {
		p.Pause()
	}
	go func() {
		why := p.run(ctx, x.nodeLink, m)
		x.ended <- link.Message{
			Op:        link.OpEnded,
			Copy:      m.Copy,
			Why:       why,
			ExitCode:  &p.exitCode,
			Stack:     p.lastOutput,
			LastLines: p.lastLines,
		}
	}()
}

func (x *session) stop(m link.Message) {
	p := x.copies[m.Copy]
	if p == nil { // the copy has ended while the order was on its way
		return
	}
	if m.Kill {
		p.kill()
	} else {
		p.stop()
	}
}

// beat sends a heartbeat to the node, unless the link is to be given up.
func (x *session) beat() error {
	x.pauseOrResume()
	x.feedWatchdog()
	if x.waitsInVainToLeave() {
		return errStale
	}
	return x.conn.Send(link.Message{Op: link.OpBeat, Usage: x.newUsage()})
}

// waitsInVainToLeave reports whether a supervisor that is leaving should stop waiting for its node. A node that is out
// of contact with its cluster can't have the copies replaced. It resumes them if they may save their data all the same.
func (x *session) waitsInVainToLeave() bool {
	if x.leftAt.IsZero() || x.pausedSince.IsZero() {
		return false
	}
	return len(x.copies) == 0 || min(time.Since(x.pausedSince), time.Since(x.leftAt)) >= x.s.o.times.stale
}

// isIrreplaceable reports whether no other node can take the copies over. The only voter can't lose its own copies. A
// remote supervisor may be cut off from it, and be replaced.
func (x *session) isIrreplaceable() bool { return x.leadsAlone && x.forwarder == nil }

// feedWatchdog names the processes that have to be paused if the supervisor freezes. It starts the watchdog for the
// first of them.
func (x *session) feedWatchdog() {
	var ids []int
	for _, p := range x.copies {
		if !x.isIrreplaceable() {
			ids = append(ids, p.signalIDs()...)
		}
	}
	var err error
	if x.watchdogActed == nil && len(ids) > 0 {
		acted := make(chan struct{}, 1)
		x.watchdogActed = acted
		x.watchdog, err = startWatchdog(x.s.o.times.frozen, acted)
	}
	if x.watchdog != nil {
		if err = x.watchdog.feed(ids); err != nil {
			x.watchdog.close()
			x.watchdog = nil
		}
	}
	if err != nil {
		x.log.Info("the worker won't be paused if this process freezes: that takes bash or BusyBox", zap.Error(err))
	}
}

// pauseOrResume lets the copies run only while the node keeps saying that it is in contact with its cluster. Otherwise
// the cluster may start the bot on another node, and both would run at once.
func (x *session) pauseOrResume() {
	pause := x.stale || (!x.isIrreplaceable() && time.Since(x.heardAt) >= x.s.o.times.pause)
	isPaused := !x.pausedSince.IsZero()
	if pause == isPaused {
		return
	}
	x.pausedSince = time.Time{}
	if pause {
		x.pausedSince = time.Now()
	}
	for _, p := range x.copies {
		if pause {
			p.Pause()
			x.log.Info("worker paused: lost contact with the cluster", zap.Int("pid", p.Group()))
		} else {
			p.Resume()
			x.log.Info("worker resumed", zap.Int("pid", p.Group()))
		}
	}
}
