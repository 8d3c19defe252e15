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

// link is a connection or an attempt at one.
type link struct {
	id   uint64
	ctx  context.Context //nolint:containedctx // ends with the connection
	stop context.CancelFunc
	gone chan struct{}
	conn atomic.Pointer[gateway.Conn]
	next atomic.Bool // it is a successor's connection, not yet the shard's

	identified protocol.Time // when IDENTIFY was written
	presence   []byte        // the presence sent in IDENTIFY
}

func (r *runner) speak(conn uint64, f func(*gateway.Conn)) {
	for _, l := range []*link{r.link, r.next} {
		if l == nil || l.id != conn {
			continue
		}
		if c := l.conn.Load(); c != nil {
			f(c)
		}
	}
}

// unlink drops the shard's connection, and ends its session if end is set.
func (r *runner) unlink(end bool) {
	if r.link == nil {
		return
	}
	l := r.link
	r.link = nil
	r.conn.Store(nil)
	l.end(end)
}

// end drops a connection, and ends its session if session is set.
func (l *link) end(session bool) {
	close(l.gone)
	l.stop()
	switch c := l.conn.Load(); {
	case c == nil:
	case session:
		c.CloseSession()
	default:
		c.Drop()
	}
}

func (r *runner) dial(a protocol.Dial) {
	ctx, stop := context.WithCancel(r.ctx)
	l := &link{id: a.Conn, ctx: ctx, stop: stop, gone: make(chan struct{})}
	if l.next.Store(a.Next); a.Next {
		r.next = l
		r.refused.Store(nil) // an earlier rejection is stale now
	} else {
		r.link = l
	}
	s := &sink{r: r, conn: a.Conn, gone: l.gone, next: &l.next}
	if r.bot.Warm != nil {
		r.wg.Go(func() { r.bot.Warm(ctx) })
	}
	r.wg.Go(func() {
		defer stop()
		c, err := r.connect(ctx, a.URL, s)
		if err != nil {
			if ctx.Err() == nil {
				r.met(GatewayUnreachable)
				r.log.Warn("gateway not reached; trying again", zap.String("code", "gateway_unreachable"), zap.Error(err))
			}
			s.push(protocol.Closed{Conn: a.Conn, Verdict: discord.VerdictResume})
			return
		}
		l.conn.Store(c)
		switch {
		case ctx.Err() != nil:
			c.Drop() // dropped while it was being dialled
		case !a.Next:
			r.conn.Store(c)
		}
		if !a.Next {
			r.wg.Go(func() { r.verifyMembers(ctx, c) })
		}
		c.Run()
	})
}

func (r *runner) connect(ctx context.Context, url string, s *sink) (*gateway.Conn, error) {
	if url == "" {
		var err error
		if url, err = r.bot.GatewayURL(ctx); err != nil {
			return nil, err
		}
	}
	token := r.bot.Token()
	if token == "" {
		return nil, errors.New("this node has no token of the bot")
	}
	s.token = sha256.Sum256([]byte(token))
	return gateway.Dial(ctx, gateway.Options{
		URL: url, Compression: r.bot.Compression, Token: token, Sink: s, NetDial: r.bot.Dial,
		Seq: func() (int64, bool) {
			hb := r.beat.Load()
			return hb.seq, hb.ok && hb.conn == s.conn
		},
		Logger: r.log,
	})
}
