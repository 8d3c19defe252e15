package status

import (
	"slices"
	"strings"
	"testing"

	"github.com/botnode/botnode/admin/api"
)

func servingStatus() *api.Status {
	worker := &api.Worker{
		Bot: "b", State: api.WorkerActive,
		Copies: []api.WorkerCopy{{State: "active", Usage: &api.WorkerUsage{UptimeS: 40, Processes: 1}}},
	}
	return &api.Status{
		Leader: &api.LeaderID{ID: "joe"},
		Bots:   []api.Bot{{Name: "b", Layout: 2, ShardsByState: map[string]int{"ready": 2}, Worker: worker}},
		Shards: []api.Shard{{Bot: "b", Total: 2, State: "ready"}, {Bot: "b", ID: 1, Total: 2, State: "ready"}},
	}
}

func TestWhenABotIsUp(t *testing.T) {
	for name, tc := range map[string]struct {
		change func(*api.Status, *api.Worker)
		want   bool
	}{
		"it serves":        {func(*api.Status, *api.Worker) {}, true},
		"no quorum":        {func(st *api.Status, _ *api.Worker) { st.Stale = true }, false},
		"refused":          {func(st *api.Status, _ *api.Worker) { st.Bots[0].Fatal = "the token" }, false},
		"a shard is away":  {func(st *api.Status, _ *api.Worker) { st.Shards[1].State = "resuming" }, false},
		"no program":       {func(st *api.Status, _ *api.Worker) { st.Bots[0].Worker = nil }, false},
		"stopped":          {func(_ *api.Status, w *api.Worker) { w.State = api.WorkerStopped }, false},
		"its node is lost": {func(_ *api.Status, w *api.Worker) { w.Copies[0].Usage = nil }, false},
		"blocked":          {func(_ *api.Status, w *api.Worker) { w.Copies[0].Usage.Blocked = true }, false},
		"events wait":      {func(_ *api.Status, w *api.Worker) { w.WaitingMS = 31_000 }, false},
		"between crashes":  {func(_ *api.Status, w *api.Worker) { w.RecentCrashes = CrashLoop }, false},
		"recovered": {func(_ *api.Status, w *api.Worker) {
			w.RecentCrashes = CrashLoop
			w.Copies[0].Usage.UptimeS = 60
		}, true},
		"it grows": {func(st *api.Status, _ *api.Worker) {
			st.Shards = append(st.Shards, api.Shard{Bot: "b", Total: 4, State: "connecting"})
		}, true},
	} {
		st := servingStatus()
		tc.change(st, st.Bots[0].Worker)
		if got := IsUp(st, &st.Bots[0], false); got != tc.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

func TestLimitWithoutAMeasurementIsAProblem(t *testing.T) {
	for processes, want := range []bool{true, false} {
		st := servingStatus()
		st.Bots[0].Worker.MaxMemoryBytes = 1 << 30
		st.Bots[0].Worker.Copies[0].Usage.Processes = processes
		problems, _ := Problems(Facts{Status: st})
		got := false
		for _, p := range problems {
			got = got || p.Code == "worker_memory_unknown"
		}
		if got != want {
			t.Errorf("with %d processes: %+v", processes, problems)
		}
	}
}

func TestRestartsInARowAreAProblemUntilTheBotStaysBelowTheLimit(t *testing.T) {
	for _, tc := range []struct {
		inARow, memory uint64
		uptime         int64
		want           bool
	}{{2, 50, 10, false}, {3, 50, 10, true}, {3, 150, 1000, true}, {3, 50, 1000, false}} {
		st := servingStatus()
		w := st.Bots[0].Worker
		w.MaxMemoryBytes = 100
		w.LastAutoRestart = &api.AutoRestart{InARow: tc.inARow}
		w.Copies[0].Usage = &api.WorkerUsage{Processes: 1, MemoryBytes: tc.memory, UptimeS: tc.uptime}
		problems, _ := Problems(Facts{Status: st})
		isLow := func(p api.Problem) bool { return p.Code == "worker_memory_limit_low" }
		if slices.ContainsFunc(problems, isLow) != tc.want {
			t.Errorf("%+v: %+v", tc, problems)
		}
	}
}

func TestAddonThatDoesNotFitIsAProblem(t *testing.T) {
	for misfit, want := range map[string]bool{"": false, "discord.js 15 lacks X, so there is no standby": true} {
		st := servingStatus()
		st.Bots[0].Worker.Copies[0].Usage.AddonMisfit = misfit
		problems, _ := Problems(Facts{Status: st})
		saysIt := func(p api.Problem) bool {
			return p.Code == "worker_addon_misfit" && strings.Contains(p.Message, misfit)
		}
		if slices.ContainsFunc(problems, saysIt) != want {
			t.Errorf("%q: %+v", misfit, problems)
		}
	}
}
