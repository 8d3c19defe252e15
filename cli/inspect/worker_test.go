package inspect

import (
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/terminal"
)

func TestWorkerOfADeadNodeIsNotActive(t *testing.T) {
	for isAlive, want := range map[bool]string{true: "", false: "the worker of bot b was on joe, which doesn't answer"} {
		st := api.Status{
			Nodes: []api.Node{{ID: "joe", Alive: isAlive}, {ID: "mike"}},
			Bots:  []api.Bot{{Name: "b", Worker: &api.Worker{State: api.WorkerActive, Node: "joe"}}},
		}
		if got := noActiveWorker(&st); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestRestartSaysThatItsWaitHasRunOut(t *testing.T) {
	for leftMS, want := range map[int64]bool{100: true, 60_000: false} {
		var out strings.Builder
		progress := RestartProgress{Printer: &terminal.Printer{Out: &out}}
		progress.Show(&api.RestartStep{Step: api.StepWaiting, For: "a game", LeftMS: leftMS})
		progress.Show(&api.RestartStep{Step: api.StepStarting})
		if strings.Contains(out.String(), "so the restart goes ahead: a game") != want {
			t.Errorf("with %d ms left:\n%s", leftMS, &out)
		}
	}
}

func TestTimeoutLeavesRoomForTheWait(t *testing.T) {
	for line, want := range map[string]time.Duration{
		"": time.Minute, "--wait 1h": 61 * time.Minute, "--wait 1h --timeout 5s": 5 * time.Second,
	} {
		fs := pflag.NewFlagSet("", pflag.ContinueOnError)
		fs.Duration("timeout", time.Minute, "")
		AddWaitFlags(fs)
		must(t, fs.Parse(strings.Fields(line)))
		if got := TimeoutAfterWait(fs); got != want {
			t.Errorf("%q: %v, want %v", line, got, want)
		}
	}
}

func TestFirstLineNamesACrashLoop(t *testing.T) {
	st := &api.Status{Leader: &api.LeaderID{}}
	for crashes, want := range map[int]terminal.Painted{2: "is starting", 3: "is down: it keeps crashing"} {
		bot := &api.Bot{Worker: &api.Worker{State: api.WorkerStarting, RecentCrashes: crashes}}
		var plain terminal.Style
		if got := workerCondition(plain, st, bot); got != want {
			t.Errorf("after %d crashes: %q", crashes, got)
		}
	}
}
