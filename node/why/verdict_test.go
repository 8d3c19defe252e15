package why

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/story"
	"github.com/botnode/botnode/internal/events/origin"
)

const (
	general discord.Snowflake = 1<<50 + 1
	ms                        = time.Millisecond
)

// t0 is when the events of these tests come.
var t0 = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

// quiet is a healthy cluster, a minute later.
func quiet() *environment {
	return &environment{
		now: t0.Add(time.Minute), names: names{general.String(): "general"}, intents: discord.IntentsDefault,
		bot: api.Bot{Layout: 2}, shards: []api.Shard{{ID: 1, Total: 2, State: "ready", SessionID: "s"}},
	}
}

func message(runs ...story.Run) *facts {
	f := &facts{reader: "joe", Event: story.Event{
		Pos: 7, Session: "s", Type: discord.EventMessageCreate, At: t0, Channel: general,
		Message: discord.SnowflakeAt(t0),
	}}
	for _, r := range runs {
		if r.Handler == "" {
			r.Handler = "chat"
		}
		if r.Began.IsZero() {
			r.Began = t0
		}
		f.runs, f.Wanted = append(f.runs, &run{Run: r, node: "joe"}), union(f.Wanted, []string{r.Handler})
	}
	return f
}

func command(runs ...story.Run) *facts {
	f := message(runs...)
	f.Type, f.Kind, f.Name = discord.EventInteractionCreate, origin.Command, "tag/create"
	return f
}

func (f *facts) with(change func(*facts)) *facts {
	change(f)
	return f
}

func (f *facts) skipping(handler string, reason story.Reason) *facts {
	f.Skipped = append(f.Skipped, story.Skip{Handler: handler, Reason: reason})
	return f
}

func (f *facts) waitingFor(handler string) *facts {
	f.pending, f.Wanted = []string{handler}, union(f.Wanted, []string{handler})
	return f
}

func (f *facts) setting(name string, fired *facts) *facts {
	set := story.Timer{Name: name, Due: t0.Add(time.Hour)}
	f.runs[0].followed = []*timer{{Timer: set, fired: fired, waits: fired == nil}}
	return f
}

func post(status, code int) story.Request {
	return story.Request{
		Method: "POST", Route: "/channels/{id}/messages", Channel: general, Began: t0, Took: 112 * ms,
		Status: status, Code: code, Answer: true,
	}
}

func ran(end story.End, err string, requests ...story.Request) story.Run {
	return story.Run{End: end, Err: err, Requests: requests, Took: time.Second}
}

// catching returns a run of the worker in which a listener has caught an error.
func catching(end story.End, text string, requests ...story.Request) story.Run {
	return story.Run{Handler: workerHandler, End: end, Caught: []story.CaughtError{{Text: text}}, Requests: requests}
}

func TestACaughtErrorIsHiddenLikeAnyOther(t *testing.T) {
	f := command(catching(story.Done, "Error: private"))
	f.hideText()
	s := quiet().story(f)
	if s.Verdict.Cause != "caught" || strings.Contains(fmt.Sprint(s), "private") {
		t.Errorf("%+v", s)
	}
}

