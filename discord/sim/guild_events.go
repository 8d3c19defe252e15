package sim

import (
	"bytes"
	"slices"
	"time"
)

// changes applies changes to the true state and dispatches their events. Most methods are named
// after their event. The caller holds the world's lock.
type changes struct {
	opts  *Options
	world *world
	hub   *hub
	apps  *apps
}

// in adds guild_id, which events carry and the state doesn't.
func (g *guild) in(r raw) raw { return splice(r, "guild_id", quoted(g.id)) }

// allIn returns rows as a JSON array, each with guild_id.
func (g *guild) allIn(rows []raw) raw {
	out := make([]raw, len(rows))
	for i, r := range rows {
		out[i] = g.in(r)
	}
	return joinArray(out)
}

// channelIn is like in for a channel or a thread. It leaves out the bot's membership of a thread, which GUILD_CREATE
// has, and the events about a thread don't repeat.
func (g *guild) channelIn(r raw) raw {
	o := decode(r)
	delete(o, "member")
	return g.in(encode(o))
}

func (c *changes) guildUpdate(g *guild, fields obj) {
	g.base = with(g.base, fields)
	c.hub.emit(g.id, "GUILD_UPDATE", g.in(g.object()))
}

func (c *changes) channelCreate(g *guild, kind int, name string, fields obj) ID {
	id := c.world.ids.next()
	r := with(channelObject(id, kind, name, len(g.channels.keys)), fields)
	g.channels.put(id, r)
	c.world.owner[id] = g
	c.review(g, id)
	c.hub.emit(g.id, "CHANNEL_CREATE", g.in(g.shown(id)))
	return id
}

func (c *changes) channelUpdate(g *guild, id ID, fields obj) raw {
	r := with(g.channels.rows[id], fields)
	g.channels.put(id, r)
	c.review(g, id)
	c.hub.emit(g.id, "CHANNEL_UPDATE", g.in(g.shown(id)))
	return r
}

// channelDelete also disconnects the channel's voice users, ends its stage, takes a category's channels out of it, and
// deletes the channel's threads. Whether Discord sends THREAD_DELETE for those is undocumented, so it is a switch.
func (c *changes) channelDelete(g *guild, id ID) raw {
	r := g.channels.rows[id]
	shown := g.shown(id)
	for _, u := range sortedKeys(g.voice) {
		if decode(g.voice[u])["channel_id"] == id.String() {
			c.putVoice(g, u, 0, "", false, false)
		}
	}
	if stage := g.stageIn(id); stage != 0 {
		c.featureDelete(g, stages, stage)
	}
	for _, child := range g.channels.keys {
		if g.state(child).Parent == id {
			c.channelUpdate(g, child, obj{"parent_id": nil})
		}
	}
	for _, t := range slices.Clone(g.threads.keys) {
		if decode(g.threads.rows[t])["parent_id"] == id.String() {
			c.threadDelete(g, t, c.opts.ThreadDeletes)
		}
	}
	g.channels.del(id)
	delete(c.world.owner, id)
	g.text = slices.DeleteFunc(g.text, func(x ID) bool { return x == id })
	c.hub.emit(g.id, "CHANNEL_DELETE", g.in(shown))
	c.review(g, id)
	return r
}

func (c *changes) threadCreate(g *guild, parent, owner ID, name string, id ID) raw {
	if id == 0 {
		id = c.world.ids.next()
	}
	r := threadObject(id, parent, owner, name)
	c.world.addThread(g, id, r)
	delete(g.states, id)
	if g.sees(id) {
		c.hub.emit(g.id, "THREAD_CREATE", splice(g.in(r), "newly_created", raw("true")))
	}
	return r
}

func (c *changes) threadUpdate(g *guild, id ID, fields obj) raw {
	r := with(g.threads.rows[id], fields)
	g.threads.put(id, r)
	delete(g.states, id)
	if !g.sees(id) {
		return r
	}
	c.hub.emit(g.id, "THREAD_UPDATE", g.channelIn(r))
	if c.opts.ThreadChannels {
		c.hub.emit(g.id, "CHANNEL_UPDATE", g.channelIn(r))
	}
	return r
}

// unarchive makes an archived thread active, as a new message does. g is nil for direct messages.
func (c *changes) unarchive(g *guild, channel ID) {
	if g != nil && g.state(channel).archived() {
		c.threadUpdate(g, channel, g.threadMetadata(channel, obj{"archived": false}))
	}
}

func (c *changes) threadDelete(g *guild, id ID, tell bool) raw {
	r := g.threads.rows[id]
	o := decode(r)
	g.threads.del(id)
	delete(g.states, id)
	delete(c.world.owner, id)
	if tell {
		c.hub.emit(g.id, "THREAD_DELETE", encode(obj{
			"id": id, "guild_id": g.id, "parent_id": o["parent_id"], "type": o["type"],
		}))
	}
	return r
}

func (c *changes) roleCreate(g *guild, name string, fields obj) raw {
	id := c.world.ids.next()
	r := with(roleObject(id, name, 1), fields)
	g.roles.put(id, r)
	c.hub.emit(g.id, "GUILD_ROLE_CREATE", encode(obj{"guild_id": g.id, "role": r}))
	return r
}

func (c *changes) roleUpdate(g *guild, id ID, fields obj) raw {
	r := with(g.roles.rows[id], fields)
	g.roles.put(id, r)
	c.hub.emit(g.id, "GUILD_ROLE_UPDATE", encode(obj{"guild_id": g.id, "role": r}))
	c.review(g, 0)
	return r
}

