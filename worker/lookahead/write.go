package lookahead

import (
	"cmp"
	"slices"
	"strings"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

// Write is a request that changes what libraries cache of a guild, and that Discord confirms with an event.
type Write struct {
	// Guild is 0 if the request's path doesn't name it, until Locate has found it.
	Guild discord.Snowflake
	// target is the member, role, channel or other object that the path names; 0 for a list of them.
	target      discord.Snowflake
	targetsSelf bool
	// editsGuild means that the request changes the guild's own fields.
	editsGuild bool
}

// partsOfGuild are the routes below /guilds/{id} whose objects libraries cache.
var partsOfGuild = []string{
	"auto-moderation", "bans", "bulk-ban", "channels", "emojis", "members", "roles", "scheduled-events",
	"soundboard-sounds", "stickers", "voice-states",
}

// ParseWrite reports whether a request is a Write. Messages, reactions and answers to interactions aren't: they are
// most of all requests, and libraries build no later request from their cache of those.
func ParseWrite(method, path string) (w Write, isWrite bool) {
	if method == "GET" || method == "HEAD" {
		return w, false
	}
	segments := strings.Split(strings.Trim(path, "/"), "/")
	start := slices.IndexFunc(segments, func(s string) bool {
		return s == "guilds" || s == "channels" || s == "stage-instances"
	})
	if start < 0 {
		return w, false
	}
	segment := func(i int) string {
		if start+i < len(segments) {
			return segments[start+i]
		}
		return ""
	}
	id := func(i int) discord.Snowflake { return idOf([]byte(segment(i))) }
	switch {
	case segment(0) == "stage-instances":
		return Write{target: id(1)}, true
	case id(1) == 0:
		return w, false
	case segment(0) == "channels":
		startsThread := segments[len(segments)-1] == "threads"
		return Write{target: id(1)}, segment(2) == "" || segment(2) == "permissions" || startsThread
	case segment(2) == "":
		return Write{Guild: id(1), editsGuild: true}, true
	}
	w = Write{Guild: id(1), target: cmp.Or(id(3), id(4)), targetsSelf: segment(3) == "@me"}
	return w, slices.Contains(partsOfGuild, segment(2))
}

// Locate completes the Write from a bot's cache. A channel may be cached only before the request, or only after it.
func (w *Write) Locate(state *fsm.State, bot string) {
	b := state.Bot(bot)
	if b == nil {
		return
	}
	if w.targetsSelf {
		w.target = b.Cache().SelfID()
	}
	if w.Guild == 0 {
		w.Guild, _ = b.Cache().ChannelGuild(w.target)
	}
}
