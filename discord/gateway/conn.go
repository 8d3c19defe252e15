package gateway

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"sync"
	"time"

	"github.com/gorilla/websocket"
	"go.uber.org/zap"

	"github.com/botnode/botnode/discord"
)

// Errors of Send. After ErrClosed the payload may have been sent; after the others it wasn't.
var (
	// ErrClosed means that the connection ended before the payload was written.
	ErrClosed = errors.New("gateway connection closed")
	// ErrPayloadTooLarge means that the payload has more than MaxPayload bytes. Discord would close the connection for
	// it, with the code 4002.
	ErrPayloadTooLarge = errors.New("gateway payload exceeds 4096 bytes")
	// ErrPayload means that the data is not JSON.
	ErrPayload = errors.New("gateway payload is not JSON")
	// ErrOpcode means an opcode that only the connection itself may send.
	ErrOpcode = errors.New("this gateway opcode can't be sent by application code")
)

// Conn is one connection to the gateway, from the handshake to its Closed report. It does the I/O that a Machine asks
// for.
//
// Two goroutines serve it. The reader, which is the goroutine that calls Run, reads, steps the machine and calls the
// Sink. The writer owns the timer and every write, so that a heartbeat waits neither for the Sink nor for more than one
// write in progress.
type Conn struct {
	opts  Options
	token secret
	log   *zap.Logger
	ws    *websocket.Conn
	rx    *receiver
	start time.Time

	mu        sync.Mutex // guards what follows; held for a step, never across I/O or a call
	machine   *Machine
	paused    time.Duration // total length of the finished pauses, in which nothing could be read
	sinkSince time.Duration // when the present call of the Sink began, or never
	armed     time.Duration // when the writer's timer will fire
	urgent    urgent

	kick  chan struct{} // capacity 1: there is something urgent, or an earlier deadline
	sends chan *request // taken by the writer when the limit allows
	over  chan struct{} // closed when nothing more will be written
	wrote sync.WaitGroup
}

// urgent is what the writer has to write before anything else: a heartbeat, IDENTIFY or RESUME, and a close frame.
type urgent struct {
	beat   bool
	orders [][]byte
	close  bool
}

// Dial makes the TCP, TLS and WebSocket connection. ctx bounds the handshake only.
func Dial(ctx context.Context, o Options) (*Conn, error) {
	o, err := o.withDefaults()
	if err != nil {
		return nil, err
	}
	addr, err := o.address()
	if err != nil {
		return nil, err
	}
	ws, err := openWebSocket(ctx, o, addr)
	if err != nil {
		return nil, err
	}
	c := &Conn{
		opts: o, token: secret(o.Token), log: o.Logger, ws: ws, start: time.Now(),
		rx: &receiver{ws: ws, limit: o.MaxMessage},
		machine: NewMachine(Config{
			HelloTimeout: o.HelloTimeout, ReadyTimeout: o.ReadyTimeout,
			ResumedTimeout: o.ResumedTimeout, CloseTimeout: o.CloseTimeout,
			Jitter: o.Jitter(),
		}),
		sinkSince: never,
		kick:      make(chan struct{}, 1),
		sends:     make(chan *request),
		over:      make(chan struct{}),
	}
	c.opts.Token = ""
	return c, nil
}

// Run serves the connection until it ends. It returns after Closed was reported
// and both goroutines have ended. It is called once.
func (c *Conn) Run() {
	stop := make(chan struct{})
	c.wrote.Go(func() { c.write(stop) })
	// Record the reason first, before the writer fails on the closed socket.
	c.apply(Input{Kind: InFail, Closure: c.read()}, nil)
	close(stop)
	close(c.over)
	c.wrote.Wait()
	c.apply(Input{Kind: InEnded}, nil)
}

// Resume has RESUME (op 6) sent. A call of Resume or Identify is an order. Only the first order after Hello, or after
// an InvalidSession, takes effect. An order before Hello is held until then.
func (c *Conn) Resume(sid string, seq int64) {
	c.order(InResume, discord.OpResume, resumeData{Token: string(c.token), SessionID: sid, Seq: seq})
}

// Identify has IDENTIFY (op 2) sent, under the same conditions as Resume. The caller is responsible for Discord's
// limits on IDENTIFY.
func (c *Conn) Identify(p Identify) {
	c.order(InIdentify, discord.OpIdentify, identifyData(string(c.token), p))
}

func (c *Conn) order(kind InputKind, op discord.Opcode, data any) {
	b, err := encodeOrder(op, data)
	if err != nil {
		// Discord would close the connection with 4002, now and at every retry.
		c.apply(Input{Kind: InFail, Closure: Closure{
			Cause: CauseOrder, Err: err, Verdict: discord.VerdictFatal,
		}}, nil)
		return
	}
	c.apply(Input{Kind: kind, Order: b}, nil)
}

