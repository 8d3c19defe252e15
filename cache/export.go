package cache

import (
	"strconv"

	"github.com/botnode/botnode/discord"
)

// exportPage is the number of members in a chunk of an Export, as in Discord's chunks.
const exportPage = 1000

// Export makes the events that copy a cached guild into another cache, like the events that begin a session. Messages
// are left out. The guild must not change between calls of Next, but the cache's lock may be released.
//
// The events replace the other cache's copy of the guild. The members come as the answer to a verifying request (see
// VerifyNonce), whose last chunk drops all other members.
type Export struct {
	guild  uint64
	stage  exportStage
	from   uint64 // the next member or presence
	chunk  int
	chunks int
	nonce  string
	marked bool // the guild has members that may have left unseen
}

// exportStage is what an Export makes next.
type exportStage uint8

const (
	exportGuild    exportStage = iota
	exportMembers              // all members
	exportAgain                // the guild once more, which marks every member as unverified
	exportVerified             // the verified members again
	exportPresences
	exportOutage
	exportDone
)

// NewExport begins to export a guild.
func NewExport(guild discord.Snowflake) *Export { return &Export{guild: uint64(guild)} }

// Next returns the next event's type and d, which the caller owns. more is false when no event is left.
func (x *Export) Next(c *Cache) (name string, d []byte, more bool) {
	switch x.stage {
	case exportGuild:
		x.next(exportPresences)
		if c.tables[Members].policy.Mode != Off {
			x.begin(c)
		}
		return "GUILD_CREATE", c.guildCreated(x.guild), true
	case exportMembers:
		d, last := x.page(c, Members)
		switch {
		case last && x.marked:
			x.next(exportAgain)
		case last:
			x.next(exportPresences)
		}
		return "GUILD_MEMBERS_CHUNK", d, true
	case exportAgain:
		x.nonce = ""
		x.next(exportVerified)
		return "GUILD_CREATE", c.guildCreated(x.guild), true
	case exportVerified:
		d, last := x.page(c, Members)
		if last {
			x.next(exportPresences)
		}
		return "GUILD_MEMBERS_CHUNK", d, true
	case exportPresences:
		x.nonce = ""
		if !c.tables[Presences].recs.hasGroup(x.guild) {
			x.next(exportOutage)
			return x.Next(c)
		}
		d, last := x.page(c, Presences)
		if last {
			x.next(exportOutage)
		}
		return "GUILD_MEMBERS_CHUNK", d, true
	case exportOutage:
		x.next(exportDone)
		if h, ok := c.stores.guildShards.get(key{x.guild, 0}); ok && h.unavailable {
			return "GUILD_CREATE", []byte(`{"id":"` + strconv.FormatUint(x.guild, 10) + `","unavailable":true}`), true
		}
	}
	return "", nil, false
}

// next moves on to the start of a stage.
func (x *Export) next(s exportStage) {
	x.stage = s
	x.from = 0
}

// begin starts the members' stage and counts its chunks.
func (x *Export) begin(c *Cache) {
	x.next(exportMembers)
	x.nonce = VerifyNonce + "-export"
	x.chunks = max(1, (len(c.tables[Members].recs.ids(x.guild))+exportPage-1)/exportPage)
	x.marked = c.stores.unverified.hasGroup(x.guild)
}

// page makes the next chunk of members or presences, and reports whether it is the last. In the stage exportVerified it
// leaves out unverified members.
func (x *Export) page(c *Cache, kind Kind) (d []byte, last bool) {
	d = append(d, `{"guild_id":"`+strconv.FormatUint(x.guild, 10)+`"`...)
	if x.nonce != "" {
		d = append(d, `,"chunk_index":`+strconv.Itoa(x.chunk)+`,"chunk_count":`+strconv.Itoa(x.chunks)...)
		d = append(d, `,"nonce":"`+x.nonce+`"`...)
		x.chunk++
	}
	if kind == Presences {
		d = append(d, `,"members":[]`...)
	}
	d = append(d, `,"`+kind.String()+`":[`...)
	n := 0
	last = true
	c.tables[kind].recs.ascend(key{x.guild, x.from}, func(k key, r rec) bool {
		if k.a != x.guild {
			return false
		}
		if n == exportPage {
			x.from = k.b
			last = false
			return false
		}
		n++
		switch {
		case kind == Presences:
			d = appendElement(d, r.json())
		case x.stage == exportMembers || !c.stores.unverified.has(k):
			d = appendElement(d, c.withUser(r.json(), k.b))
		}
		return true
	})
	return append(d, "]}"...), last
}

// appendElement appends an element to a JSON array whose closing bracket is still missing.
func appendElement(list, element []byte) []byte {
	if list[len(list)-1] != '[' {
		list = append(list, ',')
	}
	return append(list, element...)
}

// exported are the lists of a GUILD_CREATE, by their JSON names. Members and presences may be very
// many, and come in chunks instead.
var exported = []struct {
	name string
	kind Kind
}{
	{"channels", Channels}, {"threads", Threads}, {"roles", Roles}, {"emojis", Emojis}, {"stickers", Stickers},
	{"voice_states", VoiceStates}, {"stage_instances", StageInstances}, {"guild_scheduled_events", ScheduledEvents},
	{"soundboard_sounds", SoundboardSounds},
}

// guildCreated returns the d of a guild's GUILD_CREATE. The list of a kind that is off is left out,
// since an empty list would claim that the guild has none.
func (c *Cache) guildCreated(guild uint64) []byte {
	object, _ := c.Guild(discord.Snowflake(guild))
	out := c.openGuild(nil, guild, object, func(kind Kind) show {
		if c.tables[kind].policy.Mode == Off {
			return showNot
		}
		return showAll
	})
	if c.tables[Presences].policy.Mode != Off {
		out = append(out, `,"presences":[]`...)
	}
	return append(out, `,"members":[]}`...)
}
