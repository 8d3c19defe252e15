package sim

import (
	"net/http"
	"slices"
	"time"
)

// This file decides which of the bot's requests Discord refuses. Each check returns the refusal, or nil if the request
// may go on. The error codes are from topics/opcodes-and-status-codes.mdx in Discord's documentation.

func refuse(status, code int, message string) *reply {
	r := apiError(status, code, message)
	return &r
}

func missingAccess() *reply      { return refuse(http.StatusForbidden, 50001, "Missing Access") }
func missingPermissions() *reply { return refuse(http.StatusForbidden, 50013, "Missing Permissions") }
func threadLocked() *reply       { return refuse(http.StatusForbidden, 160005, "Thread is locked") }
func threadArchived() *reply     { return refuse(http.StatusBadRequest, 50083, "Thread is archived") }

// require refuses unless the permissions include the needed ones.
func require(have, needed Permissions) *reply {
	if !have.has(needed) {
		return missingPermissions()
	}
	return nil
}

// needs sets the permissions that a route needs in the channel or the guild of its path.
func (r route) needs(p Permissions) route {
	r.permissions = p
	return r
}

// checks adds a check to a route, for a rule that depends on more than the route's permissions. The check runs under
// the world's lock, and only for a request in a guild.
func (r route) checks(f func(*call, *guild) *reply) route {
	r.check = f
	return r
}

// admit checks a request against the channel or the guild of its path.
func (c *call) admit(rt *route, segs []string) *reply {
	if len(segs) < 2 || ParseID(segs[1]) == 0 {
		return nil
	}
	w := c.srv.world
	id := ParseID(segs[1])
	w.mu.Lock()
	defer w.mu.Unlock()
	var g *guild
	var have Permissions
	switch segs[0] {
	case "guilds":
		g = w.guildOf(id)
		if g == nil {
			return refuse(http.StatusNotFound, 10004, "Unknown Guild")
		}
		have = g.rightsOf(BotID).granted
	case "channels":
		g = w.owner[id]
		have = w.may(BotID, id)
		if g == nil && w.dms[id] == 0 && !w.left[id] {
			return refuse(http.StatusNotFound, 10003, "Unknown Channel")
		}
		if !have.has(ViewChannel) {
			return missingAccess()
		}
	default:
		return nil
	}
	if no := require(have, rt.permissions); no != nil || g == nil || rt.check == nil {
		return no
	}
	return rt.check(c, g)
}

// botMay returns the bot's permissions in the channel of the path.
func (c *call) botMay() Permissions { return c.srv.world.may(BotID, c.id(0)) }

// mayPost checks a new message of the bot in the channel of the path.
func (c *call) mayPost(b *messageBody) *reply {
	w := c.srv.world
	channel := c.id(0)
	g := w.owner[channel]
	if g == nil {
		return w.mayWriteTo(w.dms[channel])
	}
	have := c.botMay()
	state := g.state(channel)
	switch {
	case state.Type == channelCategory, state.Type == channelForum:
		return refuse(http.StatusBadRequest, 50008, "Cannot send messages in a non-text channel")
	case state.locked() && !have.has(ManageThreads):
		return threadLocked()
	case b.replyTo() != 0 && !have.has(ReadMessageHistory):
		return refuse(http.StatusForbidden, 160002, "Cannot reply without permission to read message history")
	}
	return require(have, b.permissions(c.files))
}

// permissions returns the permissions that the parts of a message need, such as its embeds and files.
func (b *messageBody) permissions(files []attached) (p Permissions) {
	if len(b.Embeds) > 0 {
		p |= EmbedLinks
	}
	if len(files) > 0 {
		p |= AttachFiles
	}
	if b.TTS {
		p |= SendTTSMessages
	}
	if b.Poll != nil {
		p |= SendPolls
	}
	return p
}

