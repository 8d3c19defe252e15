package fsm

import "slices"

// A worker is restarted without an operator because of the settings worker_max_memory and worker_restart_at. The node
// of an active copy decides that. docs/design/worker-process.md has the rules.

// AutoRestart describes a restart that a setting has caused. The zero value stands for none.
type AutoRestart struct {
	// Copy is the id of the copy whose node has asked for the restart, and At is when, in Unix milliseconds.
	Copy uint64
	At   int64
	// Scheduled is the time of worker_restart_at that has come, in Unix milliseconds; 0 if the cause is memory.
	Scheduled int64
	// Why is for people.
	Why string
	// ServedMS is how long Release has served without a crash. Its trial goes on from there.
	Release  uint64
	ServedMS int64
	// InARow counts the restarts for memory that have each come soon after a start, with Release and with the
	// worker_max_memory MaxMemory.
	InARow    uint64
	MaxMemory int64
}

// TooManyInARow is the AutoRestart.InARow from which the limit counts as too low.
const TooManyInARow = 3

// InARowWith returns InARow, or 0 if a release or a limit differs from those that it was counted with.
func (a *AutoRestart) InARowWith(release uint64, maxMemory int64) uint64 {
	if a.Release != release || a.MaxMemory != maxMemory {
		return 0
	}
	return a.InARow
}

func (a *AutoRestart) wire(x codec) {
	x.uint(&a.Copy)
	x.int(&a.At)
	x.int(&a.Scheduled)
	x.string(&a.Why)
	x.uint(&a.Release)
	x.int(&a.ServedMS)
	x.uint(&a.InARow)
	x.int(&a.MaxMemory)
}

// autoRestarts is what a worker's main consumer remembers of such restarts.
type autoRestarts struct {
	last AutoRestart
	// lastScheduled is the last AutoRestart.Scheduled that wasn't 0.
	lastScheduled int64
}

// LastAutoRestart returns the last restart that a setting has caused.
func (cs *consumers) LastAutoRestart() AutoRestart {
	if main := cs.mainConsumer(); main != nil {
		return main.autoRestarts.last
	}
	return AutoRestart{}
}

// RestartBySetting is a RestartConsumer that a setting has caused. For a schedule it names the main consumer, and for
// memory the consumer of the copy.
//
// Guard: that of RestartConsumer, and MayRestartBySetting.
type RestartBySetting struct {
	AutoRestart
	Restart RestartConsumer
}

func (c *RestartBySetting) wire(x codec) {
	c.AutoRestart.wire(x)
	c.Restart.wire(x)
}

func (c *RestartBySetting) apply(s *State) Result {
	b := s.bots[c.Restart.Bot]
	if b == nil {
		return noBot
	}
	if !b.MayRestartBySetting(c) {
		return noCopy
	}
	past := &b.mainConsumer().autoRestarts
	past.last = c.AutoRestart
	past.last.Why = shorten(c.Why)
	if c.Scheduled != 0 {
		past.lastScheduled = c.Scheduled
	}
	return c.Restart.restart(s, false)
}

// MayRestartBySetting reports whether the command would have an effect. It has none unless its copy is active and
// isn't to be replaced anyway. It doesn't disturb a rolling restart or a canary, and a scheduled time counts once.
func (w *Worker) MayRestartBySetting(c *RestartBySetting) bool {
	main := w.mainConsumer()
	target := w.byName[c.Restart.Consumer]
	if main == nil || target == nil || !IsOfWorker(target.Name) || c.Restart.Version != target.Version+1 {
		return false
	}
	disturbsRollout := target.Name == main.Rollout.Canary
	if target == main {
		disturbsRollout = w.IsRolling() || main.Rollout.Canary != ""
	}
	hasCounted := c.Scheduled != 0 && c.Scheduled == main.autoRestarts.lastScheduled
	if main.Stop.InForce || disturbsRollout || hasCounted {
		return false
	}
	return slices.ContainsFunc(w.ofWorker, func(consumer *Consumer) bool {
		active, found := consumer.Active()
		version, release := w.WantedOf(consumer)
		return found && active.ID == c.Copy && active.Version >= version && active.Release == release
	})
}

func (s *State) anyAutoRestart() bool {
	return slices.ContainsFunc(s.allConsumers(), func(c *Consumer) bool { return c.autoRestarts != autoRestarts{} })
}

func (s *State) wireAutoRestarts(x codec) {
	for _, c := range s.allConsumers() {
		c.autoRestarts.last.wire(x)
		x.int(&c.autoRestarts.lastScheduled)
	}
}
