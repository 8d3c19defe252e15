//go:build unix

package chaos

import (
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/events/deferral"
)

// A user who has seen an interaction fail tries again. So no listener may begin it afterwards, whatever worker_replay
// says.

// judgeFailedInteractions checks that for the worker's commands, clicks and forms.
func (r *run) judgeFailedInteractions() {
	jobs := map[sim.ID]string{}
	for _, x := range r.commands.all {
		jobs[x.id] = commandJob(x.n)
	}
	for _, x := range r.clicks() {
		jobs[x.id] = clickJob(x.id)
	}
	posted := r.cluster.Sim.Ledger().Posted()
	for _, x := range r.cluster.Sim.Ledger().Interactions() {
		job := jobs[x.ID]
		kind, _, _ := strings.Cut(job, "/")
		run, hasBegun := r.worker.lastRun(job)
		failedAt, hasFailed := whenFailed(x, posted)
		switch {
		case hasFailed && !hasBegun:
			r.did("fail-" + kind)
		case hasFailed && run.began.After(failedAt):
			r.violate("the user of %s of %.1fs saw it fail at %.1fs, and its listener began at %.1fs",
				job, r.since(x.At), r.since(failedAt), r.since(run.began))
		case hasBegun && run.began.Sub(x.At) > answerWindow:
			r.did("late-" + kind)
		}
	}
}

// whenFailed returns when Discord or a node showed an interaction's user that it had failed.
func whenFailed(x sim.InteractionRecord, posted []sim.Posted) (at time.Time, hasFailed bool) {
	if !x.Acked {
		return x.At.Add(answerWindow), true
	}
	i := slices.IndexFunc(posted, func(p sim.Posted) bool {
		return p.Interaction == x.ID && (isNotice(p) || p.Content == deferral.Unanswered)
	})
	if i < 0 {
		return at, false
	}
	return posted[i].At, true
}
