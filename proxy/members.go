package proxy

import (
	"cmp"
	"encoding/json"
	"strconv"
	"strings"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// The sizes of answers to Request Guild Members, which is op 8 (events/gateway-events.mdx, "Request Guild Members").
const (
	chunkSize = 1000 // members in one chunk
	maxFound  = 100  // results for a prefix or for a list of users
)

// memberRequest is a parsed Request Guild Members.
type memberRequest struct {
	guild     discord.Snowflake
	users     []discord.Snowflake // nil unless users are asked for
	byID      bool
	query     string
	limit     int64
	presences bool
	nonce     string

	// ofPresent means that the present cache answers the request, even while the client catches up.
	ofPresent bool
	// isWithinLimit marks a request for all members that Discord would allow if nobody else had asked.
	isWithinLimit bool
}

// parseMemberRequest reads the d of an op 8.
func parseMemberRequest(d []byte) (r memberRequest, ok bool) {
	guilds := snowflakes(jsonscan.Get(d, "guild_id"))
	query := jsonscan.Get(d, "query")
	users := jsonscan.Get(d, "user_ids")
	if jsonscan.IsNull(users) {
		users = nil
	}
	hasQuery := len(query) > 0 && query[0] == '"'
	selectsMembers := users != nil || hasQuery
	if len(guilds) != 1 || !selectsMembers {
		return r, false
	}
	r = memberRequest{
		guild: guilds[0], byID: users != nil, query: jsonscan.String(query), nonce: nonceOf(jsonscan.Get(d, "nonce")),
	}
	r.users = snowflakes(users)
	r.users = r.users[:min(len(r.users), maxFound)]
	r.limit, _ = jsonscan.Int(jsonscan.Get(d, "limit"))
	r.presences, _ = jsonscan.Bool(jsonscan.Get(d, "presences"))
	return r, true
}

// nonceOf reads a client's nonce, and ignores one of more than 32 bytes (events/gateway-events.mdx,
// "Request Guild Members").
func nonceOf(val []byte) string {
	n := jsonscan.String(val)
	if len(n) > 32 || strings.ContainsRune(n, 0) {
		return ""
	}
	return n
}

// payload returns the d of the op 8 for Discord. It has only parsed and permitted fields, since a payload that
// Discord can't read ends the bot's own connection.
func (r *memberRequest) payload(nonce string) []byte {
	d := append([]byte(`{"guild_id":`), quoted(r.guild)...)
	if r.byID {
		ids, _ := json.Marshal(append([]discord.Snowflake{}, r.users...)) // ids always marshal
		d = append(append(d, `,"user_ids":`...), ids...)
	} else {
		query, _ := json.Marshal(r.query) // a string always marshals
		d = append(append(d, `,"query":`...), query...)
	}
	d = append(d, `,"limit":`...)
	d = strconv.AppendInt(d, min(max(0, r.limit), maxFound), 10)
	d = append(d, `,"presences":`...)
	d = strconv.AppendBool(d, r.presences)
	return append(append(append(d, `,"nonce":"`...), nonce...), '"', '}')
}

// wantsAll reports whether all members of the guild are asked for.
func (r *memberRequest) wantsAll() bool { return !r.byID && r.query == "" && r.limit == 0 }

// requestMembers answers an op 8 from the cache if the cache has the full answer, and else asks Discord.
func (c *conn) requestMembers(d []byte) {
	r, ok := parseMemberRequest(d)
	s := c.sess
	switch {
	case !ok:
		c.end(c.refusePayload(discord.CloseDecodeError,
			"op 8 (Request Guild Members) requires guild_id, and either query or user_ids"))
		return
	case !s.owns(r.guild), r.wantsAll() && !s.intents.Has(discord.IntentGuildMembers):
		return // Discord wouldn't answer such a request either
	}
	r.presences = r.presences && s.intents.Has(discord.IntentGuildPresences)
	var hearsOfMembers, inGuild bool
	c.viewBot(s, func(b *fsm.Bot) {
		hearsOfMembers = b.HearsOfMembers(r.guild)
		_, inGuild = b.Cache().Home(r.guild)
	})
	if stream := c.stream.Load(); stream != nil && inGuild {
		r.ofPresent = stream.HasGuildCreateAhead(r.guild)
	}
	frozen := c.cacheFor(&r)
	if frozen == nil {
		return
	}
	cacheHasAnswer := hearsOfMembers && canAnswer(frozen, &r)
	// A client that catches up may ask about a guild that the bot has left since. Discord wouldn't answer that.
	onlyCacheCanAnswer := !inGuild && catchesUp(s.client)
	if cacheHasAnswer || onlyCacheCanAnswer {
		found, missing := findMembers(frozen, &r)
		c.answerMembers(r, found, missing)
		return
	}
	if r.wantsAll() && inGuild {
		r.isWithinLimit = c.asked.takeTurn(r.guild)
		// Discord would have listed a small guild's members with their presences. A library has dropped the presences
		// of the members that the cache lacked.
		members, _ := frozen.MemberCount(r.guild)
		if members <= s.largeThreshold && s.intents.Has(discord.IntentGuildPresences) {
			r.presences = true
		}
	}
	c.forwardMemberRequest(r)
}

// answerMembers queues an answer from the cache.
func (c *conn) answerMembers(r memberRequest, found, missing []discord.Snowflake) {
	c.answers = append(c.answers, &memberAnswer{
		memberRequest: r, found: found, missing: missing,
		chunks: max(1, (len(found)+chunkSize-1)/chunkSize),
	})
}

// cacheFor returns a snapshot of the bot's cache, or nil if the bot is gone. Unless the request is ofPresent, a client
// that is still catching up gets the cache as it was at the last event that the client was sent.
func (c *conn) cacheFor(r *memberRequest) (frozen *cache.Cache) {
	c.viewState(c.sess.client.Bot, func(_ *fsm.State, b *fsm.Bot) { frozen = b.Cache().Freeze() })
	if stream := c.stream.Load(); stream != nil && !r.ofPresent {
		frozen = cmp.Or(stream.Guilds(), frozen)
	}
	return frozen
}

// hasPresencesFor reports whether a cache keeps presences, or the request needs none.
func hasPresencesFor(ca *cache.Cache, r *memberRequest) bool {
	_, kept := ca.Count(cache.Presences)
	return kept || !r.presences
}

// canAnswer reports whether a cache can fully answer a request, provided that the bot gets all member events.
func canAnswer(ca *cache.Cache, r *memberRequest) bool {
	if !hasPresencesFor(ca, r) {
		return false
	}
	if unavailable, in := ca.Home(r.guild); unavailable || !in {
		return false
	}
	if ca.MembersComplete(r.guild) {
		return true
	}
	if !r.byID || len(r.users) == 0 {
		return false
	}
	for _, id := range r.users {
		if _, ok := ca.Member(r.guild, id); !ok || ca.Unverified(r.guild, id) {
			return false
		}
	}
	return true
}

// memberAnswer is a request that is being answered from the cache.
type memberAnswer struct {
	memberRequest
	found, missing []discord.Snowflake
	sent, chunks   int
}

// takePart takes the members of the next chunk out of found. Later members move up for those who have left meanwhile,
// because discord.js takes a chunk that isn't full for the last one.
func (a *memberAnswer) takePart(ca *cache.Cache) (part []discord.Snowflake) {
	for len(a.found) > 0 && len(part) < chunkSize {
		if _, isMember := ca.Member(a.guild, a.found[0]); isMember {
			part = append(part, a.found[0])
		}
		a.found = a.found[1:]
	}
	return part
}

// sendMembers sends the next pending chunk, if any, and reports whether there are more. Between two chunks
// events go out and heartbeats are answered.
//
// These chunks aren't in the journal, so they have no sequence number of their own and repeat the last one.
func (c *conn) sendMembers() (more bool) {
	if len(c.answers) == 0 {
		return false
	}
	a := c.answers[0]
	// Read the current cache for each chunk. Then a member whose removal was already sent doesn't come back, and a slow
	// client keeps no old snapshot in memory.
	frozen := c.cacheFor(&a.memberRequest)
	if frozen == nil {
		c.answers = nil // without the bot the session ends
		return false
	}
	d := a.chunk(frozen, a.takePart(frozen), a.missing, a.sent, a.chunks)
	if catchesUp(c.sess.client) {
		// Here the chunk gets a number of its own: discord.js lets an event whose number isn't higher overtake others.
		c.sess.lastS++
	}
	c.dispatch(discord.EventGuildMembersChunk, c.sess.lastS, &body{d: d})
	a.sent++
	if a.sent == a.chunks {
		c.answers = c.answers[1:]
	}
	return len(c.answers) > 0
}

// findMembers returns the members that a request asks for, and the requested users that aren't members.
func findMembers(ca *cache.Cache, r *memberRequest) (found, missing []discord.Snowflake) {
	if r.byID {
		for _, id := range r.users {
			if _, ok := ca.Member(r.guild, id); ok {
				found = append(found, id)
			} else {
				missing = append(missing, id)
			}
		}
		return found, missing
	}
	most := int(r.limit)
	hasValidLimit := r.limit > 0 && r.limit <= maxFound
	if !r.wantsAll() && !hasValidLimit {
		most = maxFound
	}
	query := strings.ToLower(r.query)
	for id, member := range ca.GuildMembers(r.guild) {
		if query != "" && !hasNamePrefix(ca, id, member, query) {
			continue
		}
		found = append(found, id)
		if len(found) == most {
			break
		}
	}
	return found, nil
}

// hasNamePrefix reports whether one of a member's names begins with prefix, which is in lower case.
func hasNamePrefix(ca *cache.Cache, id discord.Snowflake, member []byte, prefix string) bool {
	user, _ := ca.User(id)
	names := [][]byte{jsonscan.Get(user, "username"), jsonscan.Get(user, "global_name"), jsonscan.Get(member, "nick")}
	for _, name := range names {
		if strings.HasPrefix(strings.ToLower(jsonscan.String(name)), prefix) {
			return true
		}
	}
	return false
}

// chunk returns the d of a GUILD_MEMBERS_CHUNK with the members in part. It is chunk i of n.
func (r *memberRequest) chunk(ca *cache.Cache, part, missing []discord.Snowflake, i, n int) []byte {
	d := append([]byte(`{"guild_id":`), quoted(r.guild)...)
	d = append(d, `,"chunk_index":`...)
	d = strconv.AppendInt(d, int64(i), 10)
	d = append(d, `,"chunk_count":`...)
	d = strconv.AppendInt(d, int64(n), 10)
	d = appendList(d, "members", part, func(id discord.Snowflake) ([]byte, bool) {
		return ca.MemberWithUser(r.guild, id)
	})
	if r.presences {
		d = appendList(d, "presences", part, func(id discord.Snowflake) ([]byte, bool) {
			return ca.Presence(r.guild, id)
		})
	}
	if len(missing) > 0 && i == 0 {
		d = appendList(d, "not_found", missing, func(id discord.Snowflake) ([]byte, bool) {
			return []byte(quoted(id)), true
		})
	}
	if r.nonce != "" {
		nonce, _ := json.Marshal(r.nonce) // a string always marshals
		d = append(append(d, `,"nonce":`...), nonce...)
	}
	return append(d, '}')
}

// appendList appends a JSON field whose value is the list of get's results.
func appendList(d []byte, name string, ids []discord.Snowflake, get func(discord.Snowflake) ([]byte, bool)) []byte {
	d = append(append(append(d, `,"`...), name...), `":[`...)
	begun := false
	for _, id := range ids {
		v, ok := get(id)
		if !ok {
			continue
		}
		if begun {
			d = append(d, ',')
		}
		d = append(d, v...)
		begun = true
	}
	return append(d, ']')
}
