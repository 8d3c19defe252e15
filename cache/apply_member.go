package cache

import (
	"encoding/binary"
	"strings"

	"github.com/zeebo/xxh3"

	"github.com/botnode/botnode/internal/events/jsonscan"
)

// VerifyNonce is the nonce prefix of requests that verify a guild's whole member list (op 8 with an empty query and no
// limit). Once all chunks of such a request have arrived, the cached members that no chunk has named are dropped: they
// left while no session was watching.
const VerifyNonce = "botnode-verify"

// member writes a member and its user. All events that carry a member use this method. To change the effect of just one
// event, such as GUILD_MEMBER_UPDATE, use the table in apply.go.
func (c *applier) member(guild uint64, user, member []byte, m writeMode) {
	c.memberOf(guild, idOf(user), user, member, m)
}

// memberOf is member for callers that already have the user's id. It does nothing if the id is 0.
func (c *applier) memberOf(guild, id uint64, user, member []byte, m writeMode) {
	if id == 0 {
		return
	}
	k := key{guild, id}
	c.markVerified(k)
	c.seen = user
	c.store(Members, k, member, m, skipMember)
	c.seen = nil
	// Update a cached user; add a new one only if a cached member refers to it.
	uk := key{id, 0}
	if !c.store(Users, uk, user, amend, skipUser) && c.isMemberAnywhere(id) {
		c.store(Users, uk, user, overlay, skipUser)
	}
}

// user changes a user that is cached.
func (c *applier) user(user []byte, m writeMode) { c.userOf(idOf(user), user, m) }

// userOf is user for callers that already have the id. It does nothing if the id is 0.
func (c *applier) userOf(id uint64, user []byte, m writeMode) {
	if id != 0 {
		c.store(Users, key{id, 0}, user, m, skipUser)
	}
}

// memberAdd adds a member. It raises the guild's member_count only if the member isn't cached yet, because Discord
// repeats the event for known members.
func (c *applier) memberAdd(e *event) {
	id := idOf(e.user)
	if id == 0 {
		return
	}
	if !c.tables[Members].recs.has(key{e.guild, id}) {
		c.count(Guilds, key{e.guild, 0}, "member_count", 1)
	}
	c.member(e.guild, e.user, e.d, replace)
}

// memberUpdate changes a member.
func (c *applier) memberUpdate(e *event) {
	id := idOf(e.user)
	write := func() { c.memberOf(e.guild, id, e.user, e.d, overlay) }
	if id == c.ownUserID() {
		c.changeAccess(e.guild, 0, write)
	} else {
		write()
	}
}

// memberRemove removes what is cached of a user in a guild.
func (c *applier) memberRemove(e *event) {
	id := idOf(e.user)
	if id == 0 {
		return
	}
	k := key{e.guild, id}
	c.count(Guilds, key{e.guild, 0}, "member_count", -1)
	c.user(e.user, amend)
	c.dropMember(k)
}

// dropMember drops what is cached of a user in a guild.
func (c *applier) dropMember(k key) {
	c.drop(Members, k)
	c.drop(Presences, k)
	c.drop(VoiceStates, k)
	c.markVerified(k)
}

// memberSeen stores the member that an interaction or another event carries.
func (c *applier) memberSeen(e *event) {
	c.member(e.guild, jsonscan.Get(e.member, "user"), e.member, overlay)
}

// memberList writes a list of whole members.
func (c *applier) memberList(guild uint64, list []byte) {
	if !c.keeps(Members) {
		return // without members no user is cached either
	}
	_ = jsonscan.Elements(list, func(val []byte) bool {
		c.listedMember(guild, val)
		return true
	})
}

// listedMember writes a member of a list.
func (c *applier) listedMember(guild uint64, val []byte) {
	c.member(guild, jsonscan.Get(val, "user"), val, replace)
}