func TestVerdict(t *testing.T) {
	down := func(env *environment) {
		env.outages = []api.Happening{{SinceMS: t0.Add(-9 * time.Second).UnixMilli(), AtMS: t0.UnixMilli()}}
	}
	sentEarlier := func(f *facts) { f.Message = discord.SnowflakeAt(t0.Add(-8 * time.Second)) }
	slow, limited, deferral, lookup := post(404, 10062), post(200, 0), post(204, 0), post(404, 10007)
	slow.Began = t0.Add(4 * time.Second)
	limited.Took, limited.Waited = 5*time.Second, 4*time.Second
	deferral.Answer, deferral.Deferral, lookup.Answer = false, true, false
	forbidden := func(method, route string, channel discord.Snowflake) story.Request {
		return story.Request{Method: method, Route: route, Channel: channel, Status: 403, Code: 50013}
	}
	create := forbidden("POST", "/guilds/{id}/channels", 0)
	unsent := story.Request{Method: "PUT", Route: "/x", Err: "rest: rate limited"}
	cut := story.Request{Method: "GET", Route: "/x", Took: 10 * ms, Err: "context deadline exceeded"}
	letter := &fsm.DeadLetter{Entry: &fsm.Entry{Handlers: []string{"chat"}}, Err: "panic: boom\nstack"}
	refusal := &fsm.DeadLetter{Entry: letter.Entry,
		Err: fsm.RefusedMark + "handler chat: another attempt would fail, too: 50013: Missing Permissions"}

	for _, tt := range []struct {
		name        string
		facts       *facts
		environment func(*environment)
		want        string // the cause, "?" if it is only possible, and the sentence's beginning
	}{
		{"answer", message(ran(story.Done, "", post(200, 0))), nil, "answered: answered after 112 ms"},
		{"answer after a limit", message(ran(story.Done, "", limited)), nil,
			"answered: answered after 5.0 s, including 4.0 s waiting for a rate limit"},
		{"answer after an outage", message(ran(story.Done, "", post(200, 0))).with(sentEarlier), down,
			"answered: answered after 8.1 s, because the cluster was down for 9.0 s"},
		{"answer in a retry", message(ran(story.Failed, "502", post(502, 0)), ran(story.Done, "", post(200, 0))), nil,
			"answered: "},
		{"a worker's late answer", command(ran(story.Done, ""), ran(story.Late, "", post(200, 0))), nil, "answered: "},
		{"announcement",
			message(ran(story.Done, "")).setting("botnode.announce/k", message(ran(story.Done, "", post(200, 0)))),
			nil, "answered: "},
		{"answer and failure",
			message(ran(story.Done, "", post(200, 0)), story.Run{Handler: "log", End: story.Failed, Err: "x"}),
			nil, "failed: answered after 112 ms, but handler log failed: x"},
		{"a notice is no answer",
			command(ran(story.Failed, "x")).setting("botnode.answer/k", message(ran(story.Done, "", post(200, 0)))),
			nil, "failed: the handler of /tag create failed: x"},

		{"caught, with an apology", command(catching(story.Done, "Error: x", post(200, 0))), nil,
			"caught: answered after 112 ms, but the worker caught an error: Error: x"},
		{"caught late", message(story.Run{Handler: workerHandler, End: story.Done}, catching(story.Late, "x")), nil,
			"caught: the worker caught an error: x"},
		{"caught in an earlier run",
			message(catching(story.Stopped, "x"), story.Run{Handler: workerHandler, End: story.Done}), nil, "handled: "},
		{"caught and printed refusal", message(catching(story.Done, "code 50013", create, post(200, 0))), nil,
			"missing_permission: answered after 112 ms, but Discord refused POST /guilds/{id}/channels"},

		{"no right", message(ran(story.DeadLetter, "50013: Missing Permissions", post(403, 50013))), nil,
			"missing_permission: Discord refused: the bot may not write in #general"},
		{"another right", message(ran(story.Failed, "", post(403, 50013))),
			func(env *environment) { env.writable = map[discord.Snowflake]bool{general: true} },
			"missing_permission: Discord refused: the bot lacked a permission for its message in #general"},
		{"ignored refusal", message(ran(story.Done, "", post(403, 50001))), nil,
			"missing_permission: Discord refused: the bot can't see #general"},
		{"caught refusal", message(ran(story.Done, "", create)), nil,
			"missing_permission: Discord refused POST /guilds/{id}/channels, which needs Manage Channels"},
		{"caught refusal and an answer", message(ran(story.Done, "", create, post(200, 0))), nil, "answered: "},
		{"late refusal",
			message(ran(story.Done, ""), ran(story.Late, "", forbidden("DELETE", "/channels/{id}", general))), nil,
			"missing_permission: Discord refused DELETE /channels/{id} in #general, which needs Manage Channels"},
		{"refused announcement",
			message(ran(story.Done, "")).setting("botnode.announce/", message(ran(story.Failed, "", post(404, 10003)))),
			nil, "channel_deleted: Discord refused: #general was deleted"},
		{"closed direct messages", message(ran(story.Failed, "", post(403, 50007))), nil,
			"refused: Discord refused: the user doesn't accept direct messages"},
		{"Discord fails", message(ran(story.Failed, "", post(502, 0))).waitingFor("chat"), nil,
			"discord_failed: Discord server error on POST /channels/{id}/messages: status 502; the event will be tried again"},
		{"an expected 404 isn't blamed", message(ran(story.Failed, "no database", lookup)), nil,
			"failed: handler chat failed: no database"},
		{"limit", message(ran(story.Failed, "", unsent)), nil, "rate_limited: PUT /x was rate limited"},
		{"postponed", message(ran(story.Postponed, "")).waitingFor("chat"), nil, "rate_limited: no answer after 1 min"},
		{"panic", command(ran(story.Panicked, "panic: boom")), nil,
			"panicked: the handler of /tag create panicked: boom"},
		{"dead letter alone", message().with(func(f *facts) { f.dead = letter }), nil,
			"panicked: handler chat panicked: boom"},
		{"refused letter alone", message().with(func(f *facts) { f.dead = refusal }), nil,
			"refused: Discord refused: 50013: Missing Permissions"},
		{"timeout", message(ran(story.TimedOut, "", cut)), nil, "too_slow: handler chat timed out"},
		{"slow", command(ran(story.Failed, "", slow)), nil, "too_slow: the handler of /tag create took 4.1 s"},
		{"late", command(ran(story.Failed, "", post(404, 10062))).with(sentEarlier), nil,
			"too_old: the interaction reached the bot 8.0 s after it was sent"},
		{"late by an outage", command(ran(story.Failed, "", post(404, 10062))).with(sentEarlier), down,
			"outage: the cluster was down for 9.0 s"},
		{"too old", command(ran(story.Done, "")).skipping("chat", story.TooOld), nil, "too_old: "},

		{"check", command(ran(story.Rejected, "Wait 5 s.", post(204, 0))), nil,
			"rejected: the handler of /tag create rejected the user's request: Wait 5 s."},
		{"no command", command(ran(story.Done, "", post(204, 0))).skipping("chat", story.NoCommand), nil,
			"no_command: the program has no handler for /tag create"},
		{"filter", message().skipping("chat", story.Filtered), nil, "filtered: the filter of handler chat"},
		{"filter in a run", message(ran(story.Done, "")).skipping("chat", story.Filtered), nil, "filtered: "},
		{"no text", message(ran(story.Done, "")).with(func(f *facts) { f.NoContent = true }), nil,
			"missing_intent?: "},
		{"no handler", message().skipping("", story.NoHandler), nil, "no_handler: no handler listens"},
		{"silent", message(ran(story.Done, "")), nil, "handled: handler chat ran and sent no answer"},
		{"deferred for ever", command(ran(story.Done, "", deferral)), nil,
			"no_answer: the handler of /tag create deferred"},
		{"timer", message(ran(story.Done, "")).setting("remind/1", nil), nil,
			"scheduled: no answer yet: timer remind/1 is due in 59 min"},

		{"running", message(ran(story.Running, "")).waitingFor("chat"), nil, "running: "},
		{"behind", message(story.Run{End: story.Queued, WaitsFor: story.ForLane, Behind: 5}).waitingFor("chat"), nil,
			"waiting: no answer after 1 min: handler chat is waiting for the earlier event 5"},
		{"dead worker", message().waitingFor(workerHandler),
			func(env *environment) { env.bot.Worker = &api.Worker{State: api.WorkerDown} },
			"worker_down: the event has waited for 1 min: the bot has no active worker"},
		{"stopped worker", message().waitingFor(workerHandler),
			func(env *environment) {
				env.bot.Worker = &api.Worker{State: api.WorkerStopped, Stop: &api.WorkerStop{}}
			},
			"stopped: the event has waited for 1 min: the bot is stopped"},
		{"notice", command().skipping(workerHandler, story.BotStopped).waitingFor(workerHandler), nil,
			"stopped: the bot was stopped, so the user got the notice"},
		{"notice of a restart", command(ran(story.Done, ""), ran(story.Notified, "", post(200, 0))), nil,
			"interrupted: the bot's process ended before it had answered /tag create, so the user got the notice"},
		{"notice of a dead menu", command(ran(story.Done, ""), ran(story.DeadMenu, "", post(200, 0))), nil,
			"no_answer: no listener answered /tag create, whose menu is older than the bot's process"},
		{"no notice", command().with(forWorkerAt5), func(env *environment) { env.lastStop.InForce = true },
			"stopped: the bot was stopped, so /"},
		{"dropped at a resume", message().with(forWorkerAt5),
			func(env *environment) { env.lastStop = fsm.Stop{From: 4, DroppedTo: 5} },
			"stopped: the bot was stopped with --drop-events"},
		{"too old for a new worker", command().skipping(workerHandler, story.WorkerDown), nil,
			"worker_down: the worker was down"},
		{"a worker's dead button",
			command(story.Run{Handler: workerHandler, End: story.Done}).with(func(f *facts) {
				f.Kind, f.Name = origin.Component, "next"
			}), nil, `no_answer?: no listener answered component "next": its collector or view may have`},
		{"a worker's silent command", command(story.Run{Handler: workerHandler, End: story.Done}), nil,
			"no_answer: the worker returned without an answer"},
		{"just finished",
			message(ran(story.Done, "")).waitingFor("chat").with(func(f *facts) { f.dropJustFinished(t0) }), nil,
			"handled: "},
		{"finished, but not in the journal",
			message(ran(story.Done, "")).waitingFor("chat").with(func(f *facts) { f.dropJustFinished(quiet().now) }),
			nil, "waiting: "},
		{"dropped for a worker", message(),
			func(env *environment) {
				env.gaps = []fsm.GapRecord{{Kind: fsm.GapConsumer, From: 6, To: 7, At: t0.UnixMilli()}}
			},
			"worker_down: the event was dropped"},
		{"no leader", message().waitingFor("chat"), func(env *environment) { env.leaderless = true }, "outage: "},

		{"the run's end is lost", message(ran(story.Running, "")), nil, "unknown: "},
		{"the run is lost", message().with(func(f *facts) { f.Wanted = []string{"chat"} }), nil, "unknown: "},
		{"only in the journal", message().with(func(f *facts) { f.reader = "" }), nil, "unknown: "},
		{"clients", command().with(func(f *facts) { f.Wanted = []string{fsm.ProxyClients} }), nil,
			"unknown: the event is handled by proxy clients"},
	} {
		env := quiet()
		if tt.environment != nil {
			tt.environment(env)
		}
		if got := short(env.story(tt.facts).Verdict); !strings.HasPrefix(got, tt.want) {
			t.Errorf("%s:\n got %s\nwant %s", tt.name, got, tt.want)
		}
	}
}

