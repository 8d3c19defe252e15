package proxy

import (
	"context"
	"fmt"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gorilla/websocket"
	"go.uber.org/zap"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/worker/controller"
)

// Intervals and timeouts of a connection.
const (
	heartbeatInterval = 41250 * time.Millisecond
	// helloPause is the delay between the upgrade and HELLO, so that a client reads the two separately.
	helloPause = 50 * time.Millisecond
	// firstDeadline is the time allowed for the first heartbeat, and beatDeadline for each later one.
	firstDeadline = 45 * time.Second
	beatDeadline  = heartbeatInterval * 3 / 2
	// writeTimeout bounds a write: a client that doesn't read for this long is dropped.
	writeTimeout = 30 * time.Second
	// workerTimeout replaces both for a worker, which can't resume. worker/protocol decides how long it may block.
	workerTimeout = 25 * time.Hour
	// closeTimeout is how long a client may take to answer a close frame.
	closeTimeout = time.Second
	// actTimeout bounds an operation that waits for the cluster.
	actTimeout = 15 * time.Second
)

// conn is one gateway connection. A reader goroutine parses payloads. The loop does everything else, and
// is the only writer. Slow work runs in other goroutines, which hand their results to the loop.
type conn struct {
	s       *Server
	ws      *websocket.Conn
	cork    *corkConn
	pack    packer
	version int
	self    string // the address that the client used, for resume_gateway_url
	direct  string // the same for a worker
	addr    string // the client's address, for limits
	slot    *slot
	log     *zap.Logger

	stream     atomic.Pointer[controller.Stream] // of a client that catches up
	supervised atomic.Bool                       // it is a worker's, which can't go on at another node

	inbox   chan input
	results chan func()
	ends    chan *ending  // from other goroutines; if it is full, an ending is dropped and repeated later
	done    chan struct{} // closed when the loop has ended
	gone    chan struct{} // closed when the reader has ended
	ctx     context.Context
	cancel  context.CancelFunc
	wg      sync.WaitGroup // the loop's helper goroutines

	// Owned by the loop.
	phase   phase
	sess    *session
	burst   *burst
	asked   requests
	held    []frame         // commands received while the session was opening
	answers []*memberAnswer // requests for members that are being answered
	cmds    chan command    // to the worker that speaks to Discord; nil until it is needed
	over    *ending
	status  command // sets the presence of a copy, once it has taken over
	until   *time.Timer
	head    []byte // scratch
}

// phase is the state of a connection.
type phase uint8

const (
	waiting phase = iota // for IDENTIFY or RESUME
	opening              // waiting for the cluster
	sending              // READY and the guilds
	live                 // events; after a RESUME the missed ones first
)

// input is what the reader passes to the loop: a payload, or why reading ended.
type input struct {
	frame frame
	end   *ending
}

// always is a channel that is always ready.
var always = func() <-chan struct{} {
	c := make(chan struct{})
	close(c)
	return c
}()

// run serves the connection, and returns once it and all its goroutines have ended.
func (c *conn) run() {
	go c.read() // ends before hangUp does
	c.loop()
	close(c.done)
	c.cancel()
	c.hangUp()
	c.wg.Wait()
	c.pack.close()
	c.forget()
}

func (c *conn) loop() {
	defer c.recovered()
	c.until = time.NewTimer(c.s.o.times.identify)
	defer c.until.Stop()
	first := c.beforeHello()
	c.payload(discord.OpHello, fmt.Sprintf(`{"heartbeat_interval":%d,"_trace":["botnode"]}`,
		heartbeatInterval.Milliseconds()))
	if first != nil && c.over == nil {
		c.take(*first)
	}
	for c.over == nil {
		wake := c.advance()
		if c.over != nil {
			return
		}
		select {
		case in := <-c.inbox:
			c.take(in)
		case f := <-c.results:
			f()
		case e := <-c.ends:
			c.end(e)
		case <-c.until.C:
			if c.phase == waiting {
				c.end(closing(discord.CloseSessionTimedOut, "timed out waiting for IDENTIFY or RESUME"))
			}
		case <-wake:
		}
	}
}

// beforeHello delays HELLO: some clients lose a HELLO that arrives together with the upgrade response, and
// then wait forever. The delay ends early if the client sends something.
func (c *conn) beforeHello() (first *input) {
	pause := time.NewTimer(helloPause)
	defer pause.Stop()
	select {
	case <-pause.C:
	case in := <-c.inbox:
		return &in
	case <-c.ctx.Done():
	}
	return nil
}

func (c *conn) take(in input) {
	if in.end != nil {
		c.end(in.end)
		return
	}
	c.handle(in.frame)
}

// recovered confines a panic to this connection, which it ends.
func (c *conn) recovered() {
	if p := recover(); p != nil {
		c.log.Error("panic while serving a gateway client's connection", zap.String("code", "proxy_panic"),
			zap.Any("panic", p), zap.ByteString("stack", debug.Stack()))
		c.over = dropped("internal error; reconnect")
		c.forget() // an event may be half counted
	}
}

// stop ends the connection from outside its loop. The first reason counts.
func (c *conn) stop(e *ending) {
	select {
	case c.ends <- e:
	default:
	}
}

// end ends the connection, or only its session.
func (c *conn) end(e *ending) {
	switch s := c.stored(); {
	case c.over != nil, e.of != nil && (s == nil || e.of != &s.follower), e.settled && !c.established():
	case e.retract:
		c.forget()
		c.payload(discord.OpInvalidSession, "false")
	default:
		c.over = e
	}
}

