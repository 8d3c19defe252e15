package cache

import (
	"bytes"
	"encoding/json"
	"reflect"
	"slices"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// NewFresh returns an empty cache for the guilds of a new session, to be compared with a cache that has these policies.
func NewFresh(compared Policies) *Cache {
	p := GuildPolicies()
	if compared[Presences].Mode == Off {
		p[Presences].Mode = Off
	}
	c := New(p)
	c.Follow(NewestEffects())
	return c
}

// ListsGuilds reports whether the d of a READY has a list of guilds.
func ListsGuilds(ready []byte) bool {
	return jsonscan.Elements(jsonscan.Get(ready, "guilds"), func([]byte) bool { return true }) == nil
}

// FindRepairs compares a guild in c with the same guild in fresh, a cache that a new session has filled. It returns the
// payloads of the EventRepair events that make c agree, and how many objects it has compared. Kinds that c doesn't keep
// aren't compared.
func (c *Cache) FindRepairs(fresh *Cache, guild discord.Snowflake) (payloads [][]byte, compared int) {
	f := repairFinder{cached: c, fresh: fresh, out: repairWriter{guild: uint64(guild)}}
	// Members come before the presences and voice states that refer to them, and channels before their threads.
	membersDiffer := f.members()
	for _, events := range repairedOneByOne {
		f.oneByOne(events)
	}
	f.guildItself(membersDiffer)
	return f.out.payloads, f.compared
}

// repairFinder compares one guild in two caches.
type repairFinder struct {
	cached, fresh *Cache
	out           repairWriter
	compared      int
}

// kindEvents names the events that create, change and delete an object of a kind. If there is none that deletes it, an
// update with the fields in gone does.
type kindEvents struct {
	kind                   Kind
	create, update, delete string
	gone                   string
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
	{kind: VoiceStates, create: "VOICE_STATE_UPDATE", update: "VOICE_STATE_UPDATE", gone: `{"channel_id":null}`},
	{
		kind: Presences, create: "PRESENCE_UPDATE", update: "PRESENCE_UPDATE",
		gone: `{"status":"offline","activities":[],"client_status":{}}`,
	},
}

// optionalFields names the field of a kind that Discord leaves out when it no longer applies. Other fields that only
// the cached object has are taken for those that only events have.
var optionalFields = [kindCount]string{Threads: "member", VoiceStates: "self_stream"}

// listChanges is how a guild's cached objects of one kind differ from the fresh ones.
type listChanges struct {
	created, updated [][]byte // the fresh objects
	deleted          [][]byte // the cached objects
}

func (l *listChanges) isEmpty() bool { return len(l.created)+len(l.updated)+len(l.deleted) == 0 }

// compare compares the guild's objects of a kind.
func (f *repairFinder) compare(kind Kind) (changes listChanges) {
	if f.cached.tables[kind].policy.Mode == Off {
		return changes
	}
	guild := discord.Snowflake(f.out.guild)
	for id, fresh := range f.fresh.GuildList(kind, guild, 0) {
		f.compared++
		cached, isCached := f.cached.Object(kind, Ref{guild, id})
		optional := optionalFields[kind]
		switch {
		case !isCached:
			changes.created = append(changes.created, fresh)
		case optional != "" && jsonscan.Get(cached, optional) != nil && jsonscan.Get(fresh, optional) == nil:
			changes.deleted = append(changes.deleted, cached) // an update wouldn't remove the field
			changes.created = append(changes.created, fresh)
		case !hasFields(f.cached.completed(kind, uint64(id), cached), fresh, noFields):
			changes.updated = append(changes.updated, fresh)
		}
	}
	if kind == Members && !f.fresh.MembersComplete(guild) {
		return changes // Discord hasn't listed them all
	}
	for id, cached := range f.cached.GuildList(kind, guild, 0) {
		if !f.fresh.tables[kind].recs.has(key{f.out.guild, uint64(id)}) {
			changes.deleted = append(changes.deleted, cached)
		}
	}
	return changes
}

// oneByOne adds an event for each object of a kind that differs.
func (f *repairFinder) oneByOne(events kindEvents) {
	changes := f.compare(events.kind)
	for _, cached := range changes.deleted {
		if events.delete != "" {
			f.out.addEvent(events.delete, cached)
		} else {
			f.out.addEvent(events.update, jsonscan.Merge(nil, cached, []byte(events.gone), nil))
		}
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
	f.unverifyUnlisted()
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
	f.compared += len(cached)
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
	}
	if needsUpdate {
		// Each session has its own "large".
		update := jsonscan.Merge(nil, nil, fresh, func(name []byte) bool { return string(name) == "large" })
		for _, kind := range lists {
			update = prependField(update, kind.String(), string(f.fresh.appendList(nil, kind, f.out.guild, showAll)))
		}
		f.out.addEvent("GUILD_UPDATE", update)
	}
	f.out.flush()
	members, isCounted := memberCount(fresh)
	if was, _ := memberCount(cached); !needsUpdate && keepsGuilds && isCounted && was != members {
		f.out.payloads = append(f.out.payloads, CountRepair(guild, members))
	}
}

// hasFields reports whether an object has each field of another with an equal value, except the fields that skip names.
// It may have further fields, which events have brought.
func hasFields(obj, other []byte, skip func([]byte) bool) bool {
	if bytes.Equal(obj, other) {
		return true
	}
	isEqual := true
	_ = jsonscan.Fields(other, func(name, val []byte) bool {
		isEqual = skip(name) || equalJSON(jsonscan.Get(obj, string(name)), val)
		return isEqual
	})
	return isEqual
}

// equalJSON reports whether two JSON values are equal, in whatever order their objects have their fields.
func equalJSON(a, b []byte) bool {
	if bytes.Equal(a, b) {
		return true
	}
	var x, y any
	return json.Unmarshal(a, &x) == nil && json.Unmarshal(b, &y) == nil && reflect.DeepEqual(x, y)
}
