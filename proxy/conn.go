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
	"github.com/botnode/botnode/internal/base/pause"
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
	// workerTimeout replaces beatDeadline and writeTimeout for a worker, which can't resume. Package worker/protocol
	// decides how long a worker may be blocked.
	workerTimeout = 25 * time.Hour
	// closeTimeout is how long a client may take to answer a close frame.
	closeTimeout = time.Second
	// actTimeout bounds an operation that waits for the cluster.
	actTimeout = 15 * time.Second
)

// conn is one client's gateway connection. A reader goroutine parses payloads. The loop does everything else, and
// is the only writer. Slow work runs in other goroutines, which hand their results to the loop.
type conn struct {
	s               *Server
	ws              *websocket.Conn
	cork            *corkConn
	pack            packer
	version         int    // of the gateway's protocol
	resumeURL       string // the address that READY names as resume_gateway_url
	workerResumeURL string // replaces resumeURL if the client turns out to be a worker
	addr            string // the client's address, for limits
	// wantsHelloAtOnce is true if the client has said with hello=now that it needs no pause before HELLO.
	wantsHelloAtOnce bool
	slot             *slot
	log              *zap.Logger

	// stream is the source of events if the client catches up (see catchesUp), and else nil.
	stream atomic.Pointer[controller.Stream]
	// supervised means that the client is a worker: botnode runs its process, and it can't go on at another node.
	supervised atomic.Bool
	// keyHash is that of the client's key, once the connection has got events.
	keyHash atomic.Pointer[[32]byte]

	inbox   chan input  // from the reader
	results chan func() // from runAsync and hasSent
	// ends takes endings from other goroutines. If it is full, an ending is dropped, and its sender repeats it later.
	ends       chan *ending
	loopDone   chan struct{} // closed when the loop has ended
	readerDone chan struct{} // closed when the reader has ended
	ctx        context.Context
	cancel     context.CancelFunc
	wg         sync.WaitGroup // the loop's helper goroutines

	// Owned by the loop.
	phase           phase
	sess            *session        // nil until IDENTIFY or RESUME has succeeded
	burst           *burst          // nil unless READY and the guilds are being sent
	asked           askedMembers    // requests for members that were passed on to Discord
	heldCommands    []frame         // commands received while the session was opening
	answers         []*memberAnswer // requests for members that are being answered from the cache
	cmds            chan command    // the queue of enqueue; nil until it is needed
	ending          *ending         // how the connection ends; nil while it goes on
	pendingPresence command         // sets the presence of a client that catches up, once it has taken over
	identifyTimer   *time.Timer     // ends a connection that has been without a session for too long
	head            []byte          // a buffer for dispatch
}

// phase is the state of a connection.
type phase uint8

const (
	waiting phase = iota // waiting for IDENTIFY or RESUME
	opening              // waiting for the cluster to open or resume the session
	sending              // sending READY and the guilds
	live                 // sending events; after a RESUME the missed ones first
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
	go c.read() // hangUp waits for this goroutine
	c.loop()
	close(c.loopDone)
	c.cancel()
	c.hangUp()
	c.wg.Wait()
	c.pack.close()
	c.detachSession()
}

// loop sends HELLO, and then handles the client's payloads and sends its events, until the connection has to end.
func (c *conn) loop() {
	defer c.recoverPanic()
	c.identifyTimer = time.NewTimer(c.s.o.times.identify)
	defer c.identifyTimer.Stop()
	first := c.beforeHello()
	c.sendPayload(discord.OpHello, fmt.Sprintf(`{"heartbeat_interval":%d,"_trace":["botnode"]}`,
		heartbeatInterval.Milliseconds()))
	if first != nil && c.ending == nil {
		c.handleInput(*first)
	}
	for c.ending == nil {
		wake := c.advance()
		if c.ending != nil {
			return
		}
		select {
		case in := <-c.inbox:
			c.handleInput(in)
		case f := <-c.results:
			f()
		case e := <-c.ends:
			c.end(e)
		case <-c.identifyTimer.C:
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
	if c.wantsHelloAtOnce {
		return nil
	}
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

func (c *conn) handleInput(in input) {
	if in.end != nil {
		c.end(in.end)
		return
	}
	c.handle(in.frame)
}

// recoverPanic confines a panic to this connection, which it ends.
func (c *conn) recoverPanic() {
	if p := recover(); p != nil {
		c.log.Error("panic while serving a gateway client's connection", zap.String("code", "proxy_panic"),
			zap.Any("panic", p), zap.ByteString("stack", debug.Stack()))
		c.ending = dropped("internal error; reconnect")
		c.detachSession() // the session's count of events may be half updated, so its position must not be reported
	}
}

// stop ends the connection from outside its loop. The first reason counts.
func (c *conn) stop(e *ending) {
	select {
	case c.ends <- e:
	default:
	}
}

// end ends the connection, or only its session. It does nothing if the connection is ending already, or if e is nil
// or doesn't apply to it.
func (c *conn) end(e *ending) {
	if e == nil || c.ending != nil || !c.isSubjectTo(e) {
		return
	}
	if e.keepsConnection {
		c.detachSession()
		c.sendPayload(discord.OpInvalidSession, "false")
		return
	}
	c.ending = e
}

// isSubjectTo reports whether an ending applies to the connection as it is now.
func (c *conn) isSubjectTo(e *ending) bool {
	if e.onlyFor != nil {
		if s := c.stored(); s == nil || e.onlyFor != &s.follower { // the connection no longer serves that session
			return false
		}
	}
	return !e.onlyIfEstablished || c.established()
}

// established reports whether the client has been sent READY or RESUMED.
func (c *conn) established() bool {
	if c.sess == nil {
		return false
	}
	if c.phase == live {
		s := c.stored()
		awaitsResumed := s != nil && s.replaying
		return !awaitsResumed
	}
	return c.phase == sending
}

// detachSession takes the session off the connection. The replicated state keeps the session until it expires.
func (c *conn) detachSession() {
	c.phase = waiting
	c.burst = nil
	c.asked = askedMembers{}
	c.heldCommands = nil
	c.answers = nil
	if s := c.stored(); s != nil {
		s.feed.remove(&s.follower)
		c.s.leave(s.feed)
		c.sess = nil
		c.identifyTimer.Reset(c.s.o.times.identify)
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
			case <-c.loopDone:
			}
		}()
		then = f(ctx)
	})
}