// roleDelete first removes the role from its members, with an event for each. Discord doesn't
// document whether it sends those; with them, even a cache that ignores the role's deletion stays
// correct.
func (c *changes) roleDelete(g *guild, id ID) {
	q := quoted(id)
	g.members.each(func(u ID, r raw) bool {
		if bytes.Contains(r, q) {
			roles, _ := decode(r)["roles"].([]any)
			c.memberUpdate(g, u, obj{"roles": slices.DeleteFunc(roles, func(x any) bool { return x == id.String() })})
		}
		return true
	})
	g.roles.del(id)
	c.hub.emit(g.id, "GUILD_ROLE_DELETE", encode(obj{"guild_id": g.id, "role_id": id}))
}

func (c *changes) memberAdd(g *guild) ID {
	w := c.world
	id := w.people.id(w.users)
	user := w.people.render(id, w.users)
	w.users++
	c.memberPut(g, id, user)
	return id
}

// memberPut makes a user a member without roles.
func (c *changes) memberPut(g *guild, id ID, user raw) {
	r := newMember(user, nil, 2025, false)
	g.members.set(id, r)
	c.hub.emit(g.id, "GUILD_MEMBER_ADD", g.in(r))
}

// memberRejoin sends GUILD_MEMBER_ADD for a member that is known, as Discord does
// at times (discord-api-docs issue 3377).
func (c *changes) memberRejoin(g *guild, id ID) {
	if r, ok := g.members.get(id); ok {
		c.hub.emit(g.id, "GUILD_MEMBER_ADD", g.in(r))
	}
}

func (c *changes) memberUpdate(g *guild, id ID, fields obj) raw {
	old, ok := g.members.get(id)
	if !ok {
		return nil
	}
	r := with(old, fields)
	g.members.set(id, r)
	c.hub.emit(g.id, "GUILD_MEMBER_UPDATE", g.in(r))
	if id == BotID {
		c.selfUpdate(g, r)
		c.review(g, 0)
	}
	return r
}

// selfUpdate sends a change of the bot's own member to the sessions that lack the intent for members
// (events/gateway.mdx, "Gateway Intents").
func (c *changes) selfUpdate(g *guild, member raw) {
	const kind = "GUILD_MEMBER_UPDATE"
	for _, sess := range c.hub.live(-1) {
		if sess.owns(g.id) && !sess.wants(g.id, kind, false) {
			sess.push(g.id, kind, g.in(member))
		}
	}
}

func (c *changes) memberRemove(g *guild, id ID) {
	r, ok := g.members.get(id)
	if !ok {
		return
	}
	if _, in := g.voice[id]; in {
		c.putVoice(g, id, 0, "", false, false)
	}
	delete(g.presences, id)
	user := encode(decode(r)["user"])
	g.members.del(id)
	c.hub.emit(g.id, "GUILD_MEMBER_REMOVE", encode(obj{"guild_id": g.id, "user": user}))
}

func (c *changes) presenceUpdate(g *guild, id ID, status string) {
	c.putPresence(g, id, status, presenceObject(id, status))
}

func (c *changes) putPresence(g *guild, id ID, status string, r raw) {
	if status == "offline" {
		delete(g.presences, id)
	} else {
		g.presences[id] = r
	}
	c.hub.emit(g.id, "PRESENCE_UPDATE", g.in(r))
}

// putVoice puts a user in a voice channel; channel 0 disconnects the user.
func (c *changes) putVoice(g *guild, user, channel ID, session string, mute, deaf bool) {
	r := voiceObject(user, channel, session, mute, deaf)
	if channel == 0 {
		r = with(r, obj{"channel_id": nil})
		delete(g.voice, user)
	} else {
		g.voice[user] = r
	}
	member, _ := g.members.get(user)
	if member == nil {
		member = raw("null")
	}
	c.hub.emit(g.id, "VOICE_STATE_UPDATE", splice(g.in(r), "member", member))
}

func (c *changes) emojisUpdate(g *guild) {
	c.hub.emit(g.id, "GUILD_EMOJIS_UPDATE", encode(obj{"guild_id": g.id, "emojis": g.emojis.array()}))
}

// guildRemove removes the bot from a guild.
func (c *changes) guildRemove(g *guild) {
	delete(c.world.byID, g.id)
	c.apps.drop(g.id)
	for _, t := range []*table{&g.channels, &g.threads} {
		for _, id := range t.keys {
			delete(c.world.owner, id)
			c.world.left[id] = true
		}
	}
	c.hub.emit(g.id, "GUILD_DELETE", encode(obj{"id": g.id}))
}

// guildAdd invites the bot to a new guild. The sessions get GUILD_CREATE without having seen the
// guild as unavailable.
func (c *changes) guildAdd(members int) *guild {
	g := c.world.addGuild(c.opts, members)
	c.greet(g)
	return g
}

// guildReturn invites the bot back to a guild that it was removed from.
func (c *changes) guildReturn(g *guild) {
	c.world.byID[g.id] = g
	for _, t := range []*table{&g.channels, &g.threads} {
		for _, id := range t.keys {
			c.world.owner[id] = g
			delete(c.world.left, id)
		}
	}
	g.joined = ts(time.Now())
	c.greet(g)
}

// greet sends the GUILD_CREATE of a guild that the bot has just joined. The event lacks the field "unavailable", which
// is how libraries tell a new guild from a guild that is back after an outage.
func (c *changes) greet(g *guild) {
	for _, sess := range c.hub.live(-1) {
		if sess.wants(g.id, "GUILD_CREATE", false) {
			joined := bytes.Replace(g.create(sess.view()), []byte(`"unavailable":false,`), nil, 1)
			sess.push(g.id, "GUILD_CREATE", joined)
		}
	}
}
