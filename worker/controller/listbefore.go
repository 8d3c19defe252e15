package controller

import (
	"path"

	"github.com/botnode/botnode/discord"
)

// listAsOfCommand has a command that has waited list a channel's messages as they were when its user sent it. A late
// purge would otherwise delete what others have written since.
func (x *request) listAsOfCommand() {
	if x.route.Key != "GET /channels/{id}/messages" {
		return
	}
	query := x.out.URL.Query()
	if query.Has("before") || query.Has("after") || query.Has("around") {
		return
	}
	channel, _ := discord.ParseSnowflake(path.Base(path.Dir(x.out.URL.Path))) // the route has matched an id there
	var command discord.Snowflake
	x.host.locked(func() { command = x.copy.worker.ListsBefore(x.event, channel) })
	if command != 0 {
		query.Set("before", command.String())
		x.out = x.out.Clone(x.out.Context())
		x.out.URL.RawQuery = query.Encode()
	}
}
