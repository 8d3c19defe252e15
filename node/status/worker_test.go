package status

import (
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

// TestWorkerStates: a planned hand-over isn't an outage, unless it lasts or a copy crashes in it.
func TestWorkerStates(t *testing.T) {
	var past workerHistory
	start := time.Now()
	for i, step := range []struct {
		second  int
		copy    fsm.CopyState
		crashes uint64
		state   string
		recent  int
	}{
		{0, fsm.CopyOffered, 0, api.WorkerDown, 0},
		{1, fsm.CopyStarting, 0, api.WorkerStarting, 0},
		{2, fsm.CopyActive, 0, api.WorkerActive, 0},
		{3, fsm.CopyDraining, 0, api.WorkerReplacing, 0},
		{4, fsm.CopyStopping, 0, api.WorkerReplacing, 0},
		{5, fsm.CopyStarting, 0, api.WorkerReplacing, 0},
		{70, fsm.CopyStarting, 0, api.WorkerStarting, 0},
		{71, fsm.CopyActive, 0, api.WorkerActive, 0},
		{72, fsm.CopyStopping, 1, api.WorkerDown, 1},
		{73, fsm.CopyStarting, 3, api.WorkerStarting, 3},
		{373, fsm.CopyActive, 3, api.WorkerActive, 2},
		{374, fsm.CopyActive, 3, api.WorkerActive, 0},
	} {
		c := fsm.Consumer{Copies: []fsm.Copy{{State: step.copy}}, Crashes: step.crashes}
		now := start.Add(time.Duration(step.second) * time.Second)
		past.note(&c, now)
		if got := past.state(&c, now); got != step.state || len(past.crashed) != step.recent {
			t.Errorf("step %d: %s with %d recent crashes, want %+v", i, got, len(past.crashed), step)
		}
	}
}

// TestStopIsNoOutage: it also ends a crash loop, and the start after it counts as planned.
func TestStopIsNoOutage(t *testing.T) {
	var past workerHistory
	now := time.Now()
	c := fsm.Consumer{Crashes: 5, Stop: fsm.Stop{InForce: true}}
	past.note(&c, now)
	if got := past.state(&c, now); got != api.WorkerStopped || len(past.crashed) != 0 {
		t.Errorf("%s with %d recent crashes", got, len(past.crashed))
	}
	now = now.Add(8 * time.Hour)
	past.note(&c, now)
	c = fsm.Consumer{Crashes: 5, Copies: []fsm.Copy{{State: fsm.CopyStarting}}}
	now = now.Add(time.Second)
	past.note(&c, now)
	if got := past.state(&c, now); got != api.WorkerReplacing {
		t.Errorf("after the resume: %s", got)
	}
}

// TestRestartEndsACrashLoop: the problem goes with its cure.
func TestRestartEndsACrashLoop(t *testing.T) {
	var past workerHistory
	past.note(&fsm.Consumer{Crashes: 5}, time.Now())
	past.note(&fsm.Consumer{Crashes: 5, Started: 1}, time.Now())
	past.note(&fsm.Consumer{Crashes: 6, Started: 1}, time.Now())
	if len(past.crashed) != 1 {
		t.Errorf("%d recent crashes", len(past.crashed))
	}
}

func TestSlowPlannedRestartAfterCrashesIsNoCrashLoop(t *testing.T) {
	var past workerHistory
	now := time.Now()
	past.note(&fsm.Consumer{Crashes: CrashLoop, Copies: []fsm.Copy{{State: fsm.CopyActive}}}, now)
	c := fsm.Consumer{Crashes: CrashLoop, Copies: []fsm.Copy{{State: fsm.CopyStarting}}}
	now = now.Add(2 * replaceGrace)
	past.note(&c, now)
	w := api.Worker{State: past.state(&c, now), RecentCrashes: len(past.crashed)}
	if isInCrashLoop(api.Bot{Worker: &w}) {
		t.Errorf("%s with %d recent crashes", w.State, w.RecentCrashes)
	}
}

func TestWorkerProblems(t *testing.T) {
	const members = uint64(discord.IntentGuildMembers)
	for name, tt := range map[string]struct {
		worker api.Worker
		codes  string
		words  string
	}{
		"active":       {api.Worker{State: api.WorkerActive, RecentCrashes: 2}, "", ""},
		"hand-over":    {api.Worker{State: api.WorkerReplacing}, "", ""},
		"slow command": {api.Worker{State: api.WorkerActive, Unfinished: 1, OldestMS: 300_000}, "", ""},
		"gone":         {api.Worker{State: api.WorkerDown}, "worker_down", "`botnode worker remove`"},
		"draining nodes": {
			api.Worker{State: api.WorkerDown, Copies: []api.WorkerCopy{{State: "offered"}}},
			"worker_down", "draining",
		},
		"crash loop": {
			api.Worker{State: api.WorkerDown, RecentCrashes: 3, Why: "joe: exit status 1"},
			"worker_down worker_crashing", "3 times in five minutes; last crash: joe: exit status 1",
		},
		"behind": {
			api.Worker{State: api.WorkerActive, Unfinished: 900, OldestMS: 62_000, WaitingMS: 61_000},
			"worker_lags", "900 events unfinished, the oldest for 1m2s",
		},
		"behind for half a minute": {
			api.Worker{State: api.WorkerActive, WaitingMS: 31_000, Copies: []api.WorkerCopy{
				{State: "active", Usage: &api.WorkerUsage{EventsWaitFor: "the program to load"}},
			}},
			"worker_lags", "events wait for the program to load",
		},
		"behind beside a start": {
			api.Worker{State: api.WorkerActive, WaitingMS: 31_000, Copies: []api.WorkerCopy{
				{State: "starting", Usage: &api.WorkerUsage{EventsWaitFor: "the new process to start"}},
				{State: "active", Usage: &api.WorkerUsage{EventsWaitFor: "the program to load"}},
			}},
			"worker_lags", "events wait for the program to load",
		},
		"a long restart": {
			api.Worker{State: api.WorkerReplacing, WaitingMS: 31_000}, "worker_lags", "wait for the next process",
		},
		"behind at a silent node": {
			api.Worker{State: api.WorkerActive, WaitingMS: 31_000}, "worker_lags", "events wait for a process",
		},
		"on a lost node": {api.Worker{State: api.WorkerActive, Node: "mike"}, "worker_down", "doesn't respond"},
		"on a full disk": {
			api.Worker{State: api.WorkerActive, Node: "joe", Folders: []api.WorkerFolder{
				{Node: "joe", DiskIsFull: true, StateFiles: []string{".env", "bot.db"}},
			}},
			"worker_disk_full", "would leave behind bot.db",
		},
		"backlog under half": {api.Worker{State: api.WorkerActive, BacklogUsed: 0.49}, "", ""},
		"backlog grows": {
			api.Worker{State: api.WorkerStopped, Stop: &api.WorkerStop{}, BacklogUsed: 0.91},
			"worker_backlog_grows", "91 % full",
		},
		"backlog full": {
			api.Worker{State: api.WorkerDown, BacklogUsed: 1, Lost: 98}, "worker_down worker_backlog_full", "98 lost",
		},
		"hung migration": {
			api.Worker{WaitingMS: 61_000, Restart: &api.RestartStep{Step: api.StepMigrating}},
			"worker_lags", "`botnode rollback`",
		},
		"forgotten exec --stop": {
			api.Worker{WaitingMS: 61_000, Restart: &api.RestartStep{Step: api.StepExec}},
			"worker_lags", "`botnode exec --stop`",
		},
		"stopped": {api.Worker{State: api.WorkerStopped, Stop: &api.WorkerStop{}, WaitingMS: 8_000_000}, "", ""},
		"resumed": {api.Worker{State: api.WorkerActive, SinceResumeMS: 5000, WaitingMS: 8_000_000}, "", ""},
		"behind since the resume": {
			api.Worker{State: api.WorkerActive, SinceResumeMS: 61_000, WaitingMS: 8_000_000}, "worker_lags", "",
		},
		"intent taken out": {
			api.Worker{State: api.WorkerActive, Node: "joe", Intents: members}, "missing_intents", "guild_members",
		},
	} {
		nodes := []api.Node{{ID: "joe", Alive: true}, {ID: "mike"}}
		f := finder{Facts: Facts{Status: &api.Status{Leader: &api.LeaderID{}, Nodes: nodes}}}
		f.worker(&api.Bot{Name: "default", Worker: &tt.worker})
		var codes, text []string
		for _, p := range f.out {
			codes, text = append(codes, p.Code), append(text, p.Message, p.Hint)
		}
		if strings.Join(codes, " ") != tt.codes || !strings.Contains(strings.Join(text, " "), tt.words) {
			t.Errorf("%s: %+v", name, f.out)
		}
	}
}

func TestCrashLoopMakesTheClusterDown(t *testing.T) {
	for name, tt := range map[string]struct {
		worker api.Worker
		isDown bool
	}{
		"between crashes":     {api.Worker{State: api.WorkerDown, RecentCrashes: 3}, true},
		"at its next attempt": {api.Worker{State: api.WorkerStarting, RecentCrashes: 3}, true},
		"after one crash":     {api.Worker{State: api.WorkerStarting, RecentCrashes: 1}, false},
		"it serves again":     {api.Worker{State: api.WorkerActive, RecentCrashes: 3}, false},
		"a planned restart":   {api.Worker{State: api.WorkerReplacing, RecentCrashes: 3}, false},
		"a stop":              {api.Worker{State: api.WorkerStopped, RecentCrashes: 3}, false},
	} {
		st := api.Status{Leader: &api.LeaderID{}, Bots: []api.Bot{{Worker: &tt.worker}}}
		if got := Health(&st); (got == "down") != tt.isDown {
			t.Errorf("%s: the health is %s", name, got)
		}
	}
}

func TestBacklogUsed(t *testing.T) {
	const limitBytes, limitMS, minute = 1000, 100 * 60_000, 60_000
	for name, tt := range map[string]struct {
		bytes, waitingMS int64
		sizeGrows        bool
		used             float64
	}{
		"by size":                    {500, minute, false, 0.5},
		"by age":                     {10, 75 * minute, true, 0.75},
		"past a limit that was set":  {1100, minute, false, 1},
		"a busy bot's first minute":  {9000, minute, true, 0.2},
		"a quiet bot's first minute": {100, minute, true, 0.1},
		"a busy bot's fifth minute":  {9000, 5 * minute, true, 1},
	} {
		w := api.Worker{BacklogBytes: tt.bytes, WaitingMS: tt.waitingMS}
		if used := backlogUsed(&w, limitBytes, limitMS, tt.sizeGrows); used != tt.used {
			t.Errorf("%s: %v, want %v", name, used, tt.used)
		}
	}
}

// TestDoingWithoutAWorkersIntent begins in its program, which would add it again.
func TestDoingWithoutAWorkersIntent(t *testing.T) {
	f := finder{Facts: Facts{Status: &api.Status{}}}
	b := api.Bot{Worker: &api.Worker{Intents: uint64(discord.IntentGuilds | discord.IntentGuildMembers)}}
	got := f.doWithout(&b, discord.IntentsDefault)
	if !strings.HasPrefix(got, "remove guild_members from the worker's") {
		t.Error(got)
	}
	if got := f.doWithout(&b, discord.IntentsAll); !strings.HasPrefix(got, "`botnode config set") {
		t.Error(got)
	}
}

func TestRerunThatWaitsIsALag(t *testing.T) {
	w := &api.Worker{State: api.WorkerActive, Copies: []api.WorkerCopy{{ID: "a", Node: "joe", State: "active"}}}
	AddUsage(w, map[string]Report{"joe": {Copies: CopyUsage{0xa: {RerunWaitingMS: 31_000}}}})
	if !lags(w) {
		t.Errorf("no lag: %+v", w)
	}
}
