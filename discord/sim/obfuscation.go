package sim

// An obfuscated channel is one that the bot can't view (resources/channel.mdx, "Obfuscated Channels").
const (
	flagObfuscated = 1 << 17
	obfuscatedName = "___hidden___"
)

// Types of channels.
const (
	channelText          = 0
	channelDM            = 1
	channelVoice         = 2
	channelCategory      = 4
	channelAnnouncement  = 5
	channelPrivateThread = 12
	channelStage         = 13
	channelForum         = 15
)

// sees reports whether the bot gets the events of a channel or a thread.
func (g *guild) sees(channel ID) bool {
	if len(g.hidden) == 0 {
		return true
	}
	if c := g.state(channel); c.Thread != nil {
		channel = c.Parent
	}
	return !g.hidden[channel]
}

// shown returns a channel as the gateway shows it to the bot.
func (g *guild) shown(id ID) raw {
	r := g.channels.rows[id]
	if !g.hidden[id] {
		return r
	}
	c := g.state(id)
	fields := pickFields(decode(r), "position", "parent_id")
	fields["flags"] = flagObfuscated
	fields["permission_overwrites"] = []overwrite{{ID: g.id, Deny: ViewChannel}}
	return with(channelObject(id, c.Type, obfuscatedName, 0), fields)
}

// shownChannels returns the channels of GUILD_CREATE.
func (g *guild) shownChannels() raw {
	out := make([]raw, 0, len(g.channels.keys))
	for _, id := range g.channels.keys {
		out = append(out, g.shown(id))
	}
	return joinArray(out)
}

// visible returns the rows of t, which has the guild's channels or its threads, that the bot can view.
func (g *guild) visible(t *table) []raw {
	out := make([]raw, 0, len(t.keys))
	for _, id := range t.keys {
		if g.sees(id) {
			out = append(out, t.rows[id])
		}
	}
	return out
}

// review works out again which channels the bot can't view. changed is the channel that has changed, or 0 if roles have
// changed. review sends CHANNEL_UPDATE for each other channel that has become hidden or visible.
func (c *changes) review(g *guild, changed ID) {
	if changed == 0 {
		g.bot = nil
	}
	delete(g.states, changed)
	bot := g.rightsOf(BotID)
	before := g.hidden
	g.hidden = map[ID]bool{}
	for _, id := range g.channels.keys {
		if !g.permissions(bot, id).has(ViewChannel) {
			g.hidden[id] = true
		}
	}
	for _, id := range g.channels.keys {
		if len(g.hidden) > 0 && !g.hidden[id] {
			delete(g.hidden, g.state(id).Parent) // a category is visible if one of its channels is
		}
	}
	for _, id := range g.channels.keys {
		if id != changed && g.hidden[id] != before[id] {
			c.hub.emit(g.id, "CHANNEL_UPDATE", g.in(g.shown(id)))
		}
	}
}
