package protocol

import "github.com/botnode/botnode/fsm"

// The first part that runs a new release is the canary. The other parts wait for its verdict, which goes by the same
// rule as that on any new code: fsm.State.NewErrors.

// canary is what a copy needs to judge its release.
type canary struct {
	// beganAt is when the copy became the canary, and beganAtWall the same in Unix milliseconds; 0 while it is none.
	beganAt     Time
	beganAtWall int64
	suspicions  fsm.Suspicions
	call        *Call
}

// checkCanary proposes the verdict on the copy's release, if the copy is the canary and the verdict is due.
func (c *WorkerCopy) checkCanary(v *view) {
	j := &c.canary
	if v.me.State != fsm.CopyActive || v.me.IsLoading || !v.bot.IsCanary(v.consumer, &v.me) {
		*j = canary{}
		return
	}
	if j.call != nil {
		c.host.committed(j.call)
		return
	}
	if j.beganAtWall == 0 {
		*j = canary{beganAt: c.now(), beganAtWall: c.host.at.Wall}
	}
	// Once the canary's time is up, only its suspicions keep the verdict waiting.
	isWatching := !c.host.due(j.beganAt+millis(c.settings.CanaryMS)) || c.IsBlocked()
	if !c.supervisor.isFresh(c.host.at) { // the node may not know what the other parts have reported
		return
	}
	trial, _ := v.bot.NewestCode(c.host.at.Wall)
	trial.Began = j.beganAtWall
	failure := j.suspicions.Judge(v.state.NewErrors(v.bot, trial), c.now().Milliseconds(), isWatching)
	for _, since := range j.suspicions {
		c.host.due(millis(since + fsm.SuspicionMS)) // asks for a step at that time
	}
	hasPassed := !isWatching && len(j.suspicions) == 0
	if failure.ID != "" || hasPassed {
		j.call = c.host.propose(&fsm.JudgeCanary{ConsumerRef: c.Ref, ID: c.ID, Failure: failure.Evidence})
	}
}
