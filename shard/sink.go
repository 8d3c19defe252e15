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
	"github.com/botnode/botnode/internal/events/jsonscan"
	"github.com/botnode/botnode/internal/events/urgency"
	"github.com/botnode/botnode/shard/protocol"
)

// sink turns one connection's callbacks into inputs of its owner loop. It blocks while the owner loop is behind, and
// then nothing is read from Discord.
type sink struct {
	loop *ownerLoop
	conn uint64
	gone chan struct{} // closed when the owner loop has dropped the connection
	next *atomic.Bool  // the connection is a successor's, and not the shard's yet

	token [sha256.Size]byte // hash of the token that the connection uses

	unmarked int           // bytes of the events that were pushed since the last mark
	reached  chan struct{} // the last mark's channel
}

// markBytes is how much of a connection's events lies between two marks.
const markBytes = 256 << 10

// mark is a marker in an owner loop's queue of events, by which pace learns how far the loop has got. The loop doesn't
// pass it on to the protocol.Owner.
type mark struct {
	protocol.Input
	reached chan struct{} // closed when the owner loop has handled everything before the mark
}

// pace keeps a connection at most two marks ahead of its owner loop, and so bounds the bytes in the queue between them.
// The queue itself bounds only the number of events, and at the start of a session each event may have megabytes.
func (s *sink) pace(bytes int) {
	s.unmarked += bytes
	if s.unmarked < markBytes {
		return
	}
	if s.reached != nil {
		select {
		case <-s.reached:
		case <-s.gone:
		case <-s.loop.ctx.Done():
		}
	}
	s.unmarked = 0
	s.reached = make(chan struct{})
	s.push(mark{reached: s.reached})
}

// push queues an input for the owner loop, and blocks while the queue is full.
func (s *sink) push(in protocol.Input) {
	select {
	case s.loop.events <- in:
		if !canWait(in) || len(s.loop.events) > cap(s.loop.events)/2 {
			signal(s.loop.urgent)
		}
	case <-s.gone:
	case <-s.loop.ctx.Done():
	}
}

func (s *sink) Hello(time.Duration) {
	s.loop.countGateway(GatewayConnected)
	s.push(protocol.Connected{Conn: s.conn})
}

func (s *sink) InvalidSession(resumable bool) {
	s.loop.log.Info("session invalidated by discord", zap.Bool("resumable", resumable))
	s.loop.countGateway(GatewayInvalid)
	s.push(protocol.Invalidated{Conn: s.conn, Resumable: resumable})
}

func (s *sink) Reconnect() {
	s.loop.countGateway(GatewayReconnect)
	s.push(protocol.ReconnectAsked{Conn: s.conn})
}

func (s *sink) Latency(d time.Duration) {
	if !s.next.Load() {
		s.loop.latency.Store(int64(d))
	}
}

// CaughtUp implements gateway.CatchUpSink.
func (s *sink) CaughtUp() { s.push(protocol.CaughtUp{Conn: s.conn}) }

func (s *sink) Closed(c gateway.Closure) {
	select {
	case <-s.gone: // the owner loop dropped the connection itself
	default:
		s.loop.m.o.Metrics.GatewayClosed(s.loop.ref.Bot, int(c.Code))
		s.loop.log.Info("gateway connection closed", zap.Int("close_code", int(c.Code)),
			zap.String("cause", c.Cause), zap.Stringer("verdict", c.Verdict), zap.NamedError("detail", c.Err))
	}
	if c.Verdict == discord.VerdictFatal && c.Code == discord.CloseAuthenticationFailed &&
		s.token != sha256.Sum256([]byte(s.loop.bot.Token())) {
		c.Verdict = discord.VerdictResume // there is another token to try by now
	}
	if c.Verdict == discord.VerdictFatal {
		if s.next.Load() {
			s.loop.successorRefused(c)
		} else {
			s.loop.recordFatal(c)
		}
	}
	closed := protocol.Closed{Conn: s.conn, Verdict: c.Verdict, Code: c.Code}
	closed.Disallowed = c.Code == discord.CloseDisallowedIntents && !s.loop.m.o.RequireIntents
	if closed.Disallowed {
		closed.Denied = s.denied()
	}
	s.push(closed)
}

// denied asks Discord which intents the bot may not have, since a close code doesn't say. It returns none on
// failure.
func (s *sink) denied() discord.Intents {
	if s.loop.bot.Denied == nil {
		return 0
	}
	ctx, cancel := context.WithTimeout(s.loop.ctx, infoTimeout)
	defer cancel()
	intents, err := s.loop.bot.Denied(ctx)
	if err != nil {
		s.loop.log.Info("failed to fetch the application's flags; can't tell which privileged intent was rejected",
			zap.Error(err))
	}
	return intents
}

func (s *sink) Dispatch(d gateway.Dispatch) {
	s.loop.read.Add(1)
	at := s.loop.m.o.Wall().UnixMilli()
	if d.Type == discord.EventReady {
		s.push(protocol.ReadyRead{
			Conn: s.conn, S: d.Seq, At: at, Raw: d.Data,
			SID: jsonscan.String(jsonscan.Get(d.Data, "session_id")),
			URL: jsonscan.String(jsonscan.Get(d.Data, "resume_gateway_url")),
		})
		return
	}
	e := fsm.Event{S: d.Seq, Type: d.Type, Deep: d.Deep, Raw: d.Data}
	level := urgency.Soon
	if !d.Deep {
		found := cache.Slice(d.Data, d.Fields...)
		e.Slices = found.Slices
		e.Guild, e.Lane = protocol.GuildAndLane(d.Type, found.Guild, found.ID, found.Channel)
		level = s.loop.guesser.Guess(&urgency.Event{
			Type: d.Type, ID: found.ID, Channel: found.Channel, Guild: found.Guild,
			At: at, Raw: d.Data, Fields: d.Fields,
		})
		if s, ok := s.loop.bot.Handlers.(Skipper); ok {
			e.Skips = s.Skips(d.Type, d.Data)
		}
	}
	s.push(protocol.EventRead{Conn: s.conn, At: at, Event: e, Urgency: level})
	s.pace(len(d.Data))
}