// mayWriteTo checks a direct message from the bot to a user, which needs a guild that both share. A user whom the
// simulator has never known counts as reachable. So does the application's owner, who is in no guild here, but who
// shares a guild with any real bot.
func (w *world) mayWriteTo(user ID) *reply {
	if w.closedDMs[user] {
		return refuse(http.StatusForbidden, 50007, "Cannot send messages to this user")
	}
	shared := func(g *guild) bool {
		botIsIn := w.byID[g.id] == g
		return g.lenient || (botIsIn && g.members.has(user))
	}
	if _, known := w.user(user); known && user != OwnerID && !slices.ContainsFunc(w.guilds, shared) {
		return refuse(http.StatusForbidden, 50278, "Cannot send messages to this user due to having no mutual guilds")
	}
	return nil
}

// speaker is a user in a channel.
type speaker struct{ user, channel ID }

// slowMode returns how long a user has to wait before writing in a channel. If the user needn't wait, slowMode records
// that the user has written now.
func (g *guild) slowMode(user, channel ID) time.Duration {
	pause := time.Duration(g.state(channel).SlowMode) * time.Second
	if pause <= 0 || g.permissions(g.rightsOf(user), channel).has(BypassSlowMode) {
		return 0
	}
	who := speaker{user, channel}
	if wait := pause - time.Since(g.spoke[who]); wait > 0 {
		return wait
	}
	g.spoke[who] = time.Now()
	return 0
}

func slowedDown(wait time.Duration) reply {
	r := *tooMany("user", wait, nil)
	r.body = obj{
		"message": "This action cannot be performed due to slowmode rate limit.", "code": 20016,
		"retry_after": upMillis(wait), "global": false,
	}
	return r
}

// inActiveThread refuses a request in an archived thread. It is a check for all routes but sending and deleting, which
// an archived thread allows.
func inActiveThread(c *call, g *guild) *reply {
	if g.state(c.id(0)).archived() {
		return threadArchived()
	}
	return nil
}

func mayEditMessage(c *call, g *guild) *reply {
	if no := inActiveThread(c, g); no != nil {
		return no
	}
	if g.state(c.id(0)).locked() && !c.botMay().has(ManageThreads) {
		return threadLocked()
	}
	return nil
}

func mayDeleteMessage(c *call, _ *guild) *reply {
	if r, _, _, found := c.message(); found && authorOf(r) != BotID {
		return require(c.botMay(), ManageMessages)
	}
	return nil
}

func mayRemoveReaction(c *call, g *guild) *reply {
	if c.user(3) != BotID && !c.botMay().has(ManageMessages) {
		return missingPermissions()
	}
	return inActiveThread(c, g)
}

func mayEditChannel(c *call, g *guild) *reply {
	state := g.state(c.id(0))
	have := c.botMay()
	f := c.fields()
	if state.Thread == nil {
		if _, changes := f["permission_overwrites"]; changes && !have.has(ManageRoles) {
			return missingPermissions()
		}
		if no := require(have, ManageChannels); no != nil {
			return no
		}
		return mayCreateChannel(c, g)
	}
	archives, given := f["archived"].(bool)
	reopens := given && !archives
	onlyReopens := reopens && len(f) <= 1
	switch {
	case state.archived() && !reopens:
		return threadArchived()
	case have.has(ManageThreads):
		return nil
	case state.locked():
		return threadLocked()
	case len(pickFields(f, "locked", "rate_limit_per_user")) > 0, state.Owner != BotID && !onlyReopens:
		return missingPermissions()
	}
	return nil
}

func mayDeleteChannel(c *call, g *guild) *reply {
	if g.state(c.id(0)).Thread != nil {
		return require(c.botMay(), ManageThreads)
	}
	return require(c.botMay(), ManageChannels)
}

func mayCreateChannel(c *call, g *guild) *reply {
	return g.mayOverwrite(read[channelState](c.body).Overwrites...)
}

func mayPutOverwrite(c *call, g *guild) *reply { return g.mayOverwrite(read[overwrite](c.body)) }

// mayOverwrite lets the bot allow and deny only permissions that it has itself.
func (g *guild) mayOverwrite(list ...overwrite) *reply {
	var named Permissions
	for _, o := range list {
		named |= o.Allow | o.Deny
	}
	return require(g.rightsOf(BotID).granted, named&allPermissions)
}

func mayCreateThread(c *call, _ *guild) *reply {
	if read[channelState](c.body).Type == channelPrivateThread {
		return require(c.botMay(), CreatePrivateThreads)
	}
	return require(c.botMay(), CreatePublicThreads)
}
