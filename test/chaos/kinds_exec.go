//go:build unix

package chaos

import (
	"context"
	"encoding/json"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/testkit/testworker"
)

// This file has `botnode exec` and the migration of a deploy, with their checks.

// execOrder is the last word of an exec's command, and tells the script what to do.
type execOrder struct {
	ID      uint64 // the seed of the fault
	Takes   time.Duration
	IsAlone bool
}

func (o execOrder) String() string {
	text, _ := json.Marshal(o) // all its fields can be encoded
	return string(text)
}

// execRun is the run of an exec's script. Its span ends at the last moment at which the script has run.
type execRun struct {
	execOrder
	span
	isComplete bool
}

// execScript is the main function of an exec.
func (w *workerBooks) execScript(p *testworker.Process) {
	x := &execRun{span: span{time.Now(), time.Now()}}
	if err := json.Unmarshal([]byte(p.Exec[len(p.Exec)-1]), &x.execOrder); err != nil {
		w.r.violate("an exec has the command %q: %v", p.Exec, err)
	}
	w.mu.Lock()
	if earlier := w.execs[x.ID]; earlier != nil {
		w.r.violate("the exec of %.1fs runs again", w.r.since(earlier.from))
	}
	w.execs[x.ID] = x
	w.mu.Unlock()
	w.r.o.logf("%7.1fs  an exec starts: %q in %s", w.r.since(x.from), p.Exec, p.Dir)
	for looks := x.IsAlone; !x.isComplete; {
		p.Sleep(lookEvery)
		looks = looks && w.noProcessRuns("beside an exec that stops it")
		w.mu.Lock()
		x.to = time.Now()
		x.isComplete = x.to.Sub(x.from) >= x.Takes
		w.mu.Unlock()
	}
}

// execCommand runs a command that takes the fault's length, which is less than the lease, and then waits for its end.
func execCommand(stops bool) func(*run, fault) (string, func(), error) {
	action := map[bool]string{false: "exec", true: "exec-stop"}[stops]
	return func(r *run, f fault) (string, func(), error) {
		r.noteCanary(action, f)
		order := execOrder{ID: f.seed, Takes: f.length, IsAlone: stops}
		options := api.ExecOptions{Command: []string{"scripted", order.String()}, Stop: stops}
		var client api.ExecClient
		var started api.Exec
		err := r.operate(f, func(ctx context.Context, n *node) (err error) {
			client = n.deployer.Execs()
			started, err = client.Start(ctx, options)
			return err
		})
		return action + " at " + started.Node, func() {
			ctx, cancel := context.WithTimeout(context.Background(), healLimit)
			defer cancel()
			var output api.ExecOutput
			for output.End == nil && err == nil {
				output, err = client.Output(ctx, started, output.Next, true)
			}
			if ctx.Err() != nil {
				r.violate("%s hasn't ended after %v", f, healLimit)
			} else if err == nil { // else the operator is told that the outcome is unknown
				r.worker.judgeExec(order, output.End, action)
			}
		}, err
	}
}

// judgeExec compares what the operator is told with what the script has done.
func (w *workerBooks) judgeExec(order execOrder, end *api.ExecEnd, action string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	x := w.execs[order.ID]
	isComplete := x != nil && x.isComplete
	misreportsStart := end.Started != (x != nil)
	claimsFalseSuccess := end.ExitCode == 0 && !isComplete
	failsWithoutReason := end.ExitCode != 0 && end.Why == ""
	if misreportsStart || claimsFalseSuccess || failsWithoutReason {
		w.r.violate("an exec has ended with %+v, and its script is complete: %v", *end, isComplete)
	}
	if isComplete {
		w.r.did(action)
	}
}

// judgeMigrations checks that no process of a release starts before its migration is complete. The caller holds w.mu.
func (w *workerBooks) judgeMigrations() {
	for _, s := range w.starts {
		if s.code != codeMigrates {
			continue
		}
		if x := w.execs[s.deploy]; x == nil || !x.isComplete || x.to.After(s.launched) {
			w.r.violate("release %d starts at %.1fs, before its migration is over", s.Release, w.r.since(s.launched))
		}
		w.r.did("start-migrated")
	}
}
