package sim

import "slices"

// This file has a guild's stickers, soundboard sounds, scheduled events and stage instances. Unlike channels and roles,
// they have a guild_id even inside GUILD_CREATE.

// feature describes one of these kinds of object.
type feature struct {
	table func(*guild) *table
	// fresh returns a new object, before it gets the fields of a request.
	fresh    func(id, creator ID) raw
	editable []string
	// event is the start of the names of its events. Stickers have none, since one event lists them all.
	event string
	// userField, if set, names the field with the creator's user object, which events and responses have.
	userField string

	unknownCode int
	name        string
}

var (
	stickers = &feature{
		table: func(g *guild) *table { return &g.stickers }, fresh: stickerObject,
		editable:    []string{"name", "description", "tags"},
		unknownCode: 10060, name: "Sticker",
	}
	sounds = &feature{
		table: func(g *guild) *table { return &g.sounds }, fresh: soundObject,
		editable: []string{"name", "volume", "emoji_id", "emoji_name"},
		event:    "GUILD_SOUNDBOARD_SOUND", userField: "user", unknownCode: 10097, name: "Sound",
	}
	scheduledEvents = &feature{
		table: func(g *guild) *table { return &g.events }, fresh: scheduledEventObject,
		editable: []string{
			"name", "description", "channel_id", "entity_type", "entity_metadata", "scheduled_start_time",
			"scheduled_end_time", "status",
		},
		event: "GUILD_SCHEDULED_EVENT", userField: "creator", unknownCode: 10070, name: "Guild Scheduled Event",
	}
	stages = &feature{
		table: func(g *guild) *table { return &g.stages }, fresh: stageObject,
		editable: []string{"topic", "privacy_level"},
		event:    "STAGE_INSTANCE", unknownCode: 10067, name: "Stage Instance",
	}
)

func stickerObject(id, _ ID) raw {
	return encode(obj{
		"id": id, "name": "sticker", "description": "", "tags": "wave", "type": 2, "format_type": 1, "asset": "",
		"available": true, "version": objectVersion,
	})
}

func soundObject(id, creator ID) raw {
	return encode(obj{
		"sound_id": id, "name": "sound", "volume": raw("1.0"), "emoji_id": nil, "emoji_name": nil, "available": true,
		"user_id": creator,
	})
}

// Statuses of a scheduled event (resources/guild-scheduled-event.mdx).
const (
	eventScheduled = 1
	eventCompleted = 3
	eventCanceled  = 4
)

// scheduledEventObject returns an event that takes place outside Discord, and that no test lives to see begin.
func scheduledEventObject(id, creator ID) raw {
	return encode(obj{
		"id": id, "channel_id": nil, "creator_id": creator, "name": "event", "description": "", "image": nil,
		"privacy_level": 2, "status": eventScheduled, "entity_type": 3, "entity_id": nil, "entity_metadata": nil,
		"scheduled_start_time": "2099-01-02T03:00:00+00:00", "scheduled_end_time": "2099-01-02T04:00:00+00:00",
		"recurrence_rule": nil, "sku_ids": []ID{}, "guild_scheduled_event_exceptions": []any{}, "auto_start": false,
	})
}

func stageObject(id, _ ID) raw {
	return encode(obj{
		"id": id, "topic": "talk", "privacy_level": 2, "discoverable_disabled": false,
		"guild_scheduled_event_id": nil, "invite_code": nil,
	})
}

// listOf returns a guild's objects of one kind, as a JSON array.
func (g *guild) listOf(f *feature) raw { return g.allIn(f.table(g).list()) }

// stageIn returns the id of a channel's stage instance, or 0.
func (g *guild) stageIn(channel ID) ID {
	i := slices.IndexFunc(g.stages.keys, func(id ID) bool { return channelOf(g.stages.rows[id]) == channel })
	if i < 0 {
		return 0
	}
	return g.stages.keys[i]
}

func channelOf(r raw) ID {
	return read[struct {
		Channel ID `json:"channel_id"`
	}](r).Channel
}

// featureCreate has the bot create an object.
func (c *changes) featureCreate(g *guild, f *feature, fields obj) raw {
	id := c.world.ids.next()
	r := c.withCreator(f, with(f.fresh(id, BotID), fields))
	f.table(g).put(id, r)
	c.featureEvent(g, f, "_CREATE", r)
	return r
}

// featureUpdate changes an object. A scheduled event that is over leaves the guild without a further event.
func (c *changes) featureUpdate(g *guild, f *feature, id ID, fields obj) raw {
	t := f.table(g)
	r := c.withCreator(f, with(t.rows[id], fields))
	t.put(id, r)
	if status := read[struct{ Status int }](r).Status; status == eventCompleted || status == eventCanceled {
		t.del(id)
	}
	c.featureEvent(g, f, "_UPDATE", r)
	return r
}

func (c *changes) featureDelete(g *guild, f *feature, id ID) {
	r := c.withCreator(f, f.table(g).rows[id])
	f.table(g).del(id)
	if f == sounds {
		r = encode(obj{"sound_id": id})
	}
	c.featureEvent(g, f, "_DELETE", r)
}

func (c *changes) featureEvent(g *guild, f *feature, suffix string, r raw) {
	if f == stickers {
		c.hub.emit(g.id, "GUILD_STICKERS_UPDATE", encode(obj{"guild_id": g.id, "stickers": g.listOf(stickers)}))
		return
	}
	c.hub.emit(g.id, f.event+suffix, g.in(r))
}

func (c *changes) withCreator(f *feature, r raw) raw {
	if f.userField == "" {
		return r
	}
	user, _ := c.world.user(idIn(decode(r)[f.userField+"_id"]))
	return with(r, obj{f.userField: user})
}
