package status

import (
	"fmt"
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/story"
	"github.com/botnode/botnode/internal/events/origin"
)

func TestWhichRunsOfAWorkerCount(t *testing.T) {
	command := story.Event{Type: discord.EventInteractionCreate, Kind: origin.Command, Name: "tag/create"}
	button := story.Event{Type: discord.EventInteractionCreate, Kind: origin.Component, Name: "vote/123"}
	message := story.Event{Type: discord.EventMessageCreate}
	caught := []story.CaughtError{{Text: "x"}}
	for _, c := range []struct {
		event story.Event
		run   story.Run
		want  string // the name, the runs and the errors
	}{
		{command, story.Run{End: story.Done}, "tag/create 1 0"},
		{command, story.Run{End: story.Done, Caught: caught}, "tag/create 1 1"},
		{command, story.Run{End: story.Stopped, Crash: "exit status 1"}, "tag/create 1 1"},
		{button, story.Run{End: story.TimedOut}, "INTERACTION_CREATE 1 1"},
		{message, story.Run{End: story.Done, Requests: []story.Request{{}}}, "MESSAGE_CREATE 1 0"},
		{message, story.Run{End: story.Done}, ""},
		{command, story.Run{End: story.Stopped}, ""},
		{command, story.Run{End: story.Running, Caught: caught}, ""},
		{command, story.Run{End: story.Late, Caught: caught}, ""},
		{command, story.Run{End: story.Done, Handler: "a Go handler"}, ""},
	} {
		if c.run.Handler == "" {
			c.run.Handler = fsm.ConsumerHandler + fsm.WorkerConsumer
		}
		r := NewRecorder(mike)
		r.Record(&story.Record{Event: c.event, Runs: []story.Run{c.run}})
		got := ""
		for _, h := range r.Series.Query("", "", time.Hour).Handlers {
			got += fmt.Sprintf("%s %d %d", h.Name, h.Count, h.Failed)
		}
		if got != c.want {
			t.Errorf("%s, %+v: got %q, want %q", c.event.Type, c.run, got, c.want)
		}
	}
}