// handle answers a payload.
func (c *conn) handle(f frame) {
	switch f.op {
	case discord.OpHeartbeat:
		c.answerHeartbeat(f.d)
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
			c.heldCommands = append(c.heldCommands, f) // bounded by the client's rate limit (maxSends)
			return
		case c.sess == nil:
			c.end(closing(discord.CloseNotAuthenticated, "not authenticated: send IDENTIFY or RESUME first"))
			return
		}
		c.handleCommand(f)
	default:
		c.end(c.refusePayload(discord.CloseUnknownOpcode, "clients may not send this opcode"))
	}
}

// workerLatency is how long the answer to a worker's heartbeat waits. discord.py notes the time of a heartbeat only
// after it has sent it. If the answer comes first, the bot's latency is a whole interval, and the library warns.
const workerLatency = 30 * time.Millisecond

// answerHeartbeat answers a heartbeat, and keeps the session alive.
func (c *conn) answerHeartbeat(d []byte) {
	acknowledge := func() { c.sendPayload(discord.OpHeartbeatACK, "null") }
	if c.supervised.Load() {
		c.runAsync(func(ctx context.Context) func() {
			_ = pause.For(ctx, workerLatency) // ctx ends with the connection
			return acknowledge
		})
	} else {
		acknowledge()
	}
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
		c.keyHash.Store(&c.sess.client.Hash)
		more := c.sendMembers()
		if wake := c.sess.mode.send(c); !more {
			return wake
		}
		return always
	case waiting, opening:
	}
	return nil
}

// sendPayload sends a payload other than a dispatch.
func (c *conn) sendPayload(op discord.Opcode, d string) {
	c.write(nil, &body{d: appendPayload(nil, op, d), closed: true})
}

// dispatch sends an event with sequence number s.
func (c *conn) dispatch(event string, s int64, b *body) {
	c.head = appendHead(c.head[:0], event, s)
	c.write(c.head, b)
}

func (c *conn) write(head []byte, b *body) {
	if c.ending != nil && c.ending.clientGone {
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
		c.writeFailed()
	}
}

// writeFailed ends the connection after a failed write.
func (c *conn) writeFailed() { c.ending = &ending{clientGone: true} }

// batch buffers f's writes and sends them in as few system calls as possible. It flushes and stops
// buffering even if f panics.
func (c *conn) batch(f func()) {
	c.cork.cork()
	defer func() {
		if c.cork.flush() != nil {
			c.writeFailed()
		}
	}()
	f()
}

// hangUp sends the close frame, waits briefly for the client's reply, and closes the socket.
func (c *conn) hangUp() {
	e := c.ending
	if !e.clientGone {
		c.cork.setTimeout(closeTimeout)
		deadline := time.Now().Add(closeTimeout)
		_ = c.ws.SetReadDeadline(deadline) // the reader waits for the client's answer
		if e.lastPayload != nil {
			c.write(nil, &body{d: e.lastPayload, closed: true})
		}
		_ = c.ws.WriteControl(websocket.CloseMessage, websocket.FormatCloseMessage(int(e.code), e.reason), deadline)
		select {
		case <-c.readerDone:
		case <-time.After(closeTimeout):
		}
	}
	_ = c.ws.Close()
	<-c.readerDone
	c.endSession(e)
}
