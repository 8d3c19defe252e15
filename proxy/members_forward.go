package proxy

import (
	"context"
	"encoding/json"
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

const (
	// maxAsked bounds askedMembers.open, since Discord may never answer some requests.
	maxAsked = 256
	// memberListWindow is the time in which Discord lists all members of a guild only once.
	memberListWindow = 30 * time.Second
	// memberListPoll is how often a refused request looks for its answer in the cache. Each look counts the members.
	memberListPoll = 500 * time.Millisecond
)

// askedMembers is what a connection knows of its requests for members that went to Discord.
type askedMembers struct {
	open     map[string]memberRequest        // the unanswered ones, by the nonce that Discord got
	listedAt map[discord.Snowflake]time.Time // by guild: when takeTurn last returned true
}

// takeTurn counts a request for all members of a guild. It reports whether Discord would allow the request if the
// client had a session of its own.
func (a *askedMembers) takeTurn(guild discord.Snowflake) bool {
	if time.Since(a.listedAt[guild]) < memberListWindow {
		return false
	}
	if a.listedAt == nil {
		a.listedAt = make(map[discord.Snowflake]time.Time)
	}
	a.listedAt[guild] = time.Now()
	return true
}

// add records an open request, and returns its nonce for Discord.
func (a *askedMembers) add(r memberRequest) string {
	if a.open == nil {
		a.open = make(map[string]memberRequest)
	}
	for nonce := range a.open {
		if len(a.open) < maxAsked {
			break
		}
		delete(a.open, nonce)
	}
	nonce := fsm.ClientNonce + strconv.FormatUint(rand.Uint64(), 36)
	a.open[nonce] = r
	return nonce
}

// forwardMemberRequest sends a request to Discord.
func (c *conn) forwardMemberRequest(r memberRequest) {
	bot := c.sess.client.Bot
	shard := discord.ShardOf(r.guild, c.layout(bot))
	d := r.payload(c.asked.add(r))
	c.enqueue(func(ctx context.Context) { c.sendOnShard(ctx, bot, shard, discord.OpRequestGuildMembers, d) })
}

// takeMemberAnswer gives Discord's answer to a request for members the nonce that the client had chosen, and forgets
// the request after its last answer. mine is false if the answer isn't for the client.
func (c *conn) takeMemberAnswer(event string, d []byte) (out []byte, mine bool) {
	if event == discord.EventRateLimited {
		return c.takeMemberRefusal(d)
	}
	nonce := jsonscan.String(jsonscan.Get(d, "nonce"))
	r, mine := c.asked.open[nonce]
	if !mine {
		return nil, false
	}
	index, _ := jsonscan.Int(jsonscan.Get(d, "chunk_index"))
	count, _ := jsonscan.Int(jsonscan.Get(d, "chunk_count"))
	if index+1 >= count {
		delete(c.asked.open, nonce)
	}
	return withNonce(d, r.nonce), true
}

// takeMemberRefusal is takeMemberAnswer for a RATE_LIMITED. The client shares Discord's limit with the node's own
// check, with other clients and with its predecessor. It gets the refusal only if it has used up the limit itself.
func (c *conn) takeMemberRefusal(d []byte) (out []byte, mine bool) {
	meta := jsonscan.Get(d, "meta")
	nonce := jsonscan.String(jsonscan.Get(meta, "nonce"))
	r, mine := c.asked.open[nonce]
	if !mine {
		return nil, false
	}
	delete(c.asked.open, nonce)
	if !r.isWithinLimit {
		meta = withNonce(meta, r.nonce)
		return jsonscan.Merge(nil, d, append(append([]byte(`{"meta":`), meta...), '}'), nil), true
	}
	wait, err := time.ParseDuration(string(jsonscan.Get(d, "retry_after")) + "s")
	if err != nil {
		wait = memberListWindow
	}
	r.ofPresent = true // as Discord's answer would have been
	c.awaitMemberList(r, time.Now().Add(max(wait, memberListPoll)))
	return nil, false
}

// awaitMemberList answers a refused request as soon as the list that has used up the limit is in the cache. If the
// cache doesn't keep all that is asked for, the request goes to Discord again at retryAt.
func (c *conn) awaitMemberList(r memberRequest, retryAt time.Time) {
	frozen := c.cacheFor(&r)
	if frozen == nil {
		return
	}
	if found, isWhole := verifiedMembers(frozen, r.guild); isWhole && hasPresencesFor(frozen, &r) {
		// The loop may be about to sleep, and a result wakes it.
		c.later(0, func() { c.answerMembers(r, found, nil) })
		return
	}
	if time.Now().Before(retryAt) {
		c.later(memberListPoll, func() { c.awaitMemberList(r, retryAt) })
		return
	}
	c.forwardMemberRequest(r)
}

// later runs f in the loop after a short wait, if the connection still has the same session.
func (c *conn) later(wait time.Duration, f func()) {
	sess := c.sess
	c.runAsync(func(ctx context.Context) func() {
		_ = pause.For(ctx, wait) // ctx ends with the connection
		return func() {
			if c.sess == sess {
				f()
			}
		}
	})
}

// verifiedMembers returns the cached members that the bot's present session has seen, and whether the guild has no
// others. The cache may have more: only the node's own check drops those who have left between two sessions.
func verifiedMembers(ca *cache.Cache, guild discord.Snowflake) (found []discord.Snowflake, isWhole bool) {
	for id := range ca.GuildMembers(guild) {
		if !ca.Unverified(guild, id) {
			found = append(found, id)
		}
	}
	count, isKnown := ca.MemberCount(guild)
	return found, isKnown && int64(len(found)) == count
}

// withNonce replaces an object's nonce; "" removes it.
func withNonce(obj []byte, nonce string) []byte {
	if nonce == "" {
		return jsonscan.Merge(nil, []byte("{}"), obj, func(key []byte) bool { return string(key) == "nonce" })
	}
	n, _ := json.Marshal(nonce) // a string always marshals
	return jsonscan.Merge(nil, obj, append(append([]byte(`{"nonce":`), n...), '}'), nil)
}
