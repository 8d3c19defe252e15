//go:build workers && linux

package workers

import (
	"cmp"
	"slices"
	"strings"
	"testing"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// withReruns is the flag with which the next process calls a listener again that a crash has interrupted.
const withReruns = "--worker-reruns=crash"

// underEachPolicy runs a test with the default, and in the long form also with reruns. The test passes flags to its
// nodes.
func underEachPolicy(t *testing.T, test func(t *testing.T, flags []string)) {
	t.Run("default", func(t *testing.T) { test(t, nil) })
	if !testing.Short() {
		t.Run("reruns", func(t *testing.T) { test(t, []string{withReruns}) })
	}
}

// underEachPolicyAndReplay is underEachPolicy, whose long form also has the full replay.
func underEachPolicyAndReplay(t *testing.T, test func(t *testing.T, flags []string)) {
	underEachPolicy(t, test)
	if !testing.Short() {
		t.Run("replay-all", func(t *testing.T) { test(t, replayingAll()) })
	}
}

// replayingAll returns flags with replayAll.
func replayingAll(flags ...string) []string { return append(slices.Clip(flags), replayAll) }

// hasReruns reports whether the worker's flags have interrupted listeners called again.
func (c *cluster) hasReruns() bool {
	flags := strings.Join(slices.Concat(c.setup.flags, c.supervisorFlags), " ") + " " + *nodeFlags
	flags = strings.ReplaceAll(flags, "--worker-reruns ", "--worker-reruns=")
	return strings.Contains(flags, withReruns) || strings.Contains(flags, "--worker-reruns=always")
}

// interrupted returns how many events the status counts as interrupted.
func (c *cluster) interrupted() int {
	c.T.Helper()
	return int(c.awaitWorker("the status answers", func(api.Worker) bool { return true }).Interrupted)
}

// mayBeMissing returns how many events may have been left undone: none with reruns, and else those that the owner is
// told of.
func (c *cluster) mayBeMissing() int {
	c.T.Helper()
	if c.hasReruns() {
		return 0
	}
	return c.interrupted()
}

func (q question) isAnswered() bool { return len(q.answers) > 0 }

func (q question) isUnanswered() bool { return len(q.answers) == 0 }

// shownUnlessInterrupted is shown for a bot that has crashed. It allows so many questions to lack answers.
func shownUnlessInterrupted(questions []question, answers, interrupted int) error {
	others := slices.DeleteFunc(slices.Clone(questions), func(q question) bool { return len(q.answers) < answers })
	if len(questions)-len(others) > interrupted {
		return wait.That(false, "%v; %d events were interrupted", shown(questions, answers), interrupted)
	}
	return shown(others, answers)
}

// finishAfterCrashes is load.finish for a bot that has crashed.
func (c *cluster) finishAfterCrashes(l *load) {
	c.T.Helper()
	l.stop()
	wait.For(c.T, "each message has one answer, or was interrupted", func() error {
		w, err := c.worker()
		isIdle := wait.That(w.Unfinished == 0, "%d events are unfinished", w.Unfinished)
		return cmp.Or(err, isIdle, shownUnlessInterrupted(l.read(), 1, c.mayBeMissing()))
	})
	lost := slices.DeleteFunc(l.read(), question.isAnswered)
	c.T.Logf("FIGURE %d of %d messages have no answer; %d events were interrupted",
		len(lost), len(l.read()), c.interrupted())
}

// finishAfterAbsences is load.finish for a bot that has been away. The status has to count the messages that it lacks.
func (c *cluster) finishAfterAbsences(l *load) {
	c.T.Helper()
	l.stop()
	wait.For(c.T, "each message has one answer, or is counted", func() error {
		w, err := c.worker()
		isIdle := wait.That(w.Unfinished == 0, "%d events are unfinished", w.Unfinished)
		return cmp.Or(err, isIdle, shownUnlessInterrupted(l.read(), 1, int(w.Superseded+w.Interrupted)))
	})
}

// whyNamesTheLost asserts that `botnode why` gives a reason for each message without an answer. That takes the
// stories of all nodes, so none may have been killed.
func (c *cluster) whyNamesTheLost(l *load, reasons ...string) {
	c.T.Helper()
	for _, q := range slices.DeleteFunc(l.read(), question.isAnswered) {
		wait.For(c.T, "a lost message has its story", func() error {
			story := c.CLI(c.living(), "why", q.id.String()).Stdout
			isNamed := slices.ContainsFunc(reasons, func(reason string) bool { return strings.Contains(story, reason) })
			return wait.That(isNamed, "none of %q in:\n%s", reasons, story)
		})
	}
}

// isNotice reports whether a message tells its user of an interruption.
func isNotice(p sim.Posted) bool { return p.Content == deferral.Interrupted.DefaultText() }
