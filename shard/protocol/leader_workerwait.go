package protocol

import (
	"slices"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/setting"
)

// A shard moves in milliseconds, so a silent node loses it as soon as that is safe. A worker's move costs a start, its
// menus and its voice connections, and its return home costs them again. So the leader waits longer before it gives a
// worker away. The process is paused meanwhile, and goes on if its node comes back in time.

// mayComeBack reports whether a node that doesn't answer is still given time to go on with a bot's worker.
func (l *Leader) mayComeBack(now Time, b *fsm.Bot, ref fsm.NodeRef) bool {
	lastContact := l.answeredAt[ref]
	if quiet, isQuiet := l.quiet[ref]; isQuiet { // the later answers were of no use to it
		lastContact = min(lastContact, quiet.since)
	}
	wait := setting.Of(b.Config.Settings, "worker_failover_after").Duration()
	return now <= max(lastContact, l.earlierTermsEnd, l.resumedAt)+wait
}

// isWorthAWait reports whether a copy on a silent node would serve sooner, or lose less, than its replacement.
func isWorthAWait(b *fsm.Bot, c *fsm.Consumer, cp fsm.Copy, live map[string]liveNode) bool {
	if !fsm.IsOfWorker(c.Name) {
		return false
	}
	if cp.Parent != 0 { // it ends with the process that has started it
		main, _ := b.Consumer(fsm.WorkerConsumer)
		parent, _ := main.Copy(cp.Parent)
		return isWorthAWait(b, &main, parent, live)
	}
	hasStarted := cp.State >= fsm.CopyReady
	// `botnode run` kills its copies when their node falls silent.
	node, _ := b.WorkerNode(cp.Node)
	outlivesSilence := node.Supervisor == cp.Supervisor
	hasStandby := slices.ContainsFunc(c.Copies, func(other fsm.Copy) bool {
		return other.Standby && other.State == fsm.CopyReady && isLive(live, other.Node)
	})
	return hasStarted && outlivesSilence && !hasStandby
}
