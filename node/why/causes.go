package why

import (
	"fmt"

	"github.com/botnode/botnode/admin/api"
)

// The levels of a verdict.
const (
	levelOK    = "ok"
	levelInfo  = "info"
	levelError = "error"
)

// cause is a verdict's code, with its level. docs/why.md lists all of them.
type cause struct{ code, level string }

// The ways in which an event's story can end.
var (
	answered  = cause{"answered", levelOK}
	handled   = cause{"handled", levelInfo}
	rejected  = cause{"rejected", levelInfo}
	filtered  = cause{"filtered", levelInfo}
	noHandler = cause{"no_handler", levelInfo}
	running   = cause{"running", levelInfo}
	waiting   = cause{"waiting", levelInfo}
	scheduled = cause{"scheduled", levelInfo}
	stopped   = cause{"stopped", levelInfo}
	unknown   = cause{"unknown", levelInfo}

	noAnswer          = cause{"no_answer", levelError}
	interrupted       = cause{"interrupted", levelError}
	noCommand         = cause{"no_command", levelError}
	tooOld            = cause{"too_old", levelError}
	tooSlow           = cause{"too_slow", levelError}
	panicked          = cause{"panicked", levelError}
	failed            = cause{"failed", levelError}
	caught            = cause{"caught", levelError}
	missingPermission = cause{"missing_permission", levelError}
	channelDeleted    = cause{"channel_deleted", levelError}
	rateLimited       = cause{"rate_limited", levelError}
	refused           = cause{"refused", levelError}
	nodeRefused       = cause{"node_refused", levelError}
	discordFailed     = cause{"discord_failed", levelError}
)

// The causes that keep events from arriving, or from reaching their handlers.
var (
	nothing       = cause{"nothing", levelInfo}
	missingIntent = cause{"missing_intent", levelInfo}
	superseded    = cause{"superseded", levelInfo}
	channelHidden = cause{"channel_hidden", levelInfo}

	gap              = cause{"gap", levelError}
	outage           = cause{"outage", levelError}
	workerDown       = cause{"worker_down", levelError}
	held             = cause{"held", levelError}
	parked           = cause{"parked", levelError}
	disconnected     = cause{"disconnected", levelError}
	backlogFull      = cause{"backlog_full", levelError}
	eventsMissing    = cause{"events_missing", levelError}
	notInGuild       = cause{"not_in_guild", levelError}
	guildUnavailable = cause{"guild_unavailable", levelError}
)

// say returns a verdict of this cause. hint is the cure, or "".
func (c cause) say(hint, format string, args ...any) api.Verdict {
	return api.Verdict{Cause: c.code, Level: c.level, Hint: hint, Message: fmt.Sprintf(format, args...)}
}

// suspect is like say, for a cause that nothing proves. The verdict is marked as possible.
func (c cause) suspect(hint, format string, args ...any) api.Verdict {
	v := c.say(hint, format, args...)
	v.Possible = true
	return v
}
