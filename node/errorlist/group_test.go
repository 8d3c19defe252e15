package errorlist

import (
	"strings"
	"testing"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/redact"
	"github.com/botnode/botnode/internal/diagnostics/stack"
	"github.com/botnode/botnode/internal/diagnostics/story"
)

func threw(text, file string, line int) story.Run {
	return story.Run{
		Handler: fsm.ConsumerHandler + fsm.WorkerConsumer, End: story.Failed, Final: true, Err: text,
		Stack: stack.Stack{{Function: "run", File: file, Line: line}},
	}
}

func newCollector() *Collector {
	return &Collector{Hide: redact.New([]string{"hunter22"}), KeepEvents: true}
}

func collect(runs ...story.Run) fsm.ErrorList {
	c := newCollector()
	c.Record(&story.Record{Event: story.Event{Pos: 1, Text: "the message"}, Runs: runs})
	return c.pending[""]
}

func TestGrouping(t *testing.T) {
	here := func(text string) story.Run { return threw(text, "bot.js", 1) }
	throws := func(statement, text string, line int) story.Run {
		run := threw(text, "bot.js", line)
		run.Stack[0].Throw = statement
		return run
	}
	inLibrary := func(text string) story.Run {
		run := throws("a", text, 1)
		run.Stack[0].Library = true
		return run
	}
	asked := func(end story.End, err, method string, status int, field string) story.Run {
		q := story.Request{Method: method, Route: "/users", Status: status, Code: 50035, Field: field}
		return story.Run{End: end, Err: err, Requests: []story.Request{q}}
	}
	const refused = "Discord refused POST /users: 400 with code 50035"
	for _, c := range []struct {
		want string
		runs []story.Run
	}{
		{"KeyError", []story.Run{threw("KeyError: 'a'", "/1/bot.py", 1), threw("KeyError: 'b'", "/2/bot.py", 9)}},
		{"Error", []story.Run{throws("a", "Error: no item sword", 1), throws("a", "Error: no item big axe", 9)}},
		{"Error; Error", []story.Run{throws("a", "Error: no item sword", 1), throws("b", "Error: no item sword", 2)}},
		{"Error; Error", []story.Run{inLibrary("Error: no such table"), inLibrary("Error: the server is down")}},
		{"Error; Error", []story.Run{here("Error: x"), threw("Error: x", "other.js", 1)}},
		{"TypeError; TypeError", []story.Run{here("TypeError: (reading 'a')"), here("TypeError: (reading 'b')")}},
		{"Error; Error", []story.Run{here("'Private: text'"), {End: story.Failed, Err: "Private: text"}}},
		{"Panic", []story.Run{{End: story.Panicked, Err: "panic: 1"}, {End: story.DeadLetter, Err: "panic: 2"}}},
		{"The worker crashed (exit status 1)", []story.Run{
			{Crash: "exit status 1: some output"}, {Crash: "exit status 1"},
		}},
		{refused + ", invalid field embeds.1", []story.Run{
			asked(story.Failed, "50035: no", "POST", 400, "embeds.0"), asked(story.Done, "", "POST", 400, "embeds.1"),
		}},
		{refused + "; Error", []story.Run{asked(story.Failed, "disk full", "POST", 400, "")}},
		{"", []story.Run{
			asked(story.Done, "", "GET", 404, ""), asked(story.Done, "", "POST", 429, ""),
			asked(story.Running, "", "POST", 400, ""), {End: story.Rejected, Err: "no"}, {End: story.Stopped, Err: "x"},
		}},
	} {
		var titles []string
		for _, g := range collect(c.runs...) {
			titles = append(titles, g.Title)
		}
		if got := strings.Join(titles, "; "); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

func TestCaughtErrors(t *testing.T) {
	refused := []story.Request{{Method: "POST", Route: "/users", Status: 403, Code: 50013}}
	for _, c := range []struct {
		text string
		run  story.Run
		want string
	}{
		{"KeyError: hunter22", story.Run{End: story.Done}, "caught KeyError at bot.js:3"},
		{"KeyError: a", story.Run{End: story.Stopped}, "caught KeyError at bot.js:3"},
		{"KeyError: a", story.Run{End: story.Running}, ""},
		{"DiscordAPIError[50013]: no", story.Run{End: story.Done, Requests: refused},
			"caught Discord refused POST /users: 403 with code 50013 at bot.js:3"},
		{"KeyError: a", story.Run{End: story.Done, Requests: refused},
			"caught KeyError at bot.js:3; refused Discord refused POST /users: 403 with code 50013 at "},
		{"KeyError: a", story.Run{End: story.Stopped, Crash: "exit status 1"},
			"caught KeyError at bot.js:3; crashed The worker crashed (exit status 1) at "},
	} {
		c.run.Handler = fsm.ConsumerHandler + fsm.WorkerConsumer
		c.run.Caught = []story.CaughtError{{Text: c.text, Stack: stack.Stack{{File: "bot.js", Line: 3}}}}
		var groups []string
		for _, g := range collect(c.run) {
			groups = append(groups, g.Kind+" "+g.Title+" at "+g.Place)
			if strings.Contains(g.Text+string(g.Events[0].Record), "hunter22") {
				t.Errorf("%s: the group has a secret", c.text)
			}
		}
		if got := strings.Join(groups, "; "); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

func TestWhatIsKeptOfAnEvent(t *testing.T) {
	last := threw("Error: hunter22", "bot.js", 1)
	retried := last
	retried.Final = false
	g := collect(retried, last)[0]
	for runs, e := range g.Events {
		r, _ := story.Decode(e.Record)
		if len(r.Runs) != runs || r.Event.Text != "" || strings.Contains(g.Text+string(e.Record), "hunter22") {
			t.Errorf("%q, with the record %+v", g.Text, r)
		}
	}
}

func BenchmarkFlood(b *testing.B) {
	c, r := newCollector(), story.Record{Runs: []story.Run{threw("KeyError: 'a'", "bot.py", 1)}}
	for b.Loop() {
		r.Event.Pos++
		r.Event.User, r.Event.Guild = discord.Snowflake(r.Event.Pos), discord.Snowflake(r.Event.Pos%200)
		c.Record(&r)
	}
}

func TestWhichErrorsCountAgainstARelease(t *testing.T) {
	refused := func(text string, code int) story.Run {
		run := threw(text, "bot.js", 1)
		run.Requests = []story.Request{{Method: "POST", Route: "/users", Status: 400, Code: code}}
		if text == "" {
			run.End = story.Done
		}
		return run
	}
	caught := refused("", 0)
	caught.Requests = nil
	caught.Caught = []story.CaughtError{{Text: "KeyError: a"}}
	for name, c := range map[string]struct {
		run    story.Run
		counts bool
	}{
		"thrown":                     {threw("TypeError: a", "bot.js", 1), true},
		"logged":                     {caught, true},
		"a refusal that is thrown":   {refused("DiscordAPIError[50035]", 50035), true},
		"a refusal that is handled":  {refused("", 50035), false},
		"an answer that is too late": {refused("DiscordAPIError[10062]", 10062), false},
		"a Go handler's":             {story.Run{Handler: "ping", End: story.Failed, Err: "no"}, false},
	} {
		c.run.Release = 4
		if _, counts := collect(c.run)[0].InRelease(4); counts != c.counts {
			t.Errorf("%s: %t", name, counts)
		}
	}
}

func TestNodesRefusals(t *testing.T) {
	refused := func(route string, status int) []story.Request {
		return []story.Request{{Method: "POST", Route: route, Status: status, Err: "it is late (late)"}}
	}
	thrown := threw("HTTPException: 503 Service Unavailable", "bot.py", 1)
	thrown.Requests = refused("/users", 503)
	caught := story.Run{End: story.Done, Requests: refused("/guilds", 409)}
	caught.Caught = []story.CaughtError{{Text: "DiscordAPIError[0]: it is late"}}
	for _, c := range []struct {
		want string
		runs []story.Run
	}{
		{"POST /users with 503", []story.Run{thrown}},
		{"POST /guilds with 409", []story.Run{caught}},
		{"POST /users with 429", []story.Run{{End: story.Late, Requests: refused("/users", 429)}}},
		{"POST /{...} with 401", []story.Run{
			{End: story.Late, Requests: refused("/users", 401)}, {End: story.Late, Requests: refused("/hunter22", 401)},
		}},
	} {
		got := collect(c.runs...)
		want := "botnode refused " + c.want + ": it is late (late)"
		if len(got) != 1 || got[0].Title != want || got[0].Kind != "refused" || got[0].ByRelease != nil {
			t.Errorf("got %+v, want only %q, and not against the release", got, want)
		}
	}
}