func short(v api.Verdict) string {
	if v.Possible {
		v.Cause += "?"
	}
	return v.Cause + ": " + v.Message
}

func TestARunsEndReplacesItsEarlierRecords(t *testing.T) {
	event := message().Event
	record := func(node string, end story.End) story.Record {
		return story.Record{Event: event, Node: node, Runs: []story.Run{{Handler: "chat", Began: t0, End: end}}}
	}
	all := merge([]story.Record{record("joe", story.Running), record("joe", story.Done), record("joe", story.Running),
		record("mike", story.Running)})
	if len(all) != 1 || len(all[0].runs) != 2 || all[0].runs[0].End != story.Done {
		t.Errorf("%+v", all[0].runs)
	}
}

func TestAttemptsAreNumbered(t *testing.T) {
	f := message(story.Run{Attempt: 1, End: story.Failed}, story.Run{Attempt: 2, End: story.DeadLetter},
		story.Run{Attempt: 1, End: story.Done, Began: t0.Add(time.Second)})
	const anew = "attempt 1 after a rollback or `dead-letter retry`,"
	for i, want := range []string{"attempt 1,", "attempt 2,", anew} {
		if got := f.runStep(f.runs[i]).Message; !strings.Contains(got, want) {
			t.Errorf("run %d: %s", i, got)
		}
	}
}

