package cache

import (
	"encoding/binary"
	"slices"

	"github.com/botnode/botnode/internal/events/jsonscan"
)

// ready stores the bot's own user, and the guilds that the shard will serve. The guilds start unavailable, and their
// cached objects stay until their GUILD_CREATE. The caller deletes the guilds that READY doesn't name: see
// MissingGuilds.
func (c *applier) ready(e *event) {
	c.setSelf(e.user, replace)
	_ = jsonscan.Elements(e.guilds, func(guild []byte) bool {
		if id := idOf(guild); id != 0 {
			outage, _ := jsonscan.Bool(jsonscan.Get(guild, "unavailable"))
			c.setGuildShard(id, guildShard{uint32(e.shard), uint32(e.total), outage})
		}
		return true
	})
}

// userUpdate changes the bot's own user.
func (c *applier) userUpdate(e *event) {
	if e.id != 0 {
		c.setSelf(e.d, overlay)
		c.user(e.d, amend)
	}
}

// setSelf stores the bot's own user.
func (c *applier) setSelf(user []byte, m writeMode) {
	if idOf(user) == 0 {
		return
	}
	var base []byte
	if m == overlay {
		base = raw(c.stores.self)
	}
	next := string(jsonscan.Merge(nil, base, user, skipUser))
	if c.stores.self != "" {
		c.unhash(tagSelf, key{}, c.stores.self)
	}
	c.stores.self = next
	c.hash(tagSelf, key{}, next)
}

// setGuildShard stores which shard sees a guild.
func (c *writer) setGuildShard(guild uint64, h guildShard) {
	k := key{guild, 0}
	old, had := c.stores.guildShards.get(k)
	if had && old == h {
		return
	}
	if had {
		c.unhash(tagGuildShard, k, old.encode())
		c.index.removeGuild(old)
	}
	c.stores.guildShards.set(k, h)
	c.index.addGuild(h)
	c.hash(tagGuildShard, k, h.encode())
}

// encode returns the bytes that stand for h in digests and snapshots.
func (h guildShard) encode() string {
	var b [9]byte
	binary.LittleEndian.PutUint32(b[:], h.shard)
	binary.LittleEndian.PutUint32(b[4:], h.total)
	if h.unavailable {
		b[8] = 1
	}
	return string(b[:])
}

// decodeGuildShard is the inverse of encode.
func decodeGuildShard(b []byte) guildShard {
	return guildShard{binary.LittleEndian.Uint32(b), binary.LittleEndian.Uint32(b[4:]), b[8] == 1}
}

// guildCreate stores a whole guild. Each of the event's lists replaces the cached list, except for the members. The
// list of members is partial (developers/events/gateway-events.mdx, "Guild Create"). So the cached members that it
// doesn't name stay, but become unverified: they may have left.
func (c *applier) guildCreate(e *event) {
	if e.id == 0 {
		return
	}
	if outage, _ := jsonscan.Bool(e.unavailable); outage {
		c.setGuildShard(e.id, guildShard{uint32(e.shard), uint32(e.total), true})
		return
	}
	c.guildItself(e)
	c.unverify(e.id)
	c.memberList(e.id, e.members)
	c.replaceAll(Presences, e.id, e.presences)
	c.replaceAll(VoiceStates, e.id, e.voiceStates)
}

// guildItself stores a GUILD_CREATE except for its members, presences and voice states.
func (c *applier) guildItself(e *event) {
	c.setGuildShard(e.id, guildShard{uint32(e.shard), uint32(e.total), false})
	c.store(Guilds, key{e.id, 0}, e.d, replace, skipGuild)
	c.replaceLists(e.id, e)
	c.replaceAll(Channels, e.id, e.channels)
	c.replaceAll(Threads, e.id, e.threads)
	c.replaceAll(StageInstances, e.id, e.stages)
	c.replaceAll(ScheduledEvents, e.id, e.events)
	c.replaceAll(SoundboardSounds, e.id, e.sounds)
}

// replaceLists replaces the lists that a guild object has in every event.
func (c *applier) replaceLists(guild uint64, e *event) {
	c.replaceAll(Roles, guild, e.roles)
	c.replaceAll(Emojis, guild, e.emojis)
	c.replaceAll(Stickers, guild, e.stickers)
}

// guildUpdate changes a guild that is cached.
func (c *applier) guildUpdate(e *event) {
	if c.inGuild(e.id) {
		c.changeAccess(e.id, 0, func() {
			c.store(Guilds, key{e.id, 0}, e.d, amend, skipGuild)
			c.replaceLists(e.id, e)
		})
	}
}

