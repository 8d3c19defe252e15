package sim

import "net/http"

func featureRoutes() []route {
	const (
		stickerList = "/guilds/{guild}/stickers"
		soundList   = "/guilds/{guild}/soundboard-sounds"
		eventList   = "/guilds/{guild}/scheduled-events"
		stage       = "/stage-instances/{channel}"
	)
	return []route{
		on("GET", stickerList, "stickers.list", stickers.list),
		on("POST", stickerList, "stickers.create", stickers.create(http.StatusCreated)),
		on("GET", stickerList+"/{sticker}", "stickers.list", stickers.byID(stickers.get)),
		on("PATCH", stickerList+"/{sticker}", "stickers.edit", stickers.byID(stickers.edit)),
		on("DELETE", stickerList+"/{sticker}", "stickers.delete", stickers.byID(stickers.drop)),

		on("GET", soundList, "sounds.list", listSounds),
		on("POST", soundList, "sounds.create", sounds.create(http.StatusCreated)),
		on("GET", soundList+"/{sound}", "sounds.list", sounds.byID(sounds.get)),
		on("PATCH", soundList+"/{sound}", "sounds.edit", sounds.byID(sounds.edit)),
		on("DELETE", soundList+"/{sound}", "sounds.delete", sounds.byID(sounds.drop)),

		on("GET", eventList, "events.list", scheduledEvents.list),
		on("POST", eventList, "events.create", scheduledEvents.create(http.StatusOK)),
		on("GET", eventList+"/{event}", "events.list", scheduledEvents.byID(scheduledEvents.get)),
		on("PATCH", eventList+"/{event}", "events.edit", scheduledEvents.byID(scheduledEvents.edit)),
		on("DELETE", eventList+"/{event}", "events.delete", scheduledEvents.byID(scheduledEvents.drop)),

		on("POST", "/stage-instances", "stages.create", createStage),
		on("GET", stage, "stages.get", stageByChannel(stages.get)),
		on("PATCH", stage, "stages.edit", stageByChannel(stages.edit)),
		on("DELETE", stage, "stages.delete", stageByChannel(stages.drop)),
	}
}

// objectHandler serves a request about one object of a guild, under the world's lock.
type objectHandler func(c *call, g *guild, id ID) reply

// byID returns the handler for a path with the ids of a guild and of an object.
func (f *feature) byID(handle objectHandler) func(*call) reply {
	return func(c *call) reply {
		return c.row(f.table, f.unknownCode, f.name, func(g *guild, id ID, _ raw) reply { return handle(c, g, id) })
	}
}

// stageByChannel returns the handler for a path that names a stage instance by its channel.
func stageByChannel(handle objectHandler) func(*call) reply {
	return func(c *call) reply {
		w := c.srv.world
		w.mu.Lock()
		defer w.mu.Unlock()
		g := w.owner[c.id(0)]
		if g == nil || g.stageIn(c.id(0)) == 0 {
			return unknown(stages.unknownCode, stages.name)
		}
		return handle(c, g, g.stageIn(c.id(0)))
	}
}

func (f *feature) list(c *call) reply {
	return c.inGuild(func(g *guild) reply { return ok(g.listOf(f)) })
}

func listSounds(c *call) reply {
	return c.inGuild(func(g *guild) reply { return ok(obj{"items": g.listOf(sounds)}) })
}

// create returns the handler that creates an object, and responds with status.
func (f *feature) create(status int) func(*call) reply {
	return func(c *call) reply {
		return c.inGuild(func(g *guild) reply {
			r := c.srv.changes.featureCreate(g, f, pickFields(c.fields(), f.editable...))
			return reply{status: status, body: g.in(r)}
		})
	}
}

func createStage(c *call) reply {
	w := c.srv.world
	w.mu.Lock()
	defer w.mu.Unlock()
	channel := channelOf(c.body)
	g := w.owner[channel]
	switch {
	case g == nil:
		return unknown(10003, "Channel")
	case g.state(channel).Type != channelStage:
		return apiError(http.StatusBadRequest, 50024, "Cannot execute action on this channel type")
	case g.stageIn(channel) != 0:
		return apiError(http.StatusBadRequest, 150006, "Stage already open")
	}
	fields := pickFields(c.fields(), stages.editable...)
	fields["channel_id"] = channel
	return ok(g.in(c.srv.changes.featureCreate(g, stages, fields)))
}

func (f *feature) get(_ *call, g *guild, id ID) reply { return ok(g.in(f.table(g).rows[id])) }

func (f *feature) edit(c *call, g *guild, id ID) reply {
	return ok(g.in(c.srv.changes.featureUpdate(g, f, id, pickFields(c.fields(), f.editable...))))
}

func (f *feature) drop(c *call, g *guild, id ID) reply {
	c.srv.changes.featureDelete(g, f, id)
	return noContent()
}
