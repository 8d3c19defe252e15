package fsm

import "slices"

// A restart or a deploy of a worker whose parts supervisors start is rolling: the parts get their turns one after the
// other, and a manager gets its turn last.

// Turn is what a part or a manager has last been switched to.
type Turn struct {
	// Version is that of the main consumer. Release is the release that new copies run.
	Version, Release uint64
	// Again means that the part needs another turn, whatever its Version is.
	Again bool
}

// Rollout is what the main consumer knows of a rolling restart or deploy.
type Rollout struct {
	// Canary is the name of the part that tries the current release, or "".
	Canary string
	// wait is how long the parts that are yet to get their turns may wait for quiet moments, in all.
	wait WaitLimit
}

// takesTurns reports whether a consumer of the worker is restarted only when its turn has come.
func (cs *consumers) takesTurns(c *Consumer) bool {
	return c.IsSupervised() || (c.Name == WorkerConsumer && cs.hasSource(FromManager))
}

// rollingOrder returns the consumers that take turns, in the order of their turns. The part with shard 0 is the last
// part, since it gets the direct messages, and many bots run their jobs there.
func (cs *consumers) rollingOrder() (members []*Consumer) {
	for _, c := range slices.Backward(cs.ofWorker) {
		if cs.takesTurns(c) {
			members = append(members, c)
		}
	}
	return members
}

// AwaitsTurn reports whether a consumer has yet to get its turn in a rolling restart or deploy.
func (cs *consumers) AwaitsTurn(c *Consumer) bool {
	return cs.takesTurns(c) && (c.Turn.Again || c.Turn.Version < cs.mainConsumer().Version)
}

// awaitsRelease reports whether c is a part that has yet to be switched to the current release.
func (w *Worker) awaitsRelease(c *Consumer) bool {
	return c.IsPart() && w.AwaitsTurn(c) && c.Turn.Release != w.Releases.Current
}

// IsRolling reports whether any consumer has yet to get its turn.
func (cs *consumers) IsRolling() bool { return slices.ContainsFunc(cs.ofWorker, cs.AwaitsTurn) }

// WantedOf returns the lowest Copy.Version that a consumer's copies should have, and the release that they should run.
func (w *Worker) WantedOf(c *Consumer) (version, release uint64) {
	if !w.takesTurns(c) {
		return c.Version, w.Releases.Current
	}
	if c.IsPart() {
		return c.Version, c.Turn.Release
	}
	return c.Turn.Version, c.Turn.Release
}

func (x reconciler) wanted() (version, release uint64) { return x.b.WantedOf(x.Consumer) }

func (x reconciler) isBehind(c *Consumer) bool { return x.b.AwaitsTurn(c) }

// isSettled reports whether a consumer has an active copy that has loaded, and needs no replacement.
func (x reconciler) isSettled(c *Consumer) bool {
	x.Consumer = c
	active := c.inState(CopyActive)
	return active != nil && !active.IsLoading && !x.isOld(active) && !x.mustLeave(active)
}

// restartAll asks for a restart of the whole worker. wait is how long it may wait for a quiet moment.
func (w *Worker) restartAll(s *State, wait WaitLimit) {
	main := w.mainConsumer()
	main.Version++
	main.failedStarts = nil
	if s.hasRules(rulesLastingRestart) {
		main.lastRestart = main.Version
	}
	w.waitForQuiet(wait)
}

// waitForQuiet makes the restart of the whole worker that was just asked for wait for a quiet moment.
func (w *Worker) waitForQuiet(limit WaitLimit) {
	main := w.mainConsumer()
	main.beginQuietWait(limit)
	if len(w.rollingOrder()) > 0 {
		main.Rollout.wait = limit
	}
}