// Drop ends TCP without a close frame, so that the session lives. It can be
// called at any time, from any goroutine, repeatedly, and does not wait.
func (c *Conn) Drop() { c.apply(Input{Kind: InDrop}, nil) }

// CloseSession closes with 1000, which ends the session for good. Events that
// arrive after it are not reported.
func (c *Conn) CloseSession() { c.apply(Input{Kind: InCloseSession}, nil) }

// CatchUp sends an extra heartbeat. Discord's answer comes after everything that it had sent until then, and is
// reported to a CatchUpSink. Call CatchUp only a few times a minute: it uses the part of the send limit that is
// reserved for heartbeats.
func (c *Conn) CatchUp() { c.apply(Input{Kind: InCatchUp}, nil) }

// State is the present state, for status pages.
func (c *Conn) State() State {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.machine.State()
}

// endTCP closes the socket without a close frame.
func (c *Conn) endTCP() { closeSocket(c.ws.NetConn()) }

// closeSocket closes a connection without a TLS alert, whose write could block.
func closeSocket(nc net.Conn) {
	if t, ok := nc.(*tls.Conn); ok {
		nc = t.NetConn()
	}
	_ = nc.Close()
}

func (c *Conn) now() time.Duration { return time.Since(c.start) }

// moment reads the clock. c.mu is held.
func (c *Conn) moment(now time.Duration) Moment {
	paused := c.paused
	if c.sinkSince != never && now > c.sinkSince {
		paused += now - c.sinkSince
	}
	return Moment{Now: now, Paused: paused}
}

// apply steps the machine and does what it asks for. f is the frame that the
// input came from, if any. Reports come only from inputs of the reader, so the
// Sink is only ever called on the reader's goroutine.
func (c *Conn) apply(in Input, f *frame) {
	c.mu.Lock()
	at := c.moment(c.now())
	before := c.machine.State()
	outs := c.machine.Step(at, in)
	var first Output
	var rest []Output
	if len(outs) > 0 {
		first = outs[0]
		rest = append(rest, outs[1:]...)
	}
	wake := c.queueOutputs(outs)
	// The writer also waits for Live, to take sends, and for earlier deadlines.
	if c.machine.State() != before || c.machine.NextDeadline(at.Paused) < c.armed {
		wake = true
	}
	reports := f != nil || in.Kind == InEnded
	if reports {
		c.sinkSince = at.Now
	}
	c.mu.Unlock()
	if wake {
		c.wake()
	}
	c.perform(first, in, f)
	for _, o := range rest {
		c.perform(o, in, f)
	}
	if reports {
		c.mu.Lock()
		c.paused += c.now() - c.sinkSince
		c.sinkSince = never
		c.mu.Unlock()
	}
}

// queueOutputs queues the writer's outputs in c.urgent. It runs under the same lock as the step, so that two
// goroutines cannot reorder them. c.mu is held.
func (c *Conn) queueOutputs(outs []Output) (wake bool) {
	for i := range outs {
		switch outs[i].Do {
		case DoBeat:
			if c.urgent.beat {
				c.machine.MergeBeats()
			}
			c.urgent.beat = true
		case DoResume, DoIdentify:
			b, _ := outs[i].Order.([]byte)
			c.urgent.orders = append(c.urgent.orders, b)
		case DoClose:
			c.urgent.close = true
		default:
			continue
		}
		wake = true
	}
	return wake
}

func (c *Conn) wake() {
	select {
	case c.kick <- struct{}{}:
	default:
	}
}

// perform does one output. c.mu is not held.
func (c *Conn) perform(o Output, in Input, f *frame) {
	switch o.Do {
	case DoDispatch:
		c.opts.Sink.Dispatch(Dispatch{
			Seq: f.seq, Type: in.Type, Data: c.rx.arena.copy(f.data), Deep: f.deep, Fields: f.fields,
		})
	case DoHello:
		c.opts.Sink.Hello(o.Duration)
	case DoInvalid:
		c.opts.Sink.InvalidSession(o.Resumable)
	case DoReconnect:
		c.opts.Sink.Reconnect()
	case DoLatency:
		c.opts.Sink.Latency(o.Duration)
	case DoOther:
		if s, ok := c.opts.Sink.(OpSink); ok {
			s.Op(f.op, f.data)
		}
	case DoCaughtUp:
		if s, ok := c.opts.Sink.(CatchUpSink); ok {
			s.CaughtUp()
		}
	case DoClosed:
		c.opts.Sink.Closed(o.Closure)
	case DoDrop:
		c.endTCP()
	case DoIgnore:
		c.log.Debug("ignored an unexpected HELLO, or an unexpected request to identify or resume",
			zap.Int("kind", int(in.Kind)))
	}
}
