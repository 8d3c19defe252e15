package admin

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
)

// Timeline implements History, as do the methods that follow.
func (f *fake) Timeline(context.Context) []api.Happening {
	failed := func(node, handler, err string, times int) api.Happening {
		return api.Happening{Kind: api.HappenedWarning, Code: "command_failed", Bot: "default", Node: node, Handler: handler, Error: err, Times: times}
	}
	return []api.Happening{
		failed("mike", "ban", "no row 1", 2), {Kind: api.HappenedDeath, Node: "joe"}, failed("mike", "ban", "disk full", 1),
		failed("joe", "ban", "no row 22", 5), failed("joe", "kick", "no row 3", 1),
		{Kind: api.HappenedWarning, Code: "slow", Bot: "music", Node: "joe", Times: 4},
	}
}

func (f *fake) Series(_ context.Context, bot, handler string, span time.Duration) api.Series {
	_ = f.called("series %s %s %s", bot, handler, span)
	return api.Series{StepMS: 5}
}

func (f *fake) Schedules(string) []api.Schedule { return nil }

func TestErrorsInGroups(t *testing.T) {
	t.Parallel()
	base := serve(t, ServerOptions{Backend: newFake(t).backend()}) + "/v1/errors"
	const ofBan = "7 no row N (no row 1) [joe mike]; 1 disk full (disk full) [mike]; "
	for query, want := range map[string]string{
		"?handler=ban": ofBan,
		"?bot=default": ofBan + "1 no row N (no row 3) [joe]; ",
		"":             ofBan + "1 no row N (no row 3) [joe]; 4  () [joe]; ",
	} {
		groups, _ := answerOf[[]api.ErrorGroup](t, "GET", base+query)
		got := ""
		for _, g := range groups {
			got += fmt.Sprintf("%d %s (%s) %v; ", g.Count, g.Cause, g.Latest.Error, g.Nodes)
		}
		if got != want {
			t.Errorf("%s:\n got %s\nwant %s", query, got, want)
		}
	}
}