func TestPermissionsAreListedByRecordedRoutes(t *testing.T) {
	for key := range permissionFor {
		method, path, _ := strings.Cut(strings.NewReplacer("{id}", "123", "{emoji}", "x").Replace(key), " ")
		if got := rest.ParseRoute(method, path).Key; got != key {
			t.Errorf("%s is recorded as %s", key, got)
		}
	}
}

func TestRunNamesItsRelease(t *testing.T) {
	f := message(story.Run{Handler: workerHandler, End: story.Done, Release: 3, Commit: "abc"})
	s := f.runStep(f.runs[0])
	if s.Release != 3 || s.Commit != "abc" || !strings.Contains(s.Message, "with release 3 (commit abc) succeeded") {
		t.Errorf("%+v", s)
	}
}

func forWorkerAt5(f *facts) {
	f.Pos = 5
	f.Wanted = []string{workerHandler}
}

func TestARefusedSecondDeferralIsNotBlamedForAFailure(t *testing.T) {
	check := story.Request{
		Method: "POST", Route: "/x", Began: t0, Status: 400, Code: rest.CodeAcknowledged, Deferral: true,
	}
	f := command(story.Run{End: story.Failed, Err: "/pay is given up", Requests: []story.Request{check}})
	if v := quiet().verdict(f); !strings.Contains(v.Message, "/pay is given up") {
		t.Errorf("%+v", v)
	}
}

