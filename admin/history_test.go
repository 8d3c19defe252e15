package admin

import (
	"context"
	"time"

	"github.com/botnode/botnode/admin/api"
)

// Timeline implements History, as do the methods that follow.
func (f *fake) Timeline(context.Context) []api.Happening { return nil }

func (f *fake) Series(_ context.Context, bot, handler string, span time.Duration) api.Series {
	_ = f.called("series %s %s %s", bot, handler, span)
	return api.Series{StepMS: 5}
}

func (f *fake) Schedules(string) []api.Schedule { return nil }

// Groups implements ErrorList.
func (f *fake) Groups() []api.ErrorGroup {
	return []api.ErrorGroup{{Latest: api.Happening{Bot: "music", Handler: "play"}}}
}
