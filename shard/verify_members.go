package shard

import (
	"context"
	"encoding/json"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/gateway"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
)

// Intervals for verifying members. Discord answers a request for a whole guild once in 30 s, and accepts 120 payloads
// a minute per connection (events/gateway-events.mdx, "Request Guild Members"; events/gateway.mdx, "Rate Limiting").
// At most one request a second leaves half of that for other senders.
const (
	verifyEvery        = time.Second
	verifyScanInterval = 10 * time.Second // between two scans for guilds to verify
	verifyTimeout      = time.Minute      // until a request counts as unanswered
)

// verifier asks Discord for the member lists of a shard's guilds that have unverified members, one guild at a time:
// members may have left between two sessions without an event. Its requests follow from the applied state, so a new
// owner continues where the last one stopped.
type verifier struct {
	loop     *ownerLoop
	conn     *gateway.Conn
	queue    []discord.Snowflake // guilds found by the last scan and not requested yet
	nextScan time.Time           // time of the next scan
	asked    discord.Snowflake   // the guild whose list is awaited, 0 for none
	until    time.Time           // deadline for that list
	online   onlineMembers       // has its turn when no list is to be asked for
}

// verifyMembers runs a connection's verifier until ctx or the connection ends.
func (ol *ownerLoop) verifyMembers(ctx context.Context, c *gateway.Conn) {
	v := &verifier{loop: ol, conn: c}
	tick := pause.NewTicker(verifyEvery)
	defer tick.Stop()
	for {
		select {
		case now := <-tick.C:
			if err := v.step(ctx, now); err != nil {
				return // the connection is over
			}
		case <-ctx.Done():
			return
		}
	}
}

// step requests the next guild's list, once the previous list has arrived or timed out.
func (v *verifier) step(ctx context.Context, now time.Time) error {
	if v.conn.State() != gateway.Live || !v.loop.m.Fresh() {
		return nil
	}
	if v.asked != 0 && now.Before(v.until) && v.loop.m.unverified(v.loop.ref, v.asked) {
		return nil
	}
	v.asked = 0
	if len(v.queue) == 0 && !now.Before(v.nextScan) {
		v.queue = v.loop.m.unverifiedGuilds(v.loop.ref)
		v.nextScan = now.Add(verifyScanInterval)
	}
	for len(v.queue) > 0 && v.asked == 0 {
		if guild := v.queue[0]; v.loop.m.unverified(v.loop.ref, guild) {
			v.asked = guild
			v.until = now.Add(verifyTimeout)
		}
		v.queue = v.queue[1:]
	}
	if v.asked == 0 {
		return v.askForOnlineMembers(ctx, now)
	}
	v.loop.log.Debug("checking a guild's cached members against Discord", zap.Stringer("guild", v.asked))
	return v.conn.Send(ctx, discord.OpRequestGuildMembers, memberListRequest(v.asked))
}

// askForOnlineMembers requests some members who are online and not cached, if there are any.
func (v *verifier) askForOnlineMembers(ctx context.Context, now time.Time) error {
	var request []byte
	ref := v.loop.ref
	v.loop.m.o.Machine.View(func(_ uint64, s *fsm.State) {
		if b := s.Bot(ref.Bot); b != nil {
			request = v.online.nextRequest(b, ref.Shard, now)
		}
	})
	if request == nil {
		return nil
	}
	return v.conn.Send(ctx, discord.OpRequestGuildMembers, request)
}

// memberListRequest is an op 8 for all members of a guild. Its nonce, at most 32 bytes, is unique, so that the chunks
// of two requests can't be confused.
func memberListRequest(guild discord.Snowflake) []byte {
	b, _ := json.Marshal(struct { // can't fail
		Guild discord.Snowflake `json:"guild_id"`
		Query string            `json:"query"`
		Limit int               `json:"limit"`
		Nonce string            `json:"nonce"`
	}{Guild: guild, Nonce: cache.VerifyNonce + "-" + strconv.FormatUint(rand.Uint64(), 36)})
	return b
}

// unverifiedGuilds returns the guilds of a shard that have unverified members,
// if the bot may ask for them: a whole list needs the members intent.
func (m *Manager) unverifiedGuilds(ref fsm.ShardRef) (guilds []discord.Snowflake) {
	m.o.Machine.View(func(_ uint64, s *fsm.State) {
		b := s.Bot(ref.Bot)
		if b == nil {
			return
		}
		// The session may lack an intent that the configuration has.
		if sh, _ := b.Shard(ref.Shard); !discord.Intents(sh.Intents).Has(discord.IntentGuildMembers) {
			return
		}
		guilds = b.Cache().UnverifiedGuilds()
	})
	return slices.DeleteFunc(guilds, func(id discord.Snowflake) bool {
		return discord.ShardOf(id, int(ref.Shard.Layout)) != int(ref.Shard.Index)
	})
}

// unverified reports whether a guild has unverified members, and is available at Discord.
func (m *Manager) unverified(ref fsm.ShardRef, guild discord.Snowflake) (yes bool) {
	m.o.Machine.View(func(_ uint64, s *fsm.State) {
		if b := s.Bot(ref.Bot); b != nil {
			yes = b.Cache().GuildUnverified(guild)
		}
	})
	return yes
}
