package protocol

import (
	"fmt"
	"math"

	"github.com/botnode/botnode/fsm"
)

// The first part that runs a new release is the canary. Its copy compares how often its listeners fail with how often
// they did in the part's previous copy, and with how often those of the other parts fail meanwhile. Only if it is
// clearly worse than both is the release to blame, and not the part's guilds or a service that is down for all.

// fewestFailures is the number of failed events below which no release is blamed. A single user who keeps trying a
// command that has always been broken shouldn't cause a rollback.
const fewestFailures = 5

// canary is what a copy needs to judge its release.
type canary struct {
	hasBegun bool
	beganAt  Time
	// earlier are the runs of the part's previous copy, and othersAtStart those of the other parts up to beganAt.
	earlier, othersAtStart fsm.Runs
	call                   *Call
}

// noteFailure counts an event in which a listener has thrown or logged an error, once.
func (c *WorkerCopy) noteFailure(pos uint64) {
	e := c.events.runningAt(pos)
	if e != nil && (e.hasFailed || e.refused) {
		return
	}
	if e != nil {
		e.hasFailed = true
	} else if pos == 0 || pos == c.reports.lastLateFailure {
		return
	}
	c.reports.lastLateFailure = pos
	c.reports.runs.Failed++
	c.reports.progressChanged = true
}

// checkCanary proposes the verdict on the copy's release, if the copy is the canary and the verdict is due.
func (c *WorkerCopy) checkCanary(v *view) {
	j := &c.canary
	if v.me.State != fsm.CopyActive || !v.bot.IsCanary(v.consumer, &v.me) {
		return
	}
	if j.call != nil {
		c.host.committed(j.call)
		return
	}
	var others fsm.Runs
	v.bot.WorkerConsumers(func(part *fsm.Consumer) {
		if part.Name != c.Ref.Consumer {
			others.Ended += part.Runs.Ended
			others.Failed += part.Runs.Failed
		}
	})
	if !j.hasBegun || others.Ended < j.othersAtStart.Ended { // the sum falls if a part is removed
		*j = canary{hasBegun: true, beganAt: c.now(), earlier: v.consumer.EarlierRuns, othersAtStart: others}
	}
	others.Ended -= j.othersAtStart.Ended
	others.Failed -= min(j.othersAtStart.Failed, others.Failed)
	failure := judgeRuns(c.reports.runs, j.earlier, others)
	timeIsUp := c.host.due(j.beganAt+millis(c.settings.CanaryMS)) && !c.isBlocked()
	if failure != "" || timeIsUp {
		j.call = c.host.propose(&fsm.JudgeCanary{ConsumerRef: c.Ref, ID: c.ID, Failure: failure})
	}
}

// judgeRuns says why a canary's runs are clearly worse than its part's earlier runs and than the other parts' runs, or
// returns "". Clearly means twice the failures that the worse of those two rates would give, plus three standard
// deviations of that number, plus fewestFailures.
func judgeRuns(own, earlier, others fsm.Runs) string {
	expected := float64(own.Ended) * max(failureRate(earlier), failureRate(others))
	if float64(own.Failed) < 2*expected+3*math.Sqrt(expected)+fewestFailures {
		return ""
	}
	return fmt.Sprintf("listeners failed in %d of %d events, against %d of %d before, and %d of %d in the other parts",
		own.Failed, max(own.Ended, own.Failed), earlier.Failed, earlier.Ended, others.Failed, others.Ended)
}

func failureRate(runs fsm.Runs) float64 {
	return min(float64(runs.Failed)/float64(max(runs.Ended, 1)), 1)
}
