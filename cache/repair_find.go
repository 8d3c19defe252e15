package cache

import (
	"slices"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// NewFresh returns an empty cache for the guilds of a new session, to be compared with a cache that has these policies.
// It keeps no more members and presences than that one.
func NewFresh(compared Policies) *Cache {
	p := GuildPolicies()
	p[Members] = compared[Members]
	p[Presences] = compared[Presences]
	c := New(p)
	c.Follow(NewestEffects())
	return c
}

// CanRepair reports whether a result of NewFresh still keeps the members and presences that another cache does.
func (c *Cache) CanRepair(other *Cache) bool {
	return c.tables[Members].policy.equal(other.tables[Members].policy) &&
		c.tables[Presences].policy.equal(other.tables[Presences].policy)
}

// ListsGuilds reports whether the d of a READY has a list of guilds.
func ListsGuilds(ready []byte) bool {
	return jsonscan.Elements(jsonscan.Get(ready, "guilds"), func([]byte) bool { return true }) == nil
}

// Repairs is the result of FindRepairs.
type Repairs struct {
	Payloads [][]byte // of EventRepair events
	Compared int      // how many objects were compared
	// Next is the user at which the comparison goes on, or 0 if the guild is complete.
	Next discord.Snowflake
}

// usersInStep bounds the members and the presences that one call of FindRepairs compares.
const usersInStep = 300

// FindRepairs compares a guild in c with the same guild in fresh, a cache that a new session has filled, and finds what
// makes c agree. Kinds that c doesn't keep aren't compared. A large guild takes several calls: from is 0 at first, and
// then the last result's Next. Both caches may get the same events in between.
func (c *Cache) FindRepairs(fresh *Cache, guild, from discord.Snowflake) Repairs {
	object, _ := fresh.Guild(guild)
	f := repairFinder{cached: c, fresh: fresh, from: from}
	f.out = repairWriter{guild: uint64(guild), members: jsonscan.Get(object, "member_count")}
	f.limitUsers()
	if from == 0 {
		f.unverifyUnlisted()
	}
	// Members come before the presences and voice states that refer to them, and channels before their threads.
	isResized := f.members()
	f.oneByOne(presenceEvents)
	if f.Next == 0 {
		for _, events := range repairedOneByOne {
			f.oneByOne(events)
		}
		f.guildItself(isResized || from != 0) // an earlier call may have removed members
	}
	f.out.flush()
	f.Payloads = f.out.payloads
	return f.Repairs
}

// repairFinder compares one guild in two caches.
type repairFinder struct {
	Repairs
	cached, fresh *Cache
	from          discord.Snowflake // the first user to compare
	out           repairWriter
}

// limitUsers sets Next so that neither cache has more than usersInStep members or presences before it.
func (f *repairFinder) limitUsers() {
	for _, c := range []*Cache{f.cached, f.fresh} {
		for _, kind := range []Kind{Members, Presences} {
			count := 0
			c.tables[kind].recs.ascend(key{f.out.guild, uint64(f.from)}, func(k key, _ rec) bool {
				isBeyond := f.Next != 0 && k.b >= uint64(f.Next)
				if k.a != f.out.guild || isBeyond {
					return false
				}
				if count++; count > usersInStep {
					f.Next = discord.Snowflake(k.b)
				}
				return true
			})
		}
	}
}

// kindEvents names the events that create, change and delete an object of a kind. gone, if set, turns a cached object
// into the payload of its deletion.
type kindEvents struct {
	kind                   Kind
	create, update, delete string
	gone                   func(cached []byte) []byte
}

var presenceEvents = kindEvents{
	kind: Presences, create: "PRESENCE_UPDATE", update: "PRESENCE_UPDATE", delete: "PRESENCE_UPDATE",
	gone: func(cached []byte) []byte {
		// The cached presence may have an old name of its user.
		user := `{"id":` + quotedID(idOf(jsonscan.Get(cached, "user"))) + `}`
		return prependField([]byte(`{"status":"offline","activities":[],"client_status":{}}`), "user", user)
	},
}

var repairedOneByOne = []kindEvents{
	{kind: Channels, create: "CHANNEL_CREATE", update: "CHANNEL_UPDATE", delete: "CHANNEL_DELETE"},
	{kind: Threads, create: "THREAD_CREATE", update: "THREAD_UPDATE", delete: "THREAD_DELETE"},
	{
		kind: StageInstances, create: "STAGE_INSTANCE_CREATE", update: "STAGE_INSTANCE_UPDATE",
		delete: "STAGE_INSTANCE_DELETE",
	},
	{
		kind: ScheduledEvents, create: "GUILD_SCHEDULED_EVENT_CREATE", update: "GUILD_SCHEDULED_EVENT_UPDATE",
		delete: "GUILD_SCHEDULED_EVENT_DELETE",
	},
	{
		kind: SoundboardSounds, create: "GUILD_SOUNDBOARD_SOUND_CREATE", update: "GUILD_SOUNDBOARD_SOUND_UPDATE",
		delete: "GUILD_SOUNDBOARD_SOUND_DELETE",
	},
	{
		kind: VoiceStates, create: "VOICE_STATE_UPDATE", update: "VOICE_STATE_UPDATE", delete: "VOICE_STATE_UPDATE",
		gone: func(cached []byte) []byte { return jsonscan.Merge(nil, cached, []byte(`{"channel_id":null}`), nil) },
	},
}

// oneByOne adds an event for each object of a kind that differs.
func (f *repairFinder) oneByOne(events kindEvents) {
	changes := f.compare(events.kind)
	for _, cached := range changes.deleted {
		if events.gone != nil {
			cached = events.gone(cached)
		}
		f.out.addEvent(events.delete, cached)
	}
	for _, fresh := range changes.created {
		f.out.addEvent(events.create, fresh)
	}
	for _, fresh := range changes.updated {
		f.out.addEvent(events.update, fresh)
	}
}

// members repairs the members, and reports whether any is added or removed.
func (f *repairFinder) members() (isResized bool) {
	changes := f.compare(Members)
	for _, cached := range changes.deleted {
		f.out.addEvent("GUILD_MEMBER_REMOVE", object("user", jsonscan.Get(cached, "user")))
	}
	// An update adds an unknown member too, and unlike GUILD_MEMBER_ADD doesn't count as a join.
	for _, fresh := range slices.Concat(changes.created, changes.updated) {
		f.out.addEvent("GUILD_MEMBER_UPDATE", fresh)
	}
	return len(changes.created)+len(changes.deleted) > 0
}

// unverifyUnlisted marks the cached members whom Discord hasn't listed, and clears the mark of the others. The shard's
// owner then asks for the whole list, as after any new session.
func (f *repairFinder) unverifyUnlisted() {
	listed := f.fresh.tables[Members].recs.ids(f.out.guild)
	cached := f.cached.tables[Members].recs.ids(f.out.guild)
	hasWrongMark := slices.ContainsFunc(cached, func(id uint64) bool {
		_, isListed := slices.BinarySearch(listed, id)
		return isListed == f.cached.stores.unverified.has(key{f.out.guild, id})
	})
	if !hasWrongMark {
		return
	}
	ids := []byte("[")
	for _, id := range listed {
		ids = appendElement(ids, []byte(quotedID(id)))
	}
	f.out.addField("listed_members", append(ids, ']'))
}

// listEvents names the event that replaces a guild's list of a kind. discord.py has a second list, of all guilds, from
// which a GUILD_UPDATE removes nothing.
var listEvents = [kindCount]string{Emojis: "GUILD_EMOJIS_UPDATE", Stickers: "GUILD_STICKERS_UPDATE"}

// guildItself repairs the guild's own fields, and the lists that a GUILD_UPDATE has. It comes last, and has the number
// of members, because a library counts the members that are removed.
func (f *repairFinder) guildItself(membersAreResized bool) {
	guild := discord.Snowflake(f.out.guild)
	fresh, _ := f.fresh.Guild(guild)
	cached, _ := f.cached.Guild(guild)
	keepsGuilds := f.cached.tables[Guilds].policy.Mode != Off
	isCount := func(name []byte) bool { return string(name) == "member_count" || string(name) == "large" }
	needsUpdate := membersAreResized || keepsGuilds && !hasFields(cached, fresh, isCount)
	lists := []Kind{Roles, Emojis, Stickers}
	for _, kind := range lists {
		changes := f.compare(kind)
		needsUpdate = needsUpdate || !changes.isEmpty()
		if name := listEvents[kind]; name != "" && len(changes.deleted) > 0 {
			f.out.addEvent(name, object(kind.String(), f.fresh.appendList(nil, kind, f.out.guild, showAll)))
		}
	}
	if needsUpdate {
		// Each session has its own "large".
		update := jsonscan.Merge(nil, nil, fresh, func(name []byte) bool { return string(name) == "large" })
		for _, kind := range lists {
			update = prependField(update, kind.String(), string(f.fresh.appendList(nil, kind, f.out.guild, showAll)))
		}
		f.out.addEvent("GUILD_UPDATE", update)
	}
	members, isCounted := memberCount(fresh)
	if was, _ := memberCount(cached); !needsUpdate && keepsGuilds && isCounted && was != members {
		f.out.payloads = append(f.out.payloads, CountRepair(guild, members))
	}
}
