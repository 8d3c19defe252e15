//go:build workers && linux

package workers

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/wait"
)

func TestLeakingBotIsRestartedInOrder(t *testing.T) {
	if testing.Short() {
		t.Skip("each process serves for more than half a minute")
	}
	inEachLibrary(t, func(t *testing.T, command []string) {
		s := newSite(t, 8)
		c := newCluster(s, setup{command: withProgram(command, "leaks")})
		c.serving()
		c.OK("joe", "config", "set", "worker_max_memory=200M")
		l := s.commands(10, "ping")
		awaitRestart := func(version uint64, key string) {
			wait.Within(t, "a restart because of "+key, 3*time.Minute, func() error {
				w, err := c.worker()
				isDone := w.Started == version && w.LastAutoRestart != nil && w.LastAutoRestart.Key == key
				return errors.Join(err, wait.That(isDone, "%+v", w))
			})
			l.served(time.Second)
		}
		awaitRestart(1, "worker_max_memory")
		awaitRestart(2, "worker_max_memory")
		c.OK("joe", "config", "set", "worker_max_memory=off", "worker_restart_at=* * * * *")
		awaitRestart(3, "worker_restart_at")
		c.OK("joe", "config", "set", "worker_restart_at=off")
		l.stop()
		wait.For(t, "each command has one answer", func() error {
			questions := l.read()
			for i, q := range questions { // a deferral is no answer
				isOther := func(p sim.Posted) bool { return p.Content != "pong" }
				questions[i].answers = slices.DeleteFunc(slices.Clone(q.answers), isOther)
			}
			return shown(questions, 1)
		})
		w, err := c.worker()
		if err != nil || w.Crashes+w.Interrupted+w.Lost+w.Stale != 0 {
			t.Errorf("%+v, %v", w, err)
		}
		t.Logf("%d commands, of which %d were deferred", len(l.read()), w.Deferred)
		c.Must(c.says("restarting in order: the bot used", "logs"))
	})
}

func TestHelperProcessMayPassTheMemoryLimit(t *testing.T) {
	if testing.Short() {
		t.Skip("the helper process runs for 50 s")
	}
	inEachLibrary(t, func(t *testing.T, command []string) {
		t.Parallel()
		s := newSite(t, 1)
		c := newCluster(s, setup{command: withProgram(command, "leaks")})
		c.serving()
		c.OK("joe", "config", "set", "worker_max_memory=200M")
		hasUsage := func(is func(*api.WorkerUsage) bool) func(api.Worker) bool {
			return func(w api.Worker) bool {
				return slices.ContainsFunc(w.Copies, func(cp api.WorkerCopy) bool { return cp.Usage != nil && is(cp.Usage) })
			}
		}
		// A bot that has never been below its limit isn't restarted anyway.
		c.awaitWorker("the bot is measured", hasUsage(func(u *api.WorkerUsage) bool { return u.StartMemoryBytes > 0 }))
		used, err := s.Sim.Interact(sim.Interact{Name: "convert"})
		c.Must(err)
		c.awaitWorker("the helper is measured", hasUsage(func(u *api.WorkerUsage) bool { return u.MemoryBytes > 300e6 }))
		wait.Within(t, "the command has finished", 2*time.Minute, func() error {
			told := s.toldTo(used.ID)
			isResult := func(p sim.Posted) bool { return p.Content == "exit code 0" }
			return wait.That(slices.ContainsFunc(told, isResult), "%+v", told)
		})
		if w, err := c.worker(); err != nil || w.LastAutoRestart != nil {
			t.Errorf("%+v, %v", w.LastAutoRestart, err)
		}
	})
}
