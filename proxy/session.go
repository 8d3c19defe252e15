package proxy

import (
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/jsonscan"
	"github.com/botnode/botnode/proxy/clients"
	"github.com/botnode/botnode/worker/controller"
)

// sessionLife is how long a session without a heartbeat can be resumed.
const sessionLife = 10 * time.Minute

// touchEvery is the least time between two heartbeats of a session that are reported to the cluster.
const touchEvery = 15 * time.Second

// session is what a connection knows of the session that it serves.
type session struct {
	follower
	filter
	counter
	client clients.Client
	feed   *feed
	stream *controller.Stream // takes the place of the feed and the follower, for a client that catches up

	base   int64
	first  int64  // a client with a lower number is still in the burst
	next   uint64 // the position to look at next
	lastS  int64  // the number that was sent last
	replay bool   // RESUMED is due once next is above upTo
	upTo   uint64

	touch time.Time // time of the last heartbeat reported to the cluster
}

// newSID returns a random session id.
func newSID() string {
	var b [16]byte
	_, _ = rand.Read(b[:]) // never fails
	return hex.EncodeToString(b[:])
}

// checkShard returns the shard of an IDENTIFY: [0, 1] if it names none.
func checkShard(pair []int64) (shard, shards uint32, refusal *ending) {
	if len(pair) == 0 {
		return 0, 1, nil
	}
	const most = 1 << 20 // no bot has as many guilds
	if len(pair) != 2 || pair[0] < 0 || pair[0] >= pair[1] || pair[1] > most {
		return 0, 0, closing(discord.CloseInvalidShard, "shard must be [id, count] with 0 <= id < count")
	}
	return uint32(pair[0]), uint32(pair[1]), nil
}

// checkIntents compares what a client wants with what the bot itself is sent.
func checkIntents(want *int64, has discord.Intents) (discord.Intents, *ending) {
	if want == nil || *want < 0 {
		return 0, closing(discord.CloseInvalidIntents, "intents must be a non-negative number")
	}
	in := discord.Intents(*want)
	missing := in &^ has
	switch {
	case missing == 0:
		return in, nil
	case missing&discord.IntentsPrivileged != 0:
		return 0, closing(discord.CloseDisallowedIntents,
			fmt.Sprintf("the bot's Discord session lacks intents: %v", missing&discord.IntentsPrivileged))
	}
	return 0, closing(discord.CloseInvalidIntents, fmt.Sprintf("the bot's Discord session lacks intents: %v", missing))
}

// seq returns the sequence number of a position. In a counted session it is valid only for the position of
// the burst, where it gives the number of the burst's last event.
func (s *session) seq(pos uint64) int64 { return int64(pos) - s.base }

// touched returns the touch for a heartbeat with payload d, or nil if one was reported recently.
//
// A client that has confirmed the last event sent to it has everything up to the last position read.
func (s *session) touched(d []byte, now time.Time) *touch {
	if now.Sub(s.touch) < touchEvery {
		return nil
	}
	s.touch = now
	if s.counted {
		return s.position()
	}
	t := &touch{bot: s.client.Bot, sid: s.sid, attach: s.attach, until: now.Add(sessionLife).UnixMilli()}
	if n, ok := jsonscan.Int(d); ok && n > 0 && n <= s.lastS && !s.replay {
		t.seq = n
		if n == s.lastS && n >= s.first {
			t.through = s.seq(s.next - 1)
		}
	}
	return t
}

// quoted is a snowflake as JSON.
func quoted(id discord.Snowflake) string { return `"` + id.String() + `"` }
