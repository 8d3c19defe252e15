package shard

import (
	"context"
	"crypto/sha256"
	"errors"
	"sync/atomic"

	"go.uber.org/zap"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/gateway"
	"github.com/botnode/botnode/shard/protocol"
)

// connection is an owner loop's connection to Discord's gateway, or an attempt at one.
type connection struct {
	id   uint64
	ctx  context.Context //nolint:containedctx // ends with the connection
	stop context.CancelFunc
	gone chan struct{}                // closed when the owner loop has dropped the connection
	conn atomic.Pointer[gateway.Conn] // nil until the dial has succeeded
	next atomic.Bool                  // it is a successor's connection, not yet the shard's

	identified protocol.Time // when IDENTIFY was written
	presence   []byte        // the presence sent in IDENTIFY
}

// withConn calls f with the gateway connection that has the id conn, unless that was dropped or is still being dialled.
func (ol *ownerLoop) withConn(conn uint64, f func(*gateway.Conn)) {
	for _, l := range []*connection{ol.current, ol.next} {
		if l == nil || l.id != conn {
			continue
		}
		if c := l.conn.Load(); c != nil {
			f(c)
		}
	}
}

// disconnect drops the shard's connection, and ends its session if end is set.
func (ol *ownerLoop) disconnect(end bool) {
	if ol.current == nil {
		return
	}
	l := ol.current
	ol.current = nil
	ol.conn.Store(nil)
	l.end(end)
}

// end drops a connection, and ends its session if session is set.
func (l *connection) end(session bool) {
	close(l.gone)
	l.stop()
	c := l.conn.Load()
	if c == nil {
		return // the dial hasn't succeeded, and has just been cancelled
	}
	if session {
		c.CloseSession()
	} else {
		c.Drop()
	}
}

// dial starts a goroutine that connects to the gateway, and then runs the connection until it ends.
func (ol *ownerLoop) dial(a protocol.Dial) {
	ctx, stop := context.WithCancel(ol.ctx)
	l := &connection{id: a.Conn, ctx: ctx, stop: stop, gone: make(chan struct{})}
	l.next.Store(a.Next)
	if a.Next {
		ol.next = l
		ol.refused.Store(nil) // an earlier rejection is stale now
	} else {
		ol.current = l
	}
	s := &sink{loop: ol, conn: a.Conn, gone: l.gone, next: &l.next}
	if ol.bot.Warm != nil {
		ol.wg.Go(func() { ol.bot.Warm(ctx) })
	}
	ol.wg.Go(func() {
		defer stop()
		c, err := ol.connect(ctx, a.URL, s)
		if err != nil {
			if ctx.Err() == nil {
				ol.countGateway(GatewayUnreachable)
				ol.log.Warn("failed to connect to the gateway; retrying",
					zap.String("code", "gateway_unreachable"), zap.Error(err))
			}
			closed := protocol.Closed{Conn: a.Conn, Verdict: discord.VerdictResume}
			if refusal, isRefused := errors.AsType[*gateway.RefusedError](err); isRefused {
				closed.Refused = true
				closed.RetryAfter = refusal.RetryAfter
			}
			s.push(closed)
			return
		}
		l.conn.Store(c)
		switch {
		case ctx.Err() != nil:
			c.Drop() // dropped while it was being dialled
		case !a.Next:
			ol.conn.Store(c)
		}
		if !a.Next {
			ol.wg.Go(func() { ol.verifyMembers(ctx, c) })
		}
		c.Run()
	})
}

// connect dials url, or Discord's general address if url is "".
func (ol *ownerLoop) connect(ctx context.Context, url string, s *sink) (*gateway.Conn, error) {
	if url == "" {
		var err error
		if url, err = ol.bot.GatewayURL(ctx); err != nil {
			return nil, err
		}
	}
	token := ol.bot.Token()
	if token == "" {
		return nil, errors.New("this node has no token for the bot")
	}
	s.token = sha256.Sum256([]byte(token))
	return gateway.Dial(ctx, gateway.Options{
		URL: url, Token: token, Sink: s, NetDial: ol.bot.Dial,
		Spare: ol.m.spares.of(ol.ref), UserAgent: ol.bot.UserAgent,
		Seq: func() (int64, bool) {
			hb := ol.beat.Load()
			return hb.seq, hb.ok && hb.conn == s.conn
		},
		ReadyTimeout: ol.m.o.Timing.Ready, Logger: ol.log,
	})
}
