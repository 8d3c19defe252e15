package sim

import (
	"maps"
	"net/http"
	"slices"
	"time"
)

func channelRoutes() []route {
	return []route{
		on("GET", "/channels/{channel}", "channels.get", getChannel),
		on("PATCH", "/channels/{channel}", "channels.edit", inGuildChannel(editChannel)).checks(mayEditChannel),
		on("DELETE", "/channels/{channel}", "channels.delete", inGuildChannel(dropChannel)).checks(mayDeleteChannel),
		on("PUT", "/channels/{channel}/permissions/{overwrite}", "channels.permissions", putOverwrite).
			needs(ManageRoles).checks(mayPutOverwrite),
		on("DELETE", "/channels/{channel}/permissions/{overwrite}", "channels.permissions", dropOverwrite).
			needs(ManageRoles),
		on("GET", "/channels/{channel}/invites", "channels.invites", emptyList).needs(ManageChannels),
		on("POST", "/channels/{channel}/invites", "channels.invites", inGuildChannel(createInvite)).
			needs(CreateInvite),
		on("GET", "/channels/{channel}/webhooks", "channels.webhooks", emptyList).needs(ManageWebhooks),
		on("POST", "/channels/{channel}/webhooks", "channels.webhooks", inGuildChannel(createWebhook)).
			needs(ManageWebhooks),
		on("GET", "/guilds/{guild}/channels", "guilds.channels", listChannels),
		on("POST", "/guilds/{guild}/channels", "guilds.channels", createChannel).
			needs(ManageChannels).checks(mayCreateChannel),
		on("PATCH", "/guilds/{guild}/channels", "guilds.channels", moveChannels).needs(ManageChannels),
	}
}

func threadRoutes() []route {
	return []route{
		on("POST", "/channels/{channel}/threads", "threads.create", createThread).checks(mayCreateThread),
		on("POST", "/channels/{channel}/messages/{message}/threads", "threads.create", createThread).
			checks(mayCreateThread),
		on("GET", "/guilds/{guild}/threads/active", "threads.list", activeThreads),
		on("GET", "/channels/{channel}/threads/archived/public", "threads.list", noThreads),
		on("GET", "/channels/{channel}/threads/archived/private", "threads.list", noThreads),
		on("GET", "/channels/{channel}/thread-members", "threads.members", emptyList),
		on("PUT", "/channels/{channel}/thread-members/{user}", "threads.members", nothing).checks(inActiveThread),
		on("DELETE", "/channels/{channel}/thread-members/{user}", "threads.members", nothing).checks(inActiveThread),
		on("GET", "/channels/{channel}/thread-members/{user}", "threads.members", getThreadMember),
	}
}

func emptyList(*call) reply { return ok(raw("[]")) }
func nothing(*call) reply   { return noContent() }
func noThreads(*call) reply {
	return ok(obj{"threads": []any{}, "members": []any{}, "has_more": false})
}

// channel finds a channel or thread; the caller holds the world's lock.
func (c *call) channel() (g *guild, r raw, thread bool) {
	id := c.id(0)
	g = c.srv.world.owner[id]
	if g == nil {
		return nil, nil, false
	}
	r, thread = g.threads.rows[id]
	if thread {
		return g, r, true
	}
	return g, g.channels.rows[id], false
}

func getChannel(c *call) reply {
	w := c.srv.world
	w.mu.Lock()
	defer w.mu.Unlock()
	if user := w.dms[c.id(0)]; user != 0 {
		return ok(w.dmObject(c.id(0), user))
	}
	g, r, _ := c.channel()
	if g == nil {
		return unknown(10003, "Channel")
	}
	return ok(g.channelIn(r))
}

// inGuildChannel returns a handler that runs f under the world's lock, if the channel of the path is a guild's.
func inGuildChannel(f func(c *call, g *guild, channel raw) reply) func(*call) reply {
	return func(c *call) reply {
		w := c.srv.world
		w.mu.Lock()
		defer w.mu.Unlock()
		g, r, _ := c.channel()
		if g == nil {
			return unknown(10003, "Channel")
		}
		return f(c, g, r)
	}
}

func editChannel(c *call, g *guild, before raw) reply {
	f := c.fields()
	if refusal := c.srv.rest.limits.takeFields(c.id(0), decode(before), f); refusal != nil {
		return *refusal
	}
	if g.state(c.id(0)).Thread == nil {
		return ok(g.in(c.srv.changes.channelUpdate(g, c.id(0), pickFields(f,
			"name", "type", "position", "topic", "nsfw",
			"rate_limit_per_user", "bitrate", "user_limit", "permission_overwrites", "parent_id",
			"rtc_region", "flags"))))
	}
	fields := g.threadMetadata(c.id(0), pickFields(f, "archived", "auto_archive_duration", "locked"))
	maps.Copy(fields, pickFields(f, "name", "rate_limit_per_user", "flags"))
	return ok(g.channelIn(c.srv.changes.threadUpdate(g, c.id(0), fields)))
}

func dropChannel(c *call, g *guild, _ raw) reply {
	if g.state(c.id(0)).Thread != nil {
		return ok(g.channelIn(c.srv.changes.threadDelete(g, c.id(0), true)))
	}
	return ok(g.in(c.srv.changes.channelDelete(g, c.id(0))))
}

func putOverwrite(c *call) reply {
	o := read[overwrite](c.body)
	o.ID = c.id(1)
	return c.overwrite(o)
}

