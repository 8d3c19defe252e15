package setup

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/operator/errs"
)

func TestWhenTheBotCountsAsRunning(t *testing.T) {
	for _, tt := range []struct {
		name, worker, shard, problem, held string
		restored                           bool
		want                               string // a part of the error or its hint; "" for none
	}{
		{name: "connected", worker: api.WorkerActive, shard: "ready"},
		{name: "only logged in from the cache", worker: api.WorkerActive, shard: "identifying", want: "isn't connected"},
		{name: "a refused token", worker: api.WorkerActive, shard: "refused", problem: "bot_refused", want: "the cure"},
		{name: "refused intents", worker: api.WorkerActive, shard: "ready", problem: "intents_withheld", want: "the cure"},
		{name: "another problem", worker: api.WorkerActive, shard: "ready", problem: "disk_low"},
		{name: "down", worker: api.WorkerDown, shard: "ready", want: "doesn't run"},
		{name: "stopped by its owner", worker: api.WorkerStopped, shard: "identifying"},
		{name: "held by its owner", worker: api.WorkerDown, held: "why"},
		{name: "held by the restore", worker: api.WorkerDown, held: "why", restored: true, want: "botnode unhold"},
	} {
		st := &api.Status{
			BotsHeld: tt.held, Problems: []api.Problem{{Code: tt.problem, Hint: "the cure"}},
			Bots: []api.Bot{{Worker: &api.Worker{State: tt.worker}, ShardsByState: map[string]int{tt.shard: 1}}},
		}
		err := notRunning(st, tt.restored, false)
		if (err == nil) != (tt.want == "") || !strings.Contains(fmt.Sprint(err, errs.Hint(err)), tt.want) {
			t.Errorf("%s: the error is %v, want %q", tt.name, err, tt.want)
		}
	}
}

func TestWhichReturnToTheHomeIsAwaited(t *testing.T) {
	for _, tt := range []struct {
		name   string
		change func(*api.Status, *api.Worker)
		want   bool
	}{
		{"the home has just restarted", func(*api.Status, *api.Worker) {}, true},
		{"at home, or pinned elsewhere", func(st *api.Status, _ *api.Worker) { st.Problems = nil }, false},
		{"no failback", func(_ *api.Status, w *api.Worker) { w.Home.Failback = false }, false},
		{"a late failback", func(_ *api.Status, w *api.Worker) { w.Home.ReturnWaitMS = 600_000 }, false},
		{"an unfit home", func(_ *api.Status, w *api.Worker) { w.Home.Unfit = "its disk is full" }, false},
		{"the home is down", func(_ *api.Status, w *api.Worker) { w.Copies = w.Copies[1:] }, false},
		{"the home can't start it", func(_ *api.Status, w *api.Worker) {
			w.Copies[0].Obstacle = api.WorkerInstallFailed
		}, false},
	} {
		w := &api.Worker{
			Home:   api.WorkerHome{Nodes: []string{"a"}, Failback: true, ReturnWaitMS: 10_000},
			Copies: []api.WorkerCopy{{Node: "a"}, {Node: "b"}},
		}
		st := &api.Status{Problems: []api.Problem{{Code: "worker_away"}}, Bots: []api.Bot{{Worker: w}}}
		tt.change(st, w)
		if got := isAboutToReturn(st); got != tt.want {
			t.Errorf("%s: it is %t, want %t", tt.name, got, tt.want)
		}
	}
}

func TestReturnIsAwaitedOfABotThatIsStillStarting(t *testing.T) {
	t.Parallel()
	status := func(state, node string, problems ...api.Problem) api.Status {
		w := &api.Worker{
			State: state, Node: node,
			Home:   api.WorkerHome{Nodes: []string{"a"}, Failback: true, ReturnWaitMS: 10_000},
			Copies: []api.WorkerCopy{{Node: "a"}, {Node: "b"}},
		}
		bot := api.Bot{Worker: w, ShardsByState: map[string]int{"ready": 1}}
		return api.Status{Problems: problems, Bots: []api.Bot{bot}}
	}
	starting := status(api.WorkerDown, "")
	away := status(api.WorkerActive, "b", api.Problem{Code: "worker_away"})
	statuses := []api.Status{starting, away, away, starting, status(api.WorkerActive, "a")}
	var asked atomic.Int64
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(statuses[min(int(asked.Add(1)), len(statuses))-1])
	}))
	defer node.Close()

	var st api.Status
	err := new(run).awaitBotAtHome(t.Context(), &api.Client{BaseURL: node.URL}, &st, false)
	if got := workerIn(&st).Node; err != nil || got != "a" {
		t.Errorf("the wait has ended with the bot on %q: %v", got, err)
	}
}
