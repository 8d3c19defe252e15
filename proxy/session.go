package proxy

import (
	"crypto/rand"
	"encoding/hex"
	"fmt"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/proxy/clients"
)

// session is what a connection knows of the gateway session that it serves, whatever the session's mode.
type session struct {
	filter
	client clients.Client
	lastS  int64 // the sequence number that was sent last
	mode   mode  // nil until the session is opened or resumed
}

// mode is where a session's events come from: a copySession, an execSession, or a storedSession with one of two
// numberings.
type mode interface {
	// start is called once, when the connection begins to serve the session.
	start(c *conn)
	// send sends a page of the pending events, and returns a channel to wait on.
	send(c *conn) <-chan struct{}
}

// stored returns the connection's session if it is a storedSession, and else nil.
func (c *conn) stored() (s *storedSession) {
	if c.sess != nil {
		s, _ = c.sess.mode.(*storedSession)
	}
	return s
}

// newSID returns a random session id.
func newSID() string {
	var b [16]byte
	_, _ = rand.Read(b[:]) // never fails
	return hex.EncodeToString(b[:])
}

// checkShard returns the shard that an IDENTIFY names, and the number of shards. Without a pair, that is shard 0 of 1.
func checkShard(pair []int64) (shard, shards uint32, refusal *ending) {
	if len(pair) == 0 {
		return 0, 1, nil
	}
	const most = 1 << 20 // no bot has that many guilds
	if len(pair) != 2 || pair[0] < 0 || pair[0] >= pair[1] || pair[1] > most {
		return 0, 0, closing(discord.CloseInvalidShard, "shard must be [id, count] with 0 <= id < count")
	}
	return uint32(pair[0]), uint32(pair[1]), nil
}

// checkIntents returns the intents that a client wants, or a refusal if the bot's own sessions lack any of them.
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

// quoted is a snowflake as JSON.
func quoted(id discord.Snowflake) string { return `"` + id.String() + `"` }
