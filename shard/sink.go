package shard

import (
	"context"
	"crypto/sha256"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/gateway"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/jsonscan"
	"github.com/botnode/botnode/shard/protocol"
)

// sink turns one connection's callbacks into inputs of its runner. It blocks while the runner is behind, and then
// nothing is read from Discord.
type sink struct {
	r    *runner
	conn uint64
	gone chan struct{} // closed when the runner has dropped the connection
	next *atomic.Bool  // the session isn't the shard's yet

	token [sha256.Size]byte // hash of the token that the connection uses

	unmarked int           // bytes of the events that were pushed since the last mark
	reached  chan struct{} // the last mark's channel
}

// markBytes is how much of a connection's events lies between two marks.
const markBytes = 256 << 10

// mark is a marker in a runner's queue of events. The Owner never sees it.
type mark struct {
	protocol.Input
	reached chan struct{} // closed when the runner has handled everything before the mark
}

// pace keeps a connection at most two marks ahead of its runner. The queue between them is bounded only by count, and
// at the start of a session each event may have megabytes.
func (s *sink) pace(bytes int) {
	if s.unmarked += bytes; s.unmarked < markBytes {
		return
	}
	if s.reached != nil {
		select {
		case <-s.reached:
		case <-s.gone:
		case <-s.r.ctx.Done():
		}
	}
	s.unmarked, s.reached = 0, make(chan struct{})
	s.push(mark{reached: s.reached})
}

func (s *sink) push(in protocol.Input) {
	select {
	case s.r.events <- in:
	case <-s.gone:
	case <-s.r.ctx.Done():
	}
}

func (s *sink) Hello(time.Duration) {
	s.r.met(GatewayConnected)
	s.push(protocol.Connected{Conn: s.conn})
}

func (s *sink) InvalidSession(resumable bool) {
	s.r.log.Info("session invalidated by discord", zap.Bool("resumable", resumable))
	s.r.met(GatewayInvalid)
	s.push(protocol.Invalidated{Conn: s.conn, Resumable: resumable})
}

func (s *sink) Reconnect() {
	s.r.met(GatewayReconnect)
	s.push(protocol.ReconnectAsked{Conn: s.conn})
}

func (s *sink) Latency(d time.Duration) {
	if !s.next.Load() {
		s.r.latency.Store(int64(d))
	}
}

// CaughtUp implements gateway.CatchUpSink.
func (s *sink) CaughtUp() { s.push(protocol.CaughtUp{Conn: s.conn}) }

func (s *sink) Closed(c gateway.Closure) {
	select {
	case <-s.gone: // the runner dropped the connection itself
	default:
		s.r.m.o.Metrics.GatewayClosed(s.r.ref.Bot, int(c.Code))
		s.r.log.Info("gateway connection closed", zap.Int("close_code", int(c.Code)),
			zap.String("cause", c.Cause), zap.Stringer("verdict", c.Verdict), zap.NamedError("detail", c.Err))
	}
	if c.Verdict == discord.VerdictFatal && c.Code == discord.CloseAuthenticationFailed && s.token != sha256.Sum256([]byte(s.r.bot.Token())) {
		c.Verdict = discord.VerdictResume // there is another token to try by now
	}
	switch {
	case c.Verdict != discord.VerdictFatal:
	case s.next.Load():
		s.r.refusedNext(c)
	default:
		s.r.fatal(c)
	}
	closed := protocol.Closed{Conn: s.conn, Verdict: c.Verdict}
	closed.Disallowed = c.Code == discord.CloseDisallowedIntents && !s.r.m.o.RequireIntents
	if closed.Disallowed {
		closed.Denied = s.denied()
	}
	s.push(closed)
}

// denied asks Discord which intents the bot may not have, since a close code doesn't say. It returns none on
// failure.
func (s *sink) denied() discord.Intents {
	if s.r.bot.Denied == nil {
		return 0
	}
	ctx, cancel := context.WithTimeout(s.r.ctx, ownInfo)
	defer cancel()
	intents, err := s.r.bot.Denied(ctx)
	if err != nil {
		s.r.log.Info("the application's flags weren't read, so any privileged intent may be the refused one",
			zap.Error(err))
	}
	return intents
}

func (s *sink) Dispatch(d gateway.Dispatch) {
	s.r.read.Add(1)
	at := s.r.m.o.Wall().UnixMilli()
	if d.Type == discord.EventReady {
		s.push(protocol.ReadyRead{
			Conn: s.conn, S: d.Seq, At: at, Raw: d.Data,
			SID: jsonscan.String(jsonscan.Get(d.Data, "session_id")),
			URL: jsonscan.String(jsonscan.Get(d.Data, "resume_gateway_url")),
		})
		return
	}
	e := fsm.Event{S: d.Seq, Type: d.Type, Deep: d.Deep, Raw: d.Data}
	if !d.Deep {
		found := cache.Slice(d.Data, d.Fields...)
		e.Slices = found.Slices
		e.Guild, e.Lane = protocol.PlaceOf(d.Type, found.Guild, found.ID, found.Channel)
		if s, ok := s.r.bot.Handlers.(Skipper); ok {
			e.Skips = s.Skips(d.Type, d.Data)
		}
	}
	s.push(protocol.EventRead{Conn: s.conn, At: at, Event: e})
	s.pace(len(d.Data))
}
