package sim

import (
	"encoding/base64"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/botnode/botnode/discord"
)

// ID is a snowflake.
type ID = discord.Snowflake

// ParseID parses a decimal snowflake, and returns 0 if s isn't one.
func ParseID(s string) ID {
	n, err := strconv.ParseUint(s, 10, 64)
	if err != nil {
		return 0
	}
	return ID(n)
}

// epochMS is the first millisecond of 2015, where Discord's snowflakes start
// (reference.mdx, "Snowflakes").
const epochMS = 1_420_070_400_000

// Fixed ids. Guild i has the timestamp guildMS+i, so that (id >> 22) % n assigns guilds to shards
// round-robin for any n.
const (
	guildMS = 100_000_000_000
	userMS  = 50_000_000_000
	// userStep is the distance between user ids; a prime, so that they spread evenly under a modulus.
	userStep = 4099

	// BotID is the id of the bot's user, and of its application.
	BotID ID = 40_000_000_000<<22 | 7
	// OwnerID is the id of the application's owner.
	OwnerID ID = 40_000_000_000<<22 | 9
)

func guildID(index int) ID { return ID(guildMS+int64(index))<<22 | 1 }

// idGen makes rising ids that carry the time, as snowflakes do.
type idGen struct {
	last atomic.Uint64
	lead atomic.Int64 // see Options.ClockLead
}

func (g *idGen) next() ID {
	now := uint64(time.Now().Add(time.Duration(g.lead.Load())).UnixMilli()-epochMS) << 22
	for {
		old := g.last.Load()
		id := max(now, old+1)
		if g.last.CompareAndSwap(old, id) {
			return ID(id)
		}
	}
}

// applicationOf returns the application id in a token's first part, or 0. The server reads nothing
// else from a token unless it requires a specific one.
func applicationOf(token string) ID {
	first, _, _ := strings.Cut(token, ".")
	id, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(first, "="))
	if err != nil {
		return 0
	}
	return ParseID(string(id))
}

// defaultToken has the shape of a real one: its first part is the application
// id in base64, which some libraries decode to learn who they are.
func defaultToken() string {
	return base64.RawStdEncoding.EncodeToString([]byte(BotID.String())) + ".sim.not-a-secret-" +
		strconv.Itoa(len("simulated"))
}
