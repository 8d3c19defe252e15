package proxy

import (
	"context"
	"time"

	"github.com/botnode/botnode/fsm"
)

// touch reports to the cluster that a client's session is alive, and how far it has got. Its fields are those of
// fsm.TouchClient.
type touch struct {
	bot, sid string
	attach   uint64
	seq      int64
	through  int64
	until    int64
}

const (
	// touchQueue bounds the touches that wait to be proposed.
	touchQueue = 4096
	// touchWorkers bounds the touches that are being proposed. Those share one entry of the log.
	touchWorkers = 64
	touchTimeout = 5 * time.Second
)

// toucher queues touches for the cluster. If the queue is full, a touch is dropped. A later heartbeat makes up for
// that, since a session outlives many heartbeats.
type toucher struct{ queue chan *touch }

// add queues a touch, and reports whether it has. It does nothing if x is nil or the queue is full.
func (t *toucher) add(x *touch) bool {
	if x == nil {
		return false
	}
	select {
	case t.queue <- x:
		return true
	default:
		return false
	}
}

// startTouches starts the goroutines that propose the queued touches. They end with the server.
func (s *Server) startTouches() {
	s.touches.queue = make(chan *touch, touchQueue)
	for range touchWorkers {
		s.wg.Go(func() {
			for {
				select {
				case t := <-s.touches.queue:
					s.reportTouch(t)
				case <-s.ctx.Done():
					return
				}
			}
		})
	}
}

func (s *Server) reportTouch(t *touch) {
	ctx, cancel := context.WithTimeout(s.ctx, touchTimeout)
	defer cancel()
	// The result is ignored: the feed sees in the state whether this connection still has the session.
	_, _ = s.o.Backend.Apply(ctx, func(*fsm.State) fsm.Command {
		return &fsm.TouchClient{
			Bot: t.bot, SID: t.sid, Attach: t.attach, Seq: t.seq, Through: t.through, Until: t.until,
		}
	})
}

// endSession is called when the connection has ended. If the client has closed its session for good, it tells the
// cluster so. Otherwise it reports the session's position, so that a RESUME needs only the journal after that position.
func (c *conn) endSession(e *ending) {
	s := c.stored()
	switch {
	case s == nil:
		return
	case !e.clientGone || !e.code.EndsSession():
		c.s.touches.add(s.numbers.position())
		return
	}
	cmd := &fsm.CloseClient{Bot: s.client.Bot, SID: s.sid, Attach: s.attach}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(c.ctx), touchTimeout)
	defer cancel()
	// If this fails, the session expires later.
	_, _ = c.s.o.Backend.Apply(ctx, func(*fsm.State) fsm.Command { return cmd })
}
