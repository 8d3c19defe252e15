package fsm

import (
	"cmp"
	"slices"
)

// The state itself takes a deploy from step to step, so that it needs no node or client to survive.

// deploy cancels a deploy that is under way, and has a release installed. wait is for the switch to it.
func (b *Bot) deploy(number uint64, wait WaitLimit) {
	const why = "another deploy or a rollback took its place"
	if worker := b.consumers.byName[WorkerConsumer]; worker != nil {
		worker.deployWait = wait
		if wait == NoWait {
			worker.Quiet = QuietWait{}
		}
	}
	rs := &b.Releases
	rs.Rev++
	rs.setState(rs.Next, ReleaseCancelled, why)
	rs.Next = 0
	if number != rs.Current && rs.in(rs.Current, ReleaseStarting) != nil {
		b.rollBack(ReleaseCancelled, why)
	}
	rs.RolledBack = 0
	switch number {
	case rs.Current:
	case 0:
		b.switchTo(0)
	default:
		rs.Next = number
		rs.setState(number, ReleaseInstalling, "")
		for _, n := range b.WorkerNodes() { // each looks at its folders again
			b.setInstall(n, number, Install{Seq: n.Installs[number].Seq})
		}
	}
}

// followInstalls switches to the next release once the nodes that accept it have installed it. It doesn't wait for one
// without a copy or an offer, which may be cut off. The way back to an older release is urgent: it waits only for the
// active copy's node, and fails only if all nodes do.
func (b *Bot) followInstalls(worker *Consumer) {
	rs := &b.Releases
	if rs.Next == 0 {
		return
	}
	back := rs.Next < rs.Current
	active, _ := worker.Active()
	var done, busy, waits bool
	var failed *WorkerNode
	for _, n := range b.WorkerNodes() {
		switch state := n.Installs[rs.Next].State; {
		case state > InstallDone:
			failed = cmp.Or(failed, &n)
		case state == InstallDone:
			done = true
		case n.AcceptsDeploys && nil != worker.find(func(cp *Copy) bool { return cp.Node == n.Node }):
			busy = true
			waits = waits || !back || n.Node == active.Node
		}
	}
	if failed != nil && (!back || !done && !busy) {
		rs.failInstall(failed)
	} else if done && !waits {
		b.switchTo(rs.Next)
		worker.beginQuietWait(worker.deployWait)
		worker.deployWait = NoWait
	}
}

func (rs *Releases) failInstall(n *WorkerNode) {
	in := n.Installs[rs.Next]
	state := ReleaseInstallFailed
	if in.State == InstallRefused {
		state = ReleaseRefused
	}
	rs.setState(rs.Next, state, n.Node.ID+": "+in.Why)
	rs.Next = 0
}

func (b *Bot) switchTo(number uint64) {
	rs := &b.Releases
	if r := rs.find(rs.Current); r != nil {
		r.unproven = r.State == ReleaseTrial
		r.before = rs.Previous
	}
	rs.setState(rs.Current, ReleaseReplaced, "")
	rs.setState(number, ReleaseStarting, "")
	rs.Previous = rs.Current
	rs.Current = number
	rs.Next = 0
	rs.RolledBack = 0
	b.restartWorker()
}

// rollBack gives up the current release for the previous one.
func (b *Bot) rollBack(state ReleaseState, why string) {
	rs := &b.Releases
	rs.setState(rs.Current, state, why)
	rs.setState(rs.Previous, ReleaseLive, "")
	if rs.Next == rs.Previous {
		rs.Next = 0
	}
	rs.RolledBack = rs.Current
	rs.Current = rs.Previous
	rs.Previous = 0
	if r := rs.find(rs.Current); r != nil && r.unproven && b.canRun(r.before) {
		r.State = ReleaseTrial
		rs.Previous = r.before
	}
	b.restartWorker()
}

// restartWorker follows a change of the current release. Copies that run it already stay. The crashes of other code
// say nothing about an event.
func (b *Bot) restartWorker() {
	c := b.consumers.byName[WorkerConsumer]
	if c == nil {
		return
	}
	c.Version++
	for i := range c.Copies {
		cp := &c.Copies[i]
		if cp.State > CopyOffered && cp.Release == b.Releases.Current {
			cp.Version = c.Version
		}
		if cp.State == CopyActive && cp.Version == c.Version {
			c.Started = c.Version
			b.releaseServes(cp.Release)
		}
	}
	c.Open = slices.Clone(c.Open)
	for i := range c.Open {
		c.Open[i].Deaths = 0
	}
}

// releaseServes begins a trial, if there is an older release to go back to.
func (b *Bot) releaseServes(number uint64) {
	rs := &b.Releases
	switch r := rs.in(number, ReleaseStarting); {
	case r == nil:
	case rs.Previous < number && (rs.Previous != 0 || b.canRun(0)):
		r.State = ReleaseTrial
	default:
		r.State = ReleaseLive
	}
}

// HasOwnCode reports whether a supervisor can run the worker without a release, as each on another host does.
func (b *Bot) HasOwnCode() bool {
	worker, _ := b.Consumer(WorkerConsumer)
	return slices.ContainsFunc(b.WorkerNodes(), func(n WorkerNode) bool { return !n.NeedsRelease }) ||
		nil != worker.find(func(cp *Copy) bool { return !b.nodeOf(cp).NeedsRelease })
}

// canRun reports whether there is a supervisor that has a release, or may get it.
func (b *Bot) canRun(number uint64) bool {
	if number == 0 {
		return b.HasOwnCode()
	}
	installs := func(n WorkerNode) bool { return n.AcceptsDeploys && n.Installs[number].State <= InstallDone }
	rs := &b.Releases
	return rs.find(number) != nil && !rs.hasFailed(number) && slices.ContainsFunc(b.WorkerNodes(), installs)
}

// blameRelease counts a copy's crash against its release, and reports whether that is rolled back now.
func (b *Bot) blameRelease(c *Consumer, cp *Copy, failed bool) bool {
	active, _ := c.Active()
	switch r := b.Releases.find(cp.Release); {
	case r == nil, cp.Standby && !cp.Serves():
	case !cp.Serves() && active.Release == cp.Release: // it serves elsewhere, so the node is the likelier cause
	case r.State == ReleaseStarting && failed:
		b.rollBack(ReleaseStartFailed, c.Why)
		return true
	case r.State == ReleaseTrial:
		r.Crashes++
		if r.Crashes >= TrialCrashes && b.canRun(b.Releases.Previous) {
			b.rollBack(ReleaseCrashed, c.Why)
			return true
		}
	}
	return false
}

// explainFailure takes a better reason for the crash that has ended a release.
func (rs *Releases) explainFailure(number uint64, why string) {
	if rs.hasFailed(number) {
		rs.find(number).Why = shorten(why)
	}
}