// guildDelete handles both an outage, which keeps everything, and the bot's removal, which leaves
// nothing behind.
func (c *applier) guildDelete(e *event) {
	if e.id == 0 {
		return
	}
	if e.removed() {
		c.removeGuild(e.id)
	} else {
		c.setGuildShard(e.id, guildShard{uint32(e.shard), uint32(e.total), true})
	}
}

// removed reports whether a GUILD_DELETE says that the bot has left.
func (e *event) removed() bool {
	if e.unavailable == nil || jsonscan.IsNull(e.unavailable) {
		return true
	}
	outage, isBool := jsonscan.Bool(e.unavailable)
	return isBool && !outage
}

// removeGuild forgets a guild and everything in it.
func (c *applier) removeGuild(guild uint64) {
	for _, channel := range c.index.messageCounts.ids(guild) {
		c.dropMessages(channel)
	}
	for kind := range kindCount {
		if kind == Users || kind == Messages {
			continue // users go with their last member; messages were dropped above
		}
		for _, id := range c.tables[kind].recs.ids(guild) {
			c.drop(kind, key{guild, id})
		}
	}
	c.clearUnverified(guild)
	k := key{guild, 0}
	if h, had := c.stores.guildShards.remove(k); had {
		c.unhash(tagGuildShard, k, h.encode())
		c.index.removeGuild(h)
	}
}

// element returns the id of a list's element, and the fields to leave out.
func element(kind Kind, val []byte) (id uint64, skip func([]byte) bool) {
	switch kind {
	case VoiceStates:
		return jsonscan.ID(jsonscan.Get(val, "user_id")), skipVoice
	case Presences:
		return idOf(jsonscan.Get(val, "user")), skipGuildID
	case SoundboardSounds:
		return jsonscan.ID(jsonscan.Get(val, "sound_id")), skipGuildID
	case Threads:
		return idOf(val), skipThread
	}
	return idOf(val), skipGuildID
}

// replaceAll replaces a guild's objects of a kind with the list's. A list that is absent or not an
// array changes nothing.
func (c *applier) replaceAll(kind Kind, guild uint64, list []byte) {
	if list == nil || !c.keeps(kind) {
		return
	}
	if jsonscan.Elements(list, func([]byte) bool { return true }) != nil {
		return
	}
	before := c.tables[kind].recs.ids(guild)
	var now []uint64
	_ = jsonscan.Elements(list, func(val []byte) bool {
		if id, skip := element(kind, val); id != 0 {
			c.store(kind, key{guild, id}, val, replace, skip)
			if len(before) > 0 {
				now = append(now, id)
			}
		}
		return true
	})
	slices.Sort(now)
	for _, id := range before {
		if _, kept := slices.BinarySearch(now, id); !kept {
			c.drop(kind, key{guild, id})
		}
	}
}

// roleWrite writes the role of an event.
func (c *applier) roleWrite(e *event, m writeMode) {
	if id := idOf(e.role); id != 0 {
		c.store(Roles, key{e.guild, id}, e.role, m, skipGuildID)
	}
}

// roleUpdate changes a role.
func (c *applier) roleUpdate(e *event) {
	c.changeAccess(e.guild, 0, func() { c.roleWrite(e, overlay) })
}

// roleDelete removes a role.
func (c *applier) roleDelete(e *event) {
	c.changeAccess(e.guild, 0, func() { c.drop(Roles, key{e.guild, jsonscan.ID(e.roleID)}) })
}

// scheduledEventUpdate changes a scheduled event.
func (c *applier) scheduledEventUpdate(e *event) {
	if c.effects.Implied && hasEnded(e.status) {
		c.drop(ScheduledEvents, key{e.guild, e.id})
		return
	}
	c.ownID(ScheduledEvents, e, overlay)
}

// soundWrite writes the soundboard sound of an event.
func (c *applier) soundWrite(e *event, m writeMode) {
	if id := jsonscan.ID(e.soundID); id != 0 {
		c.store(SoundboardSounds, key{e.guild, id}, e.d, m, skipGuildID)
	}
}

// subscribers changes the number of a scheduled event's users, if the cached event has that number.
func (c *applier) subscribers(e *event, by int64) {
	c.count(ScheduledEvents, key{e.guild, jsonscan.ID(e.guildEventID)}, "user_count", by)
}

// count adds to a number in a cached object, if the object has it.
func (c *applier) count(kind Kind, k key, field string, by int64) {
	r, ok := c.tables[kind].recs.get(k)
	if !ok {
		return
	}
	n, ok := jsonscan.Int(jsonscan.Get(r.json(), field))
	if !ok || n+by < 0 || n > 1<<53 {
		return
	}
	c.store(kind, k, number(field, n+by), amend, noFields)
}