// established reports whether the client has been sent READY or RESUMED.
func (c *conn) established() bool {
	s := c.stored()
	return c.sess != nil && (c.phase == sending || c.phase == live && (s == nil || !s.replay))
}

// forget detaches the session from the connection. The state keeps the session until it expires.
func (c *conn) forget() {
	c.phase = waiting
	c.burst = nil
	c.asked = nil
	c.held = nil
	c.answers = nil
	if s := c.stored(); s != nil {
		s.feed.remove(&s.follower)
		c.s.leave(s.feed)
		c.sess = nil
		c.until.Reset(c.s.o.times.identify)
	}
}

// runAsync runs f in a goroutine, and then runs the function that f returns in the loop.
func (c *conn) runAsync(f func(ctx context.Context) func()) {
	c.wg.Go(func() {
		ctx, cancel := context.WithTimeout(c.ctx, actTimeout)
		defer cancel()
		then := func() { c.end(dropped("internal error; reconnect")) }
		defer func() {
			if p := recover(); p != nil {
				c.log.Error("panic while handling a gateway client's request", zap.String("code", "proxy_panic"),
					zap.Any("panic", p), zap.ByteString("stack", debug.Stack()))
			}
			select {
			case c.results <- then:
			case <-c.done:
			}
		}()
		then = f(ctx)
	})
}

// handle answers a payload.
func (c *conn) handle(f frame) {
	switch f.op {
	case discord.OpHeartbeat:
		c.beat(f.d)
	case discord.OpIdentify, discord.OpResume:
		switch {
		case c.phase != waiting:
			c.end(closing(discord.CloseAlreadyAuthenticated, "this connection already has a session"))
		case f.op == discord.OpIdentify:
			c.identify(f.d)
		default:
			c.resume(f.d)
		}
	case discord.OpPresenceUpdate, discord.OpVoiceStateUpdate, discord.OpRequestGuildMembers,
		discord.OpRequestSoundboardSounds, discord.OpRequestChannelInfo:
		switch {
		case c.phase == opening:
			c.held = append(c.held, f) // bounded by the client's rate limit (maxSends)
			return
		case c.sess == nil:
			c.end(closing(discord.CloseNotAuthenticated, "not authenticated: send IDENTIFY or RESUME first"))
			return
		}
		c.command(f)
	default:
		c.end(closing(discord.CloseUnknownOpcode, "clients may not send this opcode"))
	}
}

// beat answers a heartbeat and keeps the session alive.
func (c *conn) beat(d []byte) {
	c.payload(discord.OpHeartbeatACK, "null")
	if c.sess != nil {
		c.allowKeyless(c.sess.client)
	}
	if s := c.stored(); s != nil {
		c.s.touches.add(s.touched(d, c.s.o.Backend.Wall()))
	}
}

// advance sends some of the pending output, and returns a channel to wait on before the next call.
func (c *conn) advance() <-chan struct{} {
	switch c.phase {
	case sending:
		c.sendGuilds()
		return always
	case live:
		more := c.sendMembers()
		if wake := c.sess.mode.send(c); !more {
			return wake
		}
		return always
	case waiting, opening:
	}
	return nil
}

// payload sends a payload other than a dispatch.
func (c *conn) payload(op discord.Opcode, d string) {
	c.write(nil, &body{d: appendPayload(nil, op, d), closed: true})
}

// dispatch sends an event with sequence number s.
func (c *conn) dispatch(event string, s int64, b *body) {
	c.head = appendHead(c.head[:0], event, s)
	c.write(c.head, b)
}

func (c *conn) write(head []byte, b *body) {
	if c.over != nil && c.over.quiet {
		return
	}
	p, err := c.pack.pack(head, b)
	if err != nil {
		c.log.Error("failed to compress an event", zap.String("code", "proxy_compress"), zap.Error(err))
		c.end(dropped("internal error; reconnect"))
		return
	}
	kind := websocket.TextMessage
	if c.pack.binary() {
		kind = websocket.BinaryMessage
	}
	if err := c.ws.WriteMessage(kind, p); err != nil {
		c.lost()
	}
}

// lost ends a connection after a failed write.
func (c *conn) lost() { c.over = &ending{quiet: true} }

// batch buffers f's writes and sends them in as few system calls as possible. It flushes and stops
// buffering even if f panics.
func (c *conn) batch(f func()) {
	c.cork.cork()
	defer func() {
		if c.cork.flush() != nil {
			c.lost()
		}
	}()
	f()
}

// hangUp sends the close frame, waits briefly for the client's reply, and closes the socket.
func (c *conn) hangUp() {
	e := c.over
	if !e.quiet {
		c.cork.setTimeout(closeTimeout)
		deadline := time.Now().Add(closeTimeout)
		_ = c.ws.SetReadDeadline(deadline) // the reader waits for the client's answer
		if e.first != nil {
			c.write(nil, &body{d: e.first, closed: true})
		}
		_ = c.ws.WriteControl(websocket.CloseMessage, websocket.FormatCloseMessage(int(e.code), e.reason), deadline)
		select {
		case <-c.gone:
		case <-time.After(closeTimeout):
		}
	}
	_ = c.ws.Close()
	<-c.gone
	c.endSession(e)
}
