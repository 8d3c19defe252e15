package fsm

import (
	"cmp"
	"slices"
)

// A deploy installs a release on the nodes, switches the worker to it, and keeps it on trial: a release that keeps
// crashing is rolled back. The state machine itself takes a deploy from step to step, so the deploy goes on even if the
// node or the client that began it dies.

// deploy begins to deploy a release, and cancels any deploy that is under way. wait is how long the switch to the
// release may wait for a quiet moment.
func (w *Worker) deploy(s *State, number uint64, wait WaitLimit) {
	const why = "another deploy or a rollback took its place"
	if worker := w.mainConsumer(); worker != nil {
		worker.deployWait = wait
	}
	for _, c := range w.ofWorker {
		if wait == NoWait {
			c.Quiet = QuietWait{}
		}
	}
	rs := &w.Releases
	rs.Rev++
	rs.setState(rs.Next, ReleaseCancelled, why)
	rs.Next = 0
	// A release whose migration has succeeded stays until a newer one is installed, since the older code may not fit
	// the data any more.
	starting := rs.inState(rs.Current, ReleaseStarting)
	stays := starting != nil && starting.Migration.IsDone() && number > rs.Current
	// A release in its canary must not become the one to go back to, or it could reach all parts unjudged.
	isUnjudged := w.CanaryPart() != nil && s.hasRules(rulesLastingCanary) && w.whyNoFallback(s.Rules) == ""
	if number != rs.Current && (isUnjudged || starting != nil) && !stays {
		w.rollBack(ReleaseCancelled, why)
	}
	rs.RolledBack = 0
	switch number {
	case rs.Current: // nothing is left to do
	case 0: // the code in the nodes' own folders needs no install
		w.switchTo(0)
	default:
		rs.Next = number
		rs.setState(number, ReleaseInstalling, "")
		for _, n := range w.WorkerNodes() { // resetting its install makes each node check its folders again
			w.setInstall(n, number, Install{Seq: n.Installs[number].Seq})
		}
	}
}

// followInstalls switches to the next release once the nodes that accept deploys have installed it, or fails the deploy
// if an install has failed. It doesn't wait for a node that has neither a copy nor an offer, because such a node may be
// cut off.
//
// Going back to an older release is urgent. Then followInstalls waits only for the active copy's node, and fails the
// deploy only if the install has failed on all nodes.
func (w *Worker) followInstalls(worker *Consumer) {
	rs := &w.Releases
	if rs.Next == 0 {
		return
	}
	goesBack := rs.Next < rs.Current
	var anyDone, anyBusy, mustWait bool
	var failed *WorkerNode
	for _, n := range w.WorkerNodes() {
		switch state := n.Installs[rs.Next].State; {
		case state > InstallDone:
			failed = cmp.Or(failed, &n)
		case state == InstallDone:
			anyDone = true
		case n.AcceptsDeploys && w.AnyWorkerCopy(func(cp *Copy) bool { return cp.Node == n.Node }):
			anyBusy = true
			serves := w.AnyWorkerCopy(func(cp *Copy) bool { return cp.Node == n.Node && cp.State == CopyActive })
			if !goesBack || serves {
				mustWait = true
			}
		}
	}
	otherNodesSuffice := goesBack && (anyDone || anyBusy)
	if failed != nil && !otherNodesSuffice {
		rs.failInstall(failed)
	} else if anyDone && !mustWait {
		w.switchTo(rs.Next)
		w.waitForQuiet(worker.deployWait)
		worker.deployWait = NoWait
	}
}

// failInstall ends the deploy of the next release, because its install has failed on the node n.
func (rs *Releases) failInstall(n *WorkerNode) {
	in := n.Installs[rs.Next]
	state := ReleaseInstallFailed
	if in.State == InstallRefused {
		state = ReleaseRefused
	}
	rs.setState(rs.Next, state, n.Node.ID+": "+in.Why)
	rs.Next = 0
}

// switchTo makes a release the current one, and restarts the worker.
func (w *Worker) switchTo(number uint64) {
	rs := &w.Releases
	if r := rs.find(rs.Current); r != nil {
		r.unproven = r.State == ReleaseTrial || r.State == ReleaseStarting
		r.before = rs.Previous
	}
	rs.setState(rs.Current, ReleaseReplaced, "")
	rs.setState(number, ReleaseStarting, "")
	rs.Previous = rs.Current
	rs.Current = number
	rs.Next = 0
	rs.RolledBack = 0
	w.restartWorker()
}

// rollBack gives up the current release for the previous one.
func (w *Worker) rollBack(state ReleaseState, why string) {
	rs := &w.Releases
	rs.setState(rs.Current, state, why)
	rs.setState(rs.Previous, ReleaseLive, "")
	if rs.Next == rs.Previous {
		rs.Next = 0
	}
	rs.RolledBack = rs.Current
	rs.Current = rs.Previous
	rs.Previous = 0
	if r := rs.find(rs.Current); r != nil && r.unproven && w.canRun(r.before) {
		r.State = ReleaseTrial
		rs.Previous = r.before
	}
	w.restartWorker()
}