// roll gives the next consumer its turn, if all that have had theirs serve. x is the main consumer.
func (x reconciler) roll() {
	rs := &x.b.Releases
	x.switchThoseThatCannotWait()
	members := x.b.rollingOrder()
	canary := x.b.byName[x.Rollout.Canary]
	isTried := rs.inState(rs.Current, ReleaseStarting) != nil || rs.OnTrial(rs.Current)
	if !isTried || !slices.Contains(members, canary) {
		x.Rollout.Canary = ""
	}
	if len(members) == 0 {
		x.Rollout = Rollout{}
		return
	}
	isStarting := func(c *Consumer) bool { return !x.isBehind(c) && !x.isSettled(c) }
	if x.Rollout.Canary != "" || slices.ContainsFunc(members, isStarting) {
		return
	}
	waiting := slices.DeleteFunc(members, func(c *Consumer) bool { return !x.isBehind(c) })
	if len(waiting) == 0 {
		x.Started = x.Version
		return
	}
	// A part that is down goes first: the deploy may be its cure, and its users have nothing to lose.
	isDown := func(c *Consumer) bool { return c.IsPart() && c.inState(CopyActive) == nil }
	next := waiting[max(slices.IndexFunc(waiting, isDown), 0)]
	if next.IsPart() && rs.inState(rs.Current, ReleaseStarting) != nil {
		x.Rollout.Canary = next.Name
	}
	x.giveTurn(next, x.Rollout.wait)
}

// switchThoseThatCannotWait gives consumers their turns ahead of the order. x is the main consumer.
func (x reconciler) switchThoseThatCannotWait() {
	rs := &x.b.Releases
	current, _ := rs.Get(rs.Current)
	// Neither a stop nor the end of all processes gives the other parts a release that is in its canary.
	canaryGoesOn := x.Rollout.Canary != "" && x.s.hasRules(rulesLastingCanary)
	noneRuns := !x.b.AnyWorkerCopy(hasBeenStarted) && !canaryGoesOn
	isStoppedByOperator := x.Stop.InForce && !canaryGoesOn
	for _, c := range x.b.rollingOrder() {
		if !x.isBehind(c) {
			continue
		}
		changesCode := c.Turn.Release != rs.Current
		isStopped := c.find(hasBeenStarted) == nil
		if canaryGoesOn && changesCode && isStopped { // a release before the previous one is no longer installed
			c.Turn.Release = rs.Previous
		}
		codeMustNotMix := isStoppedByOperator || current.Migration.IsDue() || x.b.HasReplicatedPaths()
		// The nodes keep only the current and the previous release installed.
		codeIsGone := rs.hasFailed(c.Turn.Release) || (isStopped && c.Turn.Release != rs.Previous)
		goesBack := c.Turn.Release > rs.Current && x.s.hasRules(rulesQuickRollback)
		keepsCrashing := x.b.awaitsRelease(c) && c.trialCrashes >= 2 // the deploy may be its cure
		oldCodeMustEnd := changesCode && (codeMustNotMix || codeIsGone || goesBack)
		onlyNeedsAStart := !changesCode && isStopped
		switch {
		case changesCode && codeMustNotMix && c.Source == FromManager:
			c.stopSupervising() // the new manager asks for its own children, whose file may have another name by now
		case noneRuns, oldCodeMustEnd, onlyNeedsAStart, keepsCrashing:
			x.giveTurn(c, NoWait)
		}
	}
}

// giveTurn switches a consumer to the worker's version and the current release. x is the main consumer.
func (x reconciler) giveTurn(c *Consumer, wait WaitLimit) {
	if x.b.awaitsRelease(c) { // the crashes of the old code say nothing about the new code, nor about an event
		c.trialCrashes = 0
		c.forgetDeaths()
	}
	c.Turn = Turn{Version: x.Version, Release: x.b.Releases.Current}
	if c.IsPart() {
		c.Version++
		c.beginQuietWait(wait)
	}
}

// keepTurns is called when the current release has changed, and the worker's version was raised for that. The consumers
// that run that release already need no turn, unless they are due for a restart anyway.
func (w *Worker) keepTurns() {
	main := w.mainConsumer()
	main.Rollout = Rollout{}
	main.failedStarts = nil
	for _, c := range w.ofWorker {
		c.trialCrashes = 0
		if w.takesTurns(c) && c.Turn.Release == w.Releases.Current && c.Turn.Version >= main.lastRestart {
			c.Turn.Version = main.Version
		}
	}
	w.resumeCanary()
}
