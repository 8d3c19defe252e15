package protocol

import (
	"cmp"
	"fmt"
	"math"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/link"
)

// The settings worker_max_memory and worker_restart_at ask for the same restart as an operator does. The node of the
// active copy decides, since it has the copy's measurements, and knows since when the copy serves.
// docs/design/worker-process.md gives the reasons for the rules.

const (
	// warmUp is how long a copy serves before its memory can restart it. What it has then may be needed to start.
	warmUp = 30 * time.Second
	// memoryRetry is the pause before a copy that has outlived its restart, because its successor has failed to start
	// beside it, asks again.
	memoryRetry = 5 * time.Minute
	// shortLife is the time of service within which a restart for memory counts for fsm.AutoRestart.InARow.
	shortLife = 5 * time.Minute
	// scheduleGrace is for how long after a scheduled time the restart may be asked for, as after an election.
	scheduleGrace = time.Minute
	// askAgainAfter is the pause between two proposals of a restart.
	askAgainAfter = time.Second
)

// plusAQuarter is a clear growth of memory.
func plusAQuarter(bytes uint64) uint64 { return bytes + bytes/4 }

// memory has the measurements of a copy since it has loaded, in bytes. Each is 0 while there is none.
type memory struct {
	latest, lowest uint64
	// lowestWarm is the lowest one after warmUp.
	lowestWarm uint64
}

func (m *memory) note(bytes uint64, isWarm bool) {
	m.latest = bytes
	m.lowest = min(cmp.Or(m.lowest, bytes), bytes)
	if isWarm {
		m.lowestWarm = min(cmp.Or(m.lowestWarm, bytes), bytes)
	}
}

// threshold returns the memory above which a restart helps, given the bot's limit, and how many restarts in a row have
// come soon after a start.
func (m *memory) threshold(limit, inARow uint64) uint64 {
	const never = math.MaxInt64
	if limit == 0 || m.lowestWarm == 0 || m.lowest > limit {
		return never
	}
	if inARow >= fsm.TooManyInARow { // a bot that levels off then stays, and one that leaks fast is still bounded
		limit *= 2
	}
	if inARow > 0 && m.lowestWarm > limit { // it either needs that much, or leaks fast; only further growth tells
		return plusAQuarter(m.lowestWarm)
	}
	return limit
}

// schedule follows worker_restart_at while a copy is active.
type schedule struct {
	spec string
	// next is the next time of spec, in Unix milliseconds; 0 if there is none.
	next int64
}

// due returns the scheduled time that has just come, or 0. A time from before the first call with a spec never does.
func (s *schedule) due(spec string, wall int64) int64 {
	isOver := s.next != 0 && wall >= s.next+scheduleGrace.Milliseconds()
	if spec != s.spec {
		*s = schedule{spec, link.NextRestart(spec, wall)}
	} else if isOver {
		s.next = link.NextRestart(spec, wall-scheduleGrace.Milliseconds())
	}
	if wall < s.next {
		return 0
	}
	return s.next
}

// autoRestart is what a copy knows for the restarts that settings cause.
type autoRestart struct {
	component
	memory memory
	// limit and inARow are worker_max_memory and the result of restartsInARow at the last step.
	limit, inARow uint64
	schedule      schedule
	// call is the last proposal. The next may follow at askAt, and one because of memory at askForMemoryAt.
	call                  *Call
	askAt, askForMemoryAt Time
	// announcedAt is fsm.AutoRestart.At of the last restart that was announced for this copy.
	announcedAt int64
}

// NoteMemory takes a measurement of the copy's memory, without its helper processes. It is 0 if that is unknown.
func (c *WorkerCopy) NoteMemory(bytes uint64) {
	if bytes > 0 && c.status.state >= fsm.CopyReady && !c.life.isLoading() {
		c.autoRestart.memory.note(bytes, c.status.hasServedFor(warmUp, c.now()))
	}
}

// StartMemory returns the memory that a restart wouldn't free, as far as the copy shows that, or 0.
func (c *WorkerCopy) StartMemory() uint64 {
	a := &c.autoRestart
	if a.inARow == 0 { // a command may have taken the memory by chance
		return a.memory.lowest
	}
	return cmp.Or(a.memory.lowestWarm, a.memory.lowest)
}

// hasTooMuchMemory reports whether the copy has to end to free its memory. A child is measured with its parent.
func (a *autoRestart) hasTooMuchMemory() bool {
	measured := &cmp.Or(a.copy.family.parent, a.copy).autoRestart
	return measured.memory.latest > measured.memory.threshold(measured.limit, measured.inARow)
}