// membersChunk stores a chunk of a guild's members. The last chunk of a verifying request drops the
// members that are still unverified.
func (c *applier) membersChunk(e *event) {
	c.memberList(e.guild, e.members)
	_ = jsonscan.Elements(e.presences, func(val []byte) bool {
		c.listedPresence(e.guild, val)
		return true
	})
	nonce := jsonscan.String(e.nonce)
	if !strings.HasPrefix(nonce, VerifyNonce) {
		return
	}
	index, hasIndex := jsonscan.Int(e.chunkIndex)
	total, hasTotal := jsonscan.Int(e.chunkCount)
	if !hasIndex || !hasTotal || index < 0 || index >= maxChunks-1 {
		return
	}
	// A request's chunks come in order, but two requests may be in flight (from two owners of the
	// shard, say), and a session may end midway. Only the next chunk of the most recently begun
	// request counts.
	request := xxh3.HashString(nonce) * maxChunks
	seen, _ := c.stores.chunks.get(key{e.guild, 0})
	if index > 0 && seen != request+uint64(index) {
		return
	}
	if index+1 < total {
		c.setChunks(e.guild, request+uint64(index)+1)
		return
	}
	for _, id := range c.stores.unverified.ids(e.guild) {
		c.drop(Members, key{e.guild, id})
	}
	c.clearUnverified(e.guild)
}

// listedPresence writes a presence of a list.
func (c *applier) listedPresence(guild uint64, val []byte) {
	if id, skip := element(Presences, val); id != 0 {
		c.store(Presences, key{guild, id}, val, replace, skip)
	}
}

// maxChunks is more than any guild's number of chunks, at 1,000 members each.
const maxChunks = 1 << 20

// setChunks stores the progress of a guild's verifying request. seen is hash(nonce) * maxChunks plus the number of
// chunks received. A value of 0 deletes the record.
func (c *writer) setChunks(guild, seen uint64) {
	k := key{guild, 0}
	if old, had := c.stores.chunks.remove(k); had {
		c.unhash(tagChunks, k, encodeCount(old))
	}
	if seen > 0 {
		c.stores.chunks.set(k, seen)
		c.hash(tagChunks, k, encodeCount(seen))
	}
}

// encodeCount returns the bytes of a count in digests and snapshots.
func encodeCount(n uint64) string {
	return string(binary.LittleEndian.AppendUint64(nil, n))
}

// unverify marks all cached members of a guild as unverified, which means that they may have left unseen.
func (c *writer) unverify(guild uint64) {
	c.setChunks(guild, 0)
	for _, id := range c.tables[Members].recs.ids(guild) {
		k := key{guild, id}
		if _, had := c.stores.unverified.set(k, struct{}{}); !had {
			c.hash(tagUnverified, k, "")
		}
	}
}

// clearUnverified forgets which members of a guild are unverified.
func (c *writer) clearUnverified(guild uint64) {
	for _, id := range c.stores.unverified.ids(guild) {
		c.markVerified(key{guild, id})
	}
	c.setChunks(guild, 0)
}

// presenceUpdate stores a presence. The presence and its user may be partial, and their types are
// unchecked (developers/events/gateway-events.mdx, "Presence Update"). An offline user has no
// presence, as in a fresh GUILD_CREATE.
func (c *applier) presenceUpdate(e *event) {
	id := idOf(e.user)
	if id == 0 {
		return
	}
	c.user(e.user, amend)
	k := key{e.guild, id}
	if jsonscan.String(e.status) == "offline" {
		c.drop(Presences, k)
		return
	}
	c.store(Presences, k, e.d, overlay, skipGuildID)
}

// voiceUpdate stores a voice state; without a channel the user has left voice.
func (c *applier) voiceUpdate(e *event) {
	if e.userID == 0 {
		return
	}
	c.memberSeen(e)
	k := key{e.guild, e.userID}
	if e.channel == 0 {
		c.drop(VoiceStates, k)
		return
	}
	c.store(VoiceStates, k, e.d, replace, skipVoice)
}
