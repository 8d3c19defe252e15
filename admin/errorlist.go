package admin

import (
	"slices"
	"strings"

	"github.com/botnode/botnode/admin/api"
)

// ErrorList answers GET /v1/errors.
type ErrorList interface {
	// Groups returns the errors of all bots, the latest first. The caller may change them.
	Groups() []api.ErrorGroup
}

type errorRoutes struct{ ErrorList }

// list lists the groups of errors. With ?bot= or ?handler=, it lists only the groups of that bot or handler.
func (r errorRoutes) list(q *request) error {
	if err := q.onlyParameters("handler"); err != nil {
		return err
	}
	bot := q.URL.Query().Get("bot")
	handler := strings.TrimPrefix(q.URL.Query().Get("handler"), "/") // users know a command as /name
	if bot != "" && !slices.Contains(q.botNames(), bot) {
		return q.unknownBot(bot)
	}
	groups := slices.DeleteFunc(r.Groups(), func(g api.ErrorGroup) bool {
		ofOtherBot := bot != "" && g.Latest.Bot != bot
		ofOtherHandler := handler != "" && g.Latest.Handler != handler && !hasInterrupted(&g, handler)
		return ofOtherBot || ofOtherHandler
	})
	if !q.seesOutput() {
		for i := range groups {
			groups[i].Cause = api.HiddenText
			hideError(&groups[i].Latest)
		}
	}
	return q.json(groups)
}

// hasInterrupted reports whether a group lists an interrupted command with a name, or an event of such a type.
func hasInterrupted(g *api.ErrorGroup, name string) bool {
	return slices.ContainsFunc(g.Interrupted, func(e api.InterruptedEvent) bool {
		return e.Name == name || e.Type == name
	})
}
