package protocol

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/botnode/botnode/fsm"
)

// Fire fires the timers that are due, if the program of some shard's owner has their function.
func (l *Leader) Fire(now Time, wall time.Time, s *fsm.State, b *fsm.Bot) {
	for function, next := range s.TimerFunctions(b) {
		if next.Due > wall.UnixMilli() || !next.Known || l.backlogAbove(s, b, noTicksAbove) {
			continue
		}
		// One command fires only some of many timers, so each step needs its own key.
		step := fmt.Sprintf("fire %s/%s %d %d", b.Name, function, next.Due, next.Waiting)
		if next.Waiting > fsm.MaxFire {
			step = repeatedWhileSlow(now, step)
		}
		l.propose(now, s, step, &fsm.Fire{Bot: b.Name, Function: function, Now: wall.UnixMilli()})
	}
}

// Expire removes the keys whose time is over.
func (l *Leader) Expire(now Time, wall time.Time, s *fsm.State, b *fsm.Bot) {
	at, ok := b.NextExpiry()
	if !ok || at > wall.UnixMilli() {
		return
	}
	// One command removes only some of many keys, so each step needs its own key.
	step := fmt.Sprintf("expire %s %d %d", b.Name, at, b.KVLen())
	if b.KVLen() > fsm.MaxExpire {
		step = repeatedWhileSlow(now, step)
	}
	l.propose(now, s, step, &fsm.Expire{Bot: b.Name, Now: wall.UnixMilli()})
}

// repeatedWhileSlow returns the key of a step that is proposed again every slowCommit until it is applied. Each of its
// commands works off a fixed part of a queue, so one for each slow commit would fall ever further behind.
func repeatedWhileSlow(now Time, step string) string {
	return fmt.Sprintf("%s %d", step, now/slowCommit)
}

// planLocks frees the locks of silent processes. A dead process loses its locks with its Down.
func (l *Leader) planLocks(now Time, s *fsm.State, b *fsm.Bot, live map[string]liveNode) {
	b.Locks(func(name string, lock fsm.LockState) {
		if !isLive(live, lock.Holder) && now > l.unheardAfter(lock.Holder) {
			l.propose(now, s, "unlock "+b.Name+"/"+name, &fsm.Unlock{Bot: b.Name, Name: name, Fence: lock.Fence})
		}
	})
}

// planCopies removes the copies (the processes of a worker or client) that are on silent nodes, so that other copies
// get their events. A worker's process stays while no other node could take its place. It is paused meanwhile, and
// goes on if its node comes back.
func (l *Leader) planCopies(now Time, s *fsm.State, b *fsm.Bot, live map[string]liveNode) {
	for _, name := range b.ConsumerNames() {
		c, _ := b.Consumer(name)
		// Copies that are only offered go first. Otherwise the removal of a running copy would start one of them.
		slices.SortStableFunc(c.Copies, func(x, y fsm.Copy) int { return cmp.Compare(x.State, y.State) })
		isReplaceable := !fsm.IsOfWorker(name) || b.AnyWorkerCopy(func(cp *fsm.Copy) bool {
			return isLive(live, cp.Node) && !b.LacksCode(cp)
		})
		for _, cp := range c.Copies {
			if isLive(live, cp.Node) || now <= l.unheardAfter(cp.Node) {
				continue
			}
			if !isReplaceable && cp.State == fsm.CopyActive {
				continue
			}
			if isWorthAWait(b, &c, cp, live) && l.mayComeBack(now, b, cp.Node) {
				continue
			}
			if fsm.IsOfWorker(name) && cp.State != fsm.CopyOffered && l.mayBeStarved(cp.Node, now) {
				continue
			}
			l.propose(now, s, fmt.Sprintf("copy %d", cp.ID), &fsm.UpdateCopy{
				ConsumerRef: fsm.ConsumerRef{Bot: b.Name, Consumer: name}, ID: cp.ID, State: fsm.CopyGone,
				Why:    "the worker's node stopped responding",
				Ending: fsm.Ending{Blameless: true, IsLost: true},
			})
		}
	}
}

// planExecs removes the execs (the commands of an operator) that are on silent nodes, so that the worker can start
// elsewhere. It follows planCopies, which removes those nodes' offers to start it. That is enough to move a migration
// which hasn't begun.
func (l *Leader) planExecs(now Time, s *fsm.State, b *fsm.Bot, live map[string]liveNode) {
	for _, e := range b.Execs() {
		if isLive(live, e.Node) || now <= l.unheardAfter(e.Node) || s.MayMoveExec(b, e) {
			continue
		}
		if l.mayComeBack(now, b, e.Node) {
			continue
		}
		l.propose(now, s, fmt.Sprintf("exec %d", e.ID), &fsm.EndExec{
			ExecRef: fsm.ExecRef{Bot: b.Name, ID: e.ID, Node: e.Node},
			Failure: "interrupted: the node stopped responding",
		})
	}
}

// sweepObjects is how many cached objects one Sweep examines, which takes each node a few milliseconds.
const sweepObjects = 400

// mostStepsAtOnce bounds the time for which a Sweep holds up other commands.
const mostStepsAtOnce = 20

// sweepStep is the Sweep that a leader has last planned for a bot.
type sweepStep struct {
	command   fsm.Sweep
	plannedAt Time
}

// planSweep proposes the next step of an incremental sweep of a bot's caches. Each step waits for the previous one, and
// a large guild's events wait for the last. So while commits are slow, a step does the work of several.
func (l *Leader) planSweep(now Time, s *fsm.State, b *fsm.Bot) {
	if !b.Sweeping() {
		delete(l.sweeps, b.Name)
		return
	}
	step, isUnderWay := l.sweeps[b.Name]
	if !isUnderWay || step.command.Step != b.Sweeps {
		times := uint32(1)
		if isUnderWay {
			times += uint32(min((now-step.plannedAt)/slowCommit, mostStepsAtOnce-1)) //nolint:gosec // it is small
		}
		step = sweepStep{fsm.Sweep{Bot: b.Name, Step: b.Sweeps, Most: times * sweepObjects}, now}
		l.sweeps[b.Name] = step
	}
	l.propose(now, s, fmt.Sprintf("sweep %s %d", b.Name, b.Sweeps), &step.command)
}

// planErasures sweeps the bots' caches while the bots are held, that is, kept from running, until every erasure of a
// user's data is complete. Nothing else is planned for held bots. But after a restore an operator has to erase users'
// data again, and may do that before the bots run.
func (l *Leader) planErasures(now Time, s *fsm.State) {
	if s.Scanned() == s.LastErasure() {
		return
	}
	for _, name := range s.BotNames() {
		l.planSweep(now, s, s.Bot(name))
	}
}