// memoryCannotWait reports whether the copy has so much memory that no restart should wait for a quiet moment.
func (a *autoRestart) memoryCannotWait() bool {
	return a.memory.latest > plusAQuarter(a.memory.threshold(a.limit, a.inARow))
}

// check asks for a restart if a setting calls for one.
func (a *autoRestart) check(v *view) {
	config := &v.bot.Config
	a.limit = uint64(max(config.WorkerMaxMemory, 0))
	if v.bot.LastAutoRestart().Copy != a.ID { // the copy's own restart counts only for its successor
		a.inARow = a.restartsInARow(v)
	}
	a.announce(v)
	if a.status.state != fsm.CopyActive || a.copy.isChild() {
		return
	}
	// A restart would keep the probe from rolling the release back.
	if a.copy.IsBlocked() && a.copy.life.hasFallback(v) {
		return
	}
	scheduled := a.schedule.due(config.WorkerRestartAt, a.host.at.Wall)
	if a.call.pending() || a.now() < a.askAt {
		return
	}
	if scheduled != 0 {
		why := fmt.Sprintf("%s is %q", link.KeyRestartAt, config.WorkerRestartAt)
		a.askForRestart(v, fsm.WorkerConsumer, fsm.AutoRestart{Scheduled: scheduled, Why: why}, fsm.DefaultWait)
	}
	if a.hasTooMuchMemory() && a.now() >= a.askForMemoryAt && !a.call.pending() {
		// With an overlap, DefaultWait would leave the users to a lingering that this copy is denied.
		wait := fsm.WaitLimit(a.settings.QuietTimeoutMS)
		a.askForRestart(v, a.Ref.Consumer, fsm.AutoRestart{Why: a.describeMemory(config.WorkerMaxMemory)}, wait)
	}
}

// restartsInARow returns fsm.AutoRestart.InARow for the copy's release and the present limit.
func (a *autoRestart) restartsInARow(v *view) uint64 {
	last := v.bot.LastAutoRestart()
	return last.InARowWith(a.copy.Release, v.bot.Config.WorkerMaxMemory)
}

func (a *autoRestart) describeMemory(limit int64) string {
	subject := "the bot"
	if !a.copy.Shards.IsZero() {
		subject = "part " + a.copy.Shards.String()
	}
	return fmt.Sprintf("%s used %s of memory, and %s is %s",
		subject, link.MemoryText(a.memory.latest), link.KeyMaxMemory, link.MaxMemoryText(limit))
}

// askForRestart proposes the restart of a consumer, unless the state would refuse it. A proposal that fails isn't
// repeated as it is, because its cause may have passed.
func (a *autoRestart) askForRestart(v *view, consumer string, cause fsm.AutoRestart, wait fsm.WaitLimit) {
	cause.Copy = a.ID
	cause.At = a.host.at.Wall
	cause.Release = a.copy.Release
	if !a.copy.IsBlocked() {
		cause.ServedMS = (a.copy.trial.servedBefore + a.now() - a.status.tookOverAt).Milliseconds()
	}
	cause.MaxMemory = v.bot.Config.WorkerMaxMemory
	switch {
	case cause.Scheduled != 0:
		cause.InARow = a.restartsInARow(v)
	case !a.status.hasServedFor(shortLife, a.now()):
		cause.InARow = a.restartsInARow(v) + 1
	}
	ref := fsm.ConsumerRef{Bot: a.Ref.Bot, Consumer: consumer}
	cmd := &fsm.RestartBySetting{
		AutoRestart: cause,
		Restart:     fsm.RestartConsumer{ConsumerRef: ref, Version: consumerOf(v.state, ref).Version + 1, Wait: wait},
	}
	if v.bot.MayRestartBySetting(cmd) {
		a.call = a.host.propose(cmd)
		a.askAt = a.now() + askAgainAfter
	}
}

// announce tells the owner of a restart that this copy has asked for, once the state has it.
func (a *autoRestart) announce(v *view) {
	// The state comes first, since the answer to the proposal may have been lost.
	last := v.bot.LastAutoRestart()
	if last.Copy != a.ID && a.call.succeeded() { // another part's restart has followed
		last = a.call.cmd.(*fsm.RestartBySetting).AutoRestart
	}
	if last.Copy == a.ID && last.At > a.announcedAt {
		a.announcedAt = last.At
		a.askForMemoryAt = a.now() + memoryRetry
		a.host.emit(AutoRestart{Copy: a.ID, Why: last.Why})
	}
}
