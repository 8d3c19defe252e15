package sim

import (
	"maps"
	"net/http"
	"slices"
)

func channelRoutes() []route {
	return []route{
		on("GET", "/channels/{channel}", "channels.get", getChannel),
		on("PATCH", "/channels/{channel}", "channels.edit", editChannel).checks(mayEditChannel),
		on("DELETE", "/channels/{channel}", "channels.delete", dropChannel).checks(mayDeleteChannel),
		on("PUT", "/channels/{channel}/permissions/{overwrite}", "channels.permissions", putOverwrite).
			needs(ManageRoles).checks(mayPutOverwrite),
		on("DELETE", "/channels/{channel}/permissions/{overwrite}", "channels.permissions", dropOverwrite).
			needs(ManageRoles),
		on("GET", "/channels/{channel}/invites", "channels.invites", emptyList).needs(ManageChannels),
		on("POST", "/channels/{channel}/invites", "channels.invites", createInvite).needs(CreateInvite),
		on("GET", "/channels/{channel}/webhooks", "channels.webhooks", emptyList).needs(ManageWebhooks),
		on("POST", "/channels/{channel}/webhooks", "channels.webhooks", createWebhook).needs(ManageWebhooks),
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
	return ok(g.in(r))
}

func editChannel(c *call) reply {
	w := c.srv.world
	w.mu.Lock()
	defer w.mu.Unlock()
	g, before, thread := c.channel()
	if g == nil {
		return unknown(10003, "Channel")
	}
	f := c.fields()
	if refusal := c.srv.rest.limits.takeFields(c.id(0), decode(before), f); refusal != nil {
		return *refusal
	}
	if !thread {
		return ok(g.in(c.srv.changes.channelUpdate(g, c.id(0), pickFields(f,
			"name", "type", "position", "topic", "nsfw",
			"rate_limit_per_user", "bitrate", "user_limit", "permission_overwrites", "parent_id",
			"rtc_region", "flags"))))
	}
	fields := g.threadMetadata(c.id(0), pickFields(f, "archived", "auto_archive_duration", "locked"))
	maps.Copy(fields, pickFields(f, "name", "rate_limit_per_user", "flags"))
	return ok(g.in(c.srv.changes.threadUpdate(g, c.id(0), fields)))
}

func dropChannel(c *call) reply {
	w := c.srv.world
	w.mu.Lock()
	defer w.mu.Unlock()
	g, _, thread := c.channel()
	switch {
	case g == nil:
		return unknown(10003, "Channel")
	case thread:
		return ok(g.in(c.srv.changes.threadDelete(g, c.id(0), true)))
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
	return c.inGuild(func(g *guild) reply {
		out := []raw{}
		for _, r := range g.visible(&g.channels) {
			out = append(out, g.in(r))
		}
		return ok(joinArray(out))
	})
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
		Name string `json:"name"`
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
	var id ID
	if len(c.p) > 1 {
		id = c.id(1)
	}
	return created(g.in(c.srv.changes.threadCreate(g, c.id(0), BotID, b.Name, id)))
}

func activeThreads(c *call) reply {
	return c.inGuild(func(g *guild) reply {
		out := []raw{}
		for _, r := range g.visible(&g.threads) {
			out = append(out, g.in(r))
		}
		return ok(obj{"threads": joinArray(out), "members": []any{}})
	})
}

func getThreadMember(c *call) reply {
	return ok(obj{"id": c.p[0], "user_id": c.p[1], "join_timestamp": "2024-01-02T03:04:05.000000+00:00", "flags": 0})
}

func createWebhook(c *call) reply {
	id := c.srv.world.ids.next()
	return ok(obj{
		"id": id, "type": 1, "channel_id": c.p[0], "name": c.fields()["name"], "avatar": nil, "application_id": BotID,
		"token": "hook-" + id.String(), "user": botUser,
	})
}

func createInvite(c *call) reply {
	o := c.fields()
	o["type"] = 0
	o["code"] = "sim" + c.srv.world.ids.next().String()
	o["inviter"] = botUser
	o["channel"] = obj{"id": c.p[0], "type": 0}
	return ok(o)
}