// restartWorker restarts the worker after the current release has changed. Copies that already run the current release
// stay, unless they are due for a restart anyway. The crashes that were counted against open events are forgotten,
// because crashes of other code say nothing about an event.
func (w *Worker) restartWorker() {
	c := w.mainConsumer()
	if c == nil {
		return
	}
	c.Version++
	w.keepTurns()
	for i := range c.Copies {
		cp := &c.Copies[i]
		if cp.State > CopyOffered && cp.Release == w.Releases.Current && cp.Version >= c.lastRestart {
			cp.Version = c.Version
		}
		if cp.State == CopyActive && !cp.IsLoading && cp.Version == c.Version && !w.takesTurns(c) {
			c.Started = c.Version
			w.releaseServes(cp.Release)
		}
	}
	for _, c := range w.ofWorker {
		c.forgetDeaths()
	}
}

// forgetDeaths forgets the crashes that were counted against open events.
func (p *Progress) forgetDeaths() {
	p.Open = slices.Clone(p.Open)
	for i := range p.Open {
		p.Open[i].Deaths = 0
	}
}

// releaseServes records that a copy of a release has become active. A release that was starting goes on trial if there
// is an older release to go back to, and is live otherwise.
func (w *Worker) releaseServes(number uint64) {
	rs := &w.Releases
	r := rs.inState(number, ReleaseStarting)
	if r == nil {
		return
	}
	hasFallback := rs.Previous != 0 || w.canRun(0)
	if rs.Previous < number && hasFallback {
		r.State = ReleaseTrial
	} else {
		r.State = ReleaseLive
	}
}

// HasOwnCode reports whether any supervisor can run the worker without a release. A supervisor on another host than a
// node's always can.
func (w *Worker) HasOwnCode() bool {
	return slices.ContainsFunc(w.WorkerNodes(), func(n WorkerNode) bool { return !n.NeedsRelease }) ||
		w.AnyWorkerCopy(func(cp *Copy) bool { return !w.nodeOf(cp).NeedsRelease })
}

// canRun reports whether there is a supervisor that has a release, or may get it.
func (w *Worker) canRun(number uint64) bool {
	if number == 0 {
		return w.HasOwnCode()
	}
	installs := func(n WorkerNode) bool { return n.AcceptsDeploys && n.Installs[number].State <= InstallDone }
	rs := &w.Releases
	return rs.find(number) != nil && !rs.hasFailed(number) && slices.ContainsFunc(w.WorkerNodes(), installs)
}

// CanRollBack reports whether a deploy is still bringing a release into service, and has code to go back to. rules are
// those in force.
func (w *Worker) CanRollBack(number, rules uint64) bool {
	rs := &w.Releases
	if rs.inState(number, ReleaseStarting) != nil {
		return w.canRun(rs.Previous)
	}
	return rs.OnTrial(number) && w.IsRolling() && w.whyNoFallback(rules) == ""
}

// NoFallback says why the current release wouldn't be rolled back if it kept crashing on trial. It returns "" if the
// release would be, or isn't on trial. rules are those in force.
func (w *Worker) NoFallback(rules uint64) string {
	if !w.Releases.OnTrial(w.Releases.Current) {
		return ""
	}
	return w.whyNoFallback(rules)
}

func (w *Worker) whyNoFallback(rules uint64) string {
	previous := w.Releases.Previous
	if !w.canRun(previous) {
		return "no node can run the code that came before it"
	}
	if previous != 0 || rules < rulesFallback {
		return ""
	}
	// Nothing brings the code of one node's folder to the others, so the bot would depend on that node alone.
	for _, n := range w.WorkerNodes() {
		if n.NeedsRelease {
			return "node " + n.Node.ID + " has no program in its own folder"
		}
	}
	return ""
}

// blameRelease counts a copy's crash against the copy's release, and reports whether the release is rolled back now.
func (w *Worker) blameRelease(s *State, c *Consumer, cp *Copy, report *UpdateCopy) bool {
	r := w.Releases.find(cp.Release)
	if r == nil {
		return false
	}
	if !cp.Serves() {
		// The crash of a standby doesn't count. Nor does that of a copy whose release serves elsewhere, because then
		// the copy's node is the likelier cause.
		if active, _ := c.Active(); cp.Standby || active.Release == cp.Release {
			return false
		}
	}
	managerHasCrashed := cp.IsManager && report.State == CopyStopping
	switch {
	case r.State == ReleaseStarting && (report.Failed || managerHasCrashed):
		w.rollBack(ReleaseStartFailed, c.Why)
		return true
	case r.State == ReleaseTrial:
		// The crashes of each part are counted apart, since the end of one node or manager ends many parts at once.
		if w.HasParts() {
			c.trialCrashes++
			r.Crashes = max(r.Crashes, c.trialCrashes)
		} else {
			r.Crashes++
		}
		// A copy that goes without having stopped was on a silent node.
		canaryHasCrashed := w.IsCanary(c, cp) && report.State == CopyStopping
		crashedTooOften := r.Crashes >= TrialCrashes || canaryHasCrashed
		if crashedTooOften && w.whyNoFallback(s.Rules) == "" {
			w.rollBack(ReleaseCrashed, c.Why)
			return true
		}
	}
	return false
}

// explainFailure replaces the reason why a release has failed with a better one that came later.
func (rs *Releases) explainFailure(number uint64, why string) {
	if rs.hasFailed(number) {
		rs.find(number).Why = shorten(why)
	}
}
