package fsm

import "slices"

// The first part that runs a new release is the canary. No other part follows until the canary's node has judged the
// release.

// CanaryPart returns the part that tries the current release, or nil. The caller must not change or keep it.
func (cs *consumers) CanaryPart() *Consumer {
	if main := cs.mainConsumer(); main != nil {
		return cs.byName[main.Rollout.Canary]
	}
	return nil
}

// HasServedBefore reports whether the current release may be compared with another: the previous one, or an older one
// that is still kept and wasn't rolled back.
func (rs *Releases) HasServedBefore(number uint64) bool {
	older := rs.inState(number, ReleaseReplaced)
	hasServedWell := older != nil && !older.WasRolledBack
	return number == rs.Previous || (number < rs.Previous && hasServedWell)
}

// WhyNoCanary says why the new release that is being deployed reaches all parts of a spread worker at once. It returns
// "" if the release gets a canary, and in all other cases, such as a rollback or a first deploy.
func (w *Worker) WhyNoCanary() string {
	rs := &w.Releases
	release := rs.find(rs.Next)
	replaced := rs.Current
	if release == nil {
		release = rs.inState(rs.Current, ReleaseStarting)
		replaced = rs.Previous
	}
	isSpread := w.config.WorkerParts != "" || w.hasSource(FromSupervisor)
	if release == nil || release.Number < replaced || !isSpread || !w.canRun(replaced) {
		return ""
	}
	hasSwitchedAll := rs.Next == 0 && w.CanaryPart() == nil && !slices.ContainsFunc(w.ofWorker, w.awaitsRelease)
	switch {
	case release.Migration.IsDue(), hasSwitchedAll && release.Migration.IsDone():
		return "the old code must not run after the migration"
	case w.HasReplicatedPaths():
		return "the bot's replicated files can be in only one release"
	case hasSwitchedAll && w.HasParts():
		return "no part was running"
	}
	return ""
}

// resumeCanary handles a rollback to a release that is on trial, and hasn't reached all parts. A part that comes back
// from the failed release is the canary, since the deploy of that release may have cut the first canary's time short.
// From rulesLastingCanary on, such a deploy cancels the first canary's release instead.
func (w *Worker) resumeCanary() {
	rs := &w.Releases
	members := w.rollingOrder()
	isOlder := func(c *Consumer) bool { return c.IsPart() && c.Turn.Release < rs.Current }
	comesBack := func(c *Consumer) bool { return c.IsPart() && rs.hasFailed(c.Turn.Release) }
	first := slices.IndexFunc(members, comesBack)
	if rs.OnTrial(rs.Current) && first >= 0 && slices.ContainsFunc(members, isOlder) {
		w.mainConsumer().Rollout.Canary = members[first].Name
	}
}

// IsCanary reports whether a copy of a part is the first that runs the current release, and has yet to be judged.
func (w *Worker) IsCanary(part *Consumer, cp *Copy) bool {
	return part.IsPart() && w.mainConsumer().Rollout.Canary == part.Name && cp.Release == w.Releases.Current
}

// JudgeCanary ends the time in which only one part runs a new release.
//
// Guard: the copy is active, and is the canary.
type JudgeCanary struct {
	ConsumerRef
	ID uint64
	// Failure says why the release is to be rolled back, and is "" if the other parts may follow.
	Failure string
}

func (c *JudgeCanary) wire(x codec) {
	c.ConsumerRef.wire(x)
	x.uint(&c.ID)
	x.string(&c.Failure)
}

func (c *JudgeCanary) apply(s *State) Result {
	return c.change(s, func(b *Bot, part *Consumer) Result {
		cp, _ := part.Active()
		if cp.ID != c.ID || !b.IsCanary(part, &cp) {
			return noCopy
		}
		b.mainConsumer().Rollout.Canary = ""
		if c.Failure != "" && b.whyNoFallback(s.Rules) == "" {
			b.rollBack(ReleaseCanaryFailed, part.placeOf(&cp)+": "+c.Failure)
		}
		return Result{}
	})
}