func dropOverwrite(c *call) reply { return c.overwrite() }

// overwrite replaces or removes the permission overwrite of a channel.
func (c *call) overwrite(replacement ...overwrite) reply {
	w := c.srv.world
	w.mu.Lock()
	defer w.mu.Unlock()
	g, _, thread := c.channel()
	if g == nil || thread {
		return unknown(10003, "Channel")
	}
	list := append([]overwrite{}, g.state(c.id(0)).Overwrites...)
	list = slices.DeleteFunc(list, func(o overwrite) bool { return o.ID == c.id(1) })
	c.srv.changes.channelUpdate(g, c.id(0), obj{"permission_overwrites": append(list, replacement...)})
	return noContent()
}

func listChannels(c *call) reply {
	return c.inGuild(func(g *guild) reply { return ok(g.allIn(g.visible(&g.channels))) })
}

// inGuild runs f under the world's lock for the guild of the path.
func (c *call) inGuild(f func(*guild) reply) reply {
	w := c.srv.world
	w.mu.Lock()
	defer w.mu.Unlock()
	g := w.guildOf(c.id(0))
	if g == nil {
		return unknown(10004, "Guild")
	}
	return f(g)
}

func createChannel(c *call) reply {
	var b struct {
		Name string `json:"name"`
		Type int    `json:"type"`
	}
	if !c.json(&b) || b.Name == "" {
		return invalidForm("name", "BASE_TYPE_REQUIRED", "This field is required")
	}
	return c.inGuild(func(g *guild) reply {
		id := c.srv.changes.channelCreate(g, b.Type, b.Name, pickFields(c.fields(),
			"topic", "nsfw", "position", "parent_id",
			"permission_overwrites", "rate_limit_per_user", "bitrate", "user_limit"))
		return created(g.in(g.channels.rows[id]))
	})
}

func moveChannels(c *call) reply {
	var list []raw
	if !c.json(&list) {
		return apiError(http.StatusBadRequest, 50035, "Invalid Form Body")
	}
	return c.inGuild(func(g *guild) reply {
		for _, r := range list {
			id := idOf(r)
			if _, has := g.channels.rows[id]; has {
				c.srv.changes.channelUpdate(g, id, pickFields(decode(r), "position", "parent_id"))
			}
		}
		return noContent()
	})
}

// createThread makes a thread; one made from a message has the message's id
// (topics/threads.mdx).
func createThread(c *call) reply {
	var b struct {
		Name    string      `json:"name"`
		Message messageBody `json:"message"`
	}
	if !c.json(&b) || b.Name == "" {
		return invalidForm("name", "BASE_TYPE_REQUIRED", "This field is required")
	}
	w := c.srv.world
	w.mu.Lock()
	defer w.mu.Unlock()
	g, _, thread := c.channel()
	if g == nil || thread {
		return unknown(10003, "Channel")
	}
	if g.state(c.id(0)).Type == channelForum {
		return c.createPost(g, b.Name, &b.Message)
	}
	var id ID
	if len(c.p) > 1 {
		id = c.id(1)
	}
	return created(g.in(c.srv.changes.threadCreate(g, c.id(0), BotID, b.Name, id)))
}

// createPost makes a thread in a forum, and its first message, which has the thread's id.
func (c *call) createPost(g *guild, name string, b *messageBody) reply {
	if no := b.check(len(c.files)); no != nil {
		return *no
	}
	thread := c.srv.changes.threadCreate(g, c.id(0), BotID, name, 0)
	id := idOf(thread)
	return created(splice(g.in(thread), "message", c.post(id, id, b)))
}

func activeThreads(c *call) reply {
	return c.inGuild(func(g *guild) reply {
		threads := []raw{}
		members := []raw{}
		for _, r := range g.visible(&g.threads) {
			threads = append(threads, g.channelIn(r))
			if decode(r)["member"] != nil {
				members = append(members, threadMember(idOf(r), BotID))
			}
		}
		return ok(obj{"threads": threads, "members": members, "has_more": false})
	})
}

func getThreadMember(c *call) reply { return ok(threadMember(c.id(0), c.user(1))) }

func createWebhook(c *call, g *guild, _ raw) reply {
	id := c.srv.world.ids.next()
	return ok(obj{
		"id": id, "type": 1, "guild_id": g.id, "channel_id": c.p[0], "name": c.fields()["name"], "avatar": nil,
		"application_id": BotID, "token": "hook-" + id.String(), "user": botUser,
	})
}

// createInvite makes an invite that lasts a day, unless the request says otherwise (resources/channel.mdx, "Create
// Channel Invite").
func createInvite(c *call, g *guild, channel raw) reply {
	o := c.fields()
	setDefaults(o, obj{"max_age": 86400, "max_uses": 0, "temporary": false})
	maps.Copy(o, obj{
		"type": 0, "code": "sim" + c.srv.world.ids.next().String(), "inviter": botUser, "uses": 0,
		"created_at": ts(time.Now()), "expires_at": nil, "guild_id": g.id,
		"channel": pickFields(decode(channel), "id", "type", "name"),
		"guild": pickFields(decode(g.base), "id", "name", "splash", "banner", "description", "icon", "features",
			"verification_level", "vanity_url_code", "nsfw_level", "nsfw", "premium_subscription_count"),
	})
	if seconds := intIn(o["max_age"]); seconds > 0 {
		o["expires_at"] = ts(time.Now().Add(time.Duration(seconds) * time.Second))
	}
	return ok(o)
}
