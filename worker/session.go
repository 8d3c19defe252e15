package worker

import (
	"cmp"
	"context"
	"errors"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/pause"
	"github.com/botnode/botnode/worker/link"
)

// Why the supervisor ends a link.
var (
	errLeft     = errors.New("worker handover is complete")
	errSilent   = errors.New("the node stopped responding")
	errStale    = errors.New("can't hand over to a replacement worker: the node has lost contact with its cluster")
	errLeaveEnd = errors.New("timed out handing over to a replacement worker")
)

// session is one link with its copies. The goroutine in run owns it.
type session struct {
	*nodeLink
	conn   *link.Conn
	copies map[uint64]*process
	ended  chan link.Message // each copy sends one

	heard  time.Time // the node's last message
	stale  bool      // the node's last beat wasn't fresh
	paused time.Time // since when the copies are; zero while they run
}

func newSession(l *nodeLink, conn *link.Conn) *session {
	return &session{
		nodeLink: l, conn: conn, heard: time.Now(),
		copies: make(map[uint64]*process), ended: make(chan link.Message),
	}
}

// run obeys the node until the link ends. No copy is left when it returns.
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
	_ = x.conn.Close()
	for range orders { // waits for the reader
	}
	for range len(x.copies) {
		<-x.ended
	}
	err = cmp.Or(err, broken)
	switch {
	case errors.Is(err, errLeft), x.s.ctx.Err() != nil:
	case len(x.copies) == 0:
		x.log.Info("connection to the node closed", zap.Error(err))
	default:
		x.log.Warn("connection to the node closed; killed the workers that used it",
			zap.String("code", "worker_link"), zap.Error(err))
	}
}

// serve returns why the link is to end, or nil if orders was closed or the supervisor is.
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
		case <-silence.C:
			if x.forwarder != nil { // the supervisor's own node can only be slow
				err = errSilent
			}
		case <-leaving:
			leaving, err = nil, x.leave()
		case <-hurrying:
			hurrying, err = nil, x.leave()
			drain := time.Duration(x.s.o.Settings.DrainTimeoutMS) * time.Millisecond
			overdue = time.After(drain + x.s.o.times.grace + x.s.o.times.margin)
		case <-overdue:
			err = errLeaveEnd
		case <-x.s.ctx.Done():
		}
	}
	return err
}

func (x *session) leave() error {
	if err := x.s.ctx.Err(); err != nil { // Close isn't an order to leave
		return err
	}
	return x.conn.Send(link.Message{Op: link.OpLeave})
}

// handle carries out a message of the node. One that it doesn't know is from a newer version, and is ignored.
func (x *session) handle(ctx context.Context, m link.Message) error {
	x.heard = time.Now()
	switch m.Op {
	case link.OpBeat:
		x.stale = !m.Fresh
		x.pauseOrResume()
	case link.OpStart:
		x.start(ctx, m)
	case link.OpStop:
		x.stop(m)
	case link.OpLeft:
		return errLeft
	}
	return nil
}

func (x *session) start(ctx context.Context, m link.Message) {
	if x.copies[m.Copy] != nil {
		return
	}
	p := x.s.newProcess()
	x.copies[m.Copy] = p
	if !x.paused.IsZero() {
		p.Pause()
	}
	go func() {
		why := p.run(ctx, x.url, m, x.log)
		x.ended <- link.Message{
			Op: link.OpEnded, Copy: m.Copy, Why: why, ExitCode: p.exitCode, Stack: p.lastOutput, LastLines: p.lastLines,
		}
	}()
}

func (x *session) stop(m link.Message) {
	switch p := x.copies[m.Copy]; {
	case p == nil: // its end has crossed the order
	case m.Kill:
		p.kill()
	default:
		p.stop()
	}
}

func (x *session) beat() error {
	x.pauseOrResume()
	stuck := x.s.leaving.Err() != nil && !x.paused.IsZero()
	if stuck && (len(x.copies) == 0 || time.Since(x.paused) >= x.s.o.times.stale) {
		return errStale
	}
	return x.conn.Send(link.Message{Op: link.OpBeat})
}

// pauseOrResume lets the copies run only while the node says that it is fresh.
func (x *session) pauseOrResume() {
	pause := x.stale || time.Since(x.heard) >= x.s.o.times.pause
	if pause == !x.paused.IsZero() {
		return
	}
	x.paused = time.Time{}
	if pause {
		x.paused = time.Now()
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
