//go:build unix

package chaos

import (
	"context"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// TestJudgeFindsWhatIsPlanted has happen what a sound cluster is not to be blamed
// for, without the run's knowledge. Each must be found.
func TestJudgeFindsWhatIsPlanted(t *testing.T) {
	findPlanted(t, map[string]planted{
		"answers twice, a session's end, a process's end and silence": {func(r *run) {
			r.inject(sim.Fault{Kind: "rest_error", Bucket: "messages.create", Status: 502, After: true, Count: 10})
			time.Sleep(second)
			r.inject(sim.Fault{Kind: "expire", Shard: new(0)})
			r.inject(sim.Fault{Kind: "cut", Shard: new(0)})
			r.cluster.nodes[1].proc().Close()
			time.Sleep(second)
			defer r.around(r.others(nil), []int{testcluster.Discord}, severed)()
			defer r.around([]int{r.cluster.nodes[0].Machine}, r.others(nil), severed)() // a minority is no excuse
			wait.Until(r.cluster.T, "mike is back, so that a majority can talk", r.majorityTalks)
			time.Sleep(answerLimit + second)
		}, []string{"doubled [", "a RESUME was refused", "mike has ended by itself", "shard 1 was silent"}, nil},
		"a restore that undoes what was before its backup": {func(r *run) {
			x := &restoration{witness: historyPrefix + "witness"}
			r.insist("no backup can be saved", x.save)
			time.Sleep(second)
			x.saved = span{time.Now(), time.Now()}
			r.restore(x, rand.New(rand.NewPCG(1, 1)), false)
		}, []string{"joe: ", "is not linearizable"}, nil},
		"a worker with reruns that is killed, and loses its file": {func(r *run) {
			killAndEmptyFile(r, r.worker.hasUnfinishedRun)
		}, []string{"though nothing has crashed", "has started without message/4", "the file lacks it"}, withReruns},
		"a worker that is killed without a notice, and loses its file": {func(r *run) {
			turnOff := func(config *fsm.Config) { config.InterruptedNotice = fsm.NoticeOff }
			r.cluster.Must(r.cluster.nodes[0].configure(r.cluster.T.Context(), turnOff))
			killAndEmptyFile(r, r.worker.isThinking)
		}, []string{"was cut short", "neither an answer nor the notice", "the file lacks it"}, withWorker},
		"a listener that is called again": {func(r *run) {
			r.worker.asksForKeys.Store(true)
			killAndEmptyFile(r, r.worker.hasUnfinishedRun)
		}, []string{"has begun twice", "the status counts 0 interrupted"}, withWorker},
		"events that are left out, and a change that Discord hasn't made": {func(r *run) {
			r.cluster.OK(names[0], "config", "set", "worker_replay=none")
			_, resume, err := stopWorker(r, fault{})
			r.cluster.Must(err)
			time.Sleep(3 * second)
			resume()
			guild := r.communities[0].guild
			channel := map[string]any{"id": r.cluster.Sim.TextChannels(guild)[0], "guild_id": guild, "name": "planted"}
			_, err = r.cluster.Sim.Dispatch(guild, "CHANNEL_UPDATE", channel)
			r.cluster.Must(err)
		}, []string{"it has never begun", "it has the channels"}, withFullReplay},
		"late answers while a machine is sick": {func(r *run) {
			plantSickness(r, sickness{avoidedFor: 40 * second}, answerLimit+2*second, func() func() {
				return r.around(r.others(nil), []int{testcluster.Discord}, severed)
			})
		}, []string{
			"commands were answered late", "messages were answered late", "messages to the worker were answered late",
		}, withWorker},
		"a restart and loops while a machine is sick": {func(r *run) {
			plantSickness(r, sickness{movesWorker: true}, second, func() func() {
				r.cluster.OK(names[0], "restart", "--now")
				for i := range mostTerms + 2 {
					r.cluster.OK(names[0], "leader", "transfer", "--to", names[1+i%2])
					r.cluster.OK(names[0], "shard", "move", "0", "--to", names[1+i%2])
					time.Sleep(second)
				}
				return func() {}
			})
		}, []string{"the worker was restarted 1 times", "the leadership has changed", "shard 0 has moved"}, withWorker},
	})
}

// planted is a fault that a run doesn't know of, and parts of the violations that it has to cause.
type planted struct {
	plant  func(*run)
	want   []string
	adjust func(*options) // may be nil
}

func findPlanted(t *testing.T, faults map[string]planted) {
	for name, tt := range faults {
		simtest.Sub(t, name, func(t *testing.T) {
			o := virtualOptions(t, 1, 0)
			o.nonceOff = true
			if tt.adjust != nil {
				tt.adjust(&o)
			}
			r := begin(t, o)
			r.during(t.Context(), func(context.Context) {
				time.Sleep(calm)
				tt.plant(r)
				time.Sleep(calm)
				close(r.done)
			})
			for _, want := range tt.want {
				if !slices.ContainsFunc(r.failures(), func(v string) bool { return strings.Contains(v, want) }) {
					t.Errorf("not found: %s; %q", want, r.failures())
				}
			}
		})
	}
}

// plantSickness does harm under the name of a sickness of a follower without the worker, which is to cost nothing.
func plantSickness(r *run, s sickness, length time.Duration, harm func() (end func())) {
	begin := func(*run, fault) (string, func(), error) { return "planted", harm(), nil }
	f := fault{kind: &kind{name: "sick", sick: &s, begin: begin}, length: length}
	for ; ; f.seed++ {
		victim, err := sickVictim(r, f.rng())
		if err == nil && !r.runsWorker(victim) && victim.ID != r.seen.leader() {
			break
		}
	}
	r.sicken(r.cluster.T.Context(), f)
}

func withWorker(o *options) { o.worker = true }

func withFullReplay(o *options) {
	o.worker = true
	o.replaysAll = true
}

func withReruns(o *options) {
	o.worker = true
	o.reruns = true
}

func killAndEmptyFile(r *run, isBusy func() bool) {
	time.Sleep(3 * second)
	wait.Until(r.cluster.T, "a listener runs", isBusy)
	running := r.worker.running()
	running.Do(func() {
		r.cluster.Must(os.WriteFile(filepath.Join(running.Dir, stateFile), []byte(`{"Keys":{}}`), 0o600))
	})
	running.Kill()
	time.Sleep(3 * second)
}

func (w *workerBooks) hasUnfinishedRun() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, runs := range w.runs {
		if last := runs[len(runs)-1]; last.isAwaited && last.saved.IsZero() {
			return true
		}
	}
	return false
}

// isThinking reports whether a command is between its deferral and its answer. No other job takes long after its save.
func (w *workerBooks) isThinking() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, runs := range w.runs {
		last := runs[len(runs)-1]
		if pause := time.Since(last.saved); last.ended.IsZero() && pause > second/10 && pause < second/3 {
			return true
		}
	}
	return false
}