func TestNodesRefusalIsNotBlamedOnTheHandler(t *testing.T) {
	answer := []story.Request{{Method: "POST", Route: "/x", Began: t0, Status: 401, Err: "no key", Answer: true}}
	other := []story.Request{{Method: "POST", Route: "/x", Began: t0, Status: 401, Err: "no key"}}
	for name, f := range map[string]*facts{
		"without an add-on": command(story.Run{End: story.Done}, story.Run{End: story.Late, Requests: answer}),
		"thrown":            command(story.Run{End: story.Failed, Err: "Error", Requests: other}),
		"caught":            command(story.Run{End: story.Done, Caught: []story.CaughtError{{Text: "Error"}}, Requests: other}),
		"ignored":           command(story.Run{End: story.Done, Requests: other}),
	} {
		v := quiet().verdict(f)
		if v.Cause != "node_refused" || v.Message != "botnode refused POST /x with status 401: no key" {
			t.Errorf("%s: %+v", name, v)
		}
	}
}

func TestWorkerWithoutAddonHasOnlyReadItsEvents(t *testing.T) {
	read := story.Run{Handler: workerHandler, End: story.Done, NoAddon: true}
	answer := story.Run{Handler: workerHandler, End: story.Late, NoAddon: true, Requests: []story.Request{post(200, 0)}}
	refusal := story.Run{Handler: workerHandler, End: story.Late, NoAddon: true, Err: "botnode refused POST /x"}
	for want, f := range map[string]*facts{
		"answered: ":                        command(read, answer),
		"handled: the worker got the event": message(read),
		"no_answer: the worker read /tag create, and has sent no answer":                         command(read),
		"node_refused?: /tag create got no answer, and while it waited, botnode refused POST /x": command(read, refusal),
	} {
		s := quiet().story(f)
		if got := short(s.Verdict); !strings.HasPrefix(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
		isUnanswered := f.isInteraction() && s.Verdict.Cause != "answered"
		if isUnanswered && !strings.Contains(s.Verdict.Hint, "`botnode logs`") {
			t.Errorf("%s: the hint is %q", want, s.Verdict.Hint)
		}
		steps := fmt.Sprint(s.Steps)
		claimsMore := strings.Contains(steps, "succeeded") || strings.Contains(steps, "returned")
		if claimsMore || !strings.Contains(steps, "had read the event") {
			t.Errorf("%s: the steps are %s", want, steps)
		}
	}
}
