package discordcheck

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/gateway"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/shard/protocol"
)

// session is a gateway session, which outlives its connections.
type session struct {
	id, url   string
	conn      *conn        // the latest to identify or resume
	committed atomic.Int64 // what heartbeats carry; as on a node, it may be behind what was read
	closed    bool
}

// commit lets heartbeats confirm all that was read.
func (s *session) commit() {
	for _, e := range s.conn.received().events {
		s.committed.Store(max(s.committed.Load(), e.seq))
	}
}

func (s *session) close() {
	s.closed = true
	s.conn.CloseSession()
	<-s.conn.done
}

// sessions opens sessions of the shard that has the channel's guild, and closes them.
type sessions struct {
	url, token string
	userAgent  string
	dial       func(ctx context.Context, network, addr string) (net.Conn, error)
	guild      discord.Snowflake
	shards     int

	all        []*session
	conns      []*conn
	current    *session
	identified time.Time
}

// live returns a connected session whose heartbeats confirm all that it has read. If an earlier check has lost the
// current session, live begins a new session.
func (g *sessions) live(ctx context.Context) (*session, error) {
	if g.current == nil || g.current.conn.received().ended != nil {
		if err := g.identify(ctx); err != nil {
			return nil, err
		}
	}
	g.current.commit()
	return g.current, nil
}

// identify begins a session, which becomes the current one once it has the guild.
func (g *sessions) identify(ctx context.Context) (err error) {
	if err := pause.For(ctx, protocol.DefaultTiming().Identify-time.Since(g.identified)); err != nil {
		return err
	}
	s := &session{url: g.url}
	if s.conn, err = g.connect(ctx, s); err != nil {
		return err
	}
	g.all = append(g.all, s)
	s.conn.Identify(gateway.Identify{
		Shard:   [2]int{discord.ShardOf(g.guild, g.shards), g.shards},
		Intents: discord.IntentGuilds | discord.IntentGuildMessages | discord.IntentGuildVoiceStates,
	})
	ready, err := s.conn.await(ctx, timeout, ofKind(discord.EventReady))
	g.identified = time.Now()
	if err != nil {
		return fmt.Errorf("no READY after IDENTIFY: %w", err)
	}
	s.id = ready.data.Get("session_id").Str
	s.url = ready.data.Get("resume_gateway_url").Str
	created := about(discord.EventGuildCreate, g.guild.String())
	_, err = s.conn.await(ctx, timeout, func(e event) bool { return created(e) && !e.data.Get("unavailable").Bool() })
	if err != nil {
		return fmt.Errorf("the channel's server is unavailable: %w", err)
	}
	g.current = s
	return nil
}

func (g *sessions) connect(ctx context.Context, s *session) (*conn, error) {
	c, err := dial(ctx, gateway.Options{
		URL: s.url, Token: g.token, UserAgent: g.userAgent, NetDial: g.dial,
		Seq: func() (int64, bool) {
			seq := s.committed.Load()
			return seq, seq > 0
		},
	})
	if err == nil {
		g.conns = append(g.conns, c)
	}
	return c, err
}

// resume opens a new connection, waits for idle, and then resumes s from the sequence number after. It doesn't close
// the old connection.
func (g *sessions) resume(ctx context.Context, s *session, after int64, idle time.Duration) error {
	c, err := g.connect(ctx, s)
	if err != nil {
		return err
	}
	if err := pause.For(ctx, idle); err != nil {
		return err
	}
	s.conn = c
	c.Resume(s.id, after)
	if _, err = c.await(ctx, timeout, ofKind(discord.EventResumed)); err != nil {
		c.cut()
	}
	return err
}

// close ends all sessions. A session that has lost its connection is first resumed, so that it can be closed properly.
// Otherwise the bot would seem to be online for minutes.
func (g *sessions) close(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for _, s := range g.all {
		if ended := s.conn.received().ended; ended != nil && !isInvalid(ended) && !s.closed && s.id != "" {
			s.commit()
			_ = g.resume(ctx, s, s.committed.Load(), 0) // after an error, the session expires by itself
		}
		s.close()
	}
	for _, c := range g.conns {
		c.cut()
	}
}

func isInvalid(err error) bool {
	e, _ := errors.AsType[gatewayError](err)
	return e.invalid
}
