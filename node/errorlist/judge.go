package errorlist

import (
	"context"
	"time"

	"github.com/botnode/botnode/fsm"
)

// Each node judges the code that is on trial, and the state takes the first verdict. So no verdict is lost with a node
// or a leader. The verdict only tells: the status shows it, the leader sends an alert, and `deploy --watch` rolls back.

// judged is the code of a bot that a node has suspicions against.
type judged struct {
	bot     string
	release uint64
}

// judge proposes the verdicts that are due.
func (c *Collector) judge(ctx context.Context) {
	if !c.State.CaughtUp() { // the node may not know what the old release has reported
		return
	}
	now := time.Now().UnixMilli()
	var verdicts []*fsm.PutTrial
	suspicions := make(map[judged]fsm.Suspicions)
	c.State.View(func(s *fsm.State) {
		for _, name := range s.BotNames() {
			b := s.Bot(name)
			trial, isOnTrial := b.NewestCode(now)
			code := judged{name, trial.Release}
			suspected := c.suspicions[code]
			isOver := !isOnTrial && len(suspected) == 0
			// A canary applies the same rule by itself, since the other parts wait for it.
			if isOver || b.CanaryPart() != nil || b.IsFailing(now) || !s.Allows(new(fsm.PutTrial)) {
				continue
			}
			if failure := suspected.Judge(s.NewErrors(b, trial), now, isOnTrial); failure.ID != "" {
				verdict := b.Trial
				verdict.Release = trial.Release
				verdict.Failure = failure
				verdict.IsAlerted = false
				verdicts = append(verdicts, &fsm.PutTrial{Bot: name, Trial: verdict})
			}
			suspicions[code] = suspected
		}
	})
	c.suspicions = suspicions
	for _, verdict := range verdicts {
		_, _ = c.command(ctx, verdict) // if this fails, the next round has the same verdict
	}
}
