package protocol

import (
	"slices"

	"github.com/botnode/botnode/fsm"
)

const (
	// fewSuspects scales suspectThreshold: each time the blamed entries grow by this factor, it takes one more death to
	// suspect an entry.
	fewSuspects = 16
	// MaxExcusedDeaths is the most deaths in the log at which some may be left out for an entry. With more, all count:
	// its handler may be one that freezes a process without ending it, or that crashes it from another goroutine.
	MaxExcusedDeaths = 10
)

// isSuspect reports whether so many processes have died while they ran an entry that the entry may have crashed them,
// and so must run alone.
func (l *Lanes) isSuspect(j *job) bool {
	if j.entry.Alone {
		return true
	}
	return l.deaths(j) >= l.suspectThreshold() && !l.harmless(j) && !l.deathsAreExplained(j)
}

// deathsAreExplained reports whether an entry has lived through crashes that name their runs. Those runs are given up
// one by one, and counting deaths could only blame a wrong one.
func (l *Lanes) deathsAreExplained(j *job) bool {
	return j.entry.Deaths <= MaxExcusedDeaths && l.CrashNamedSince != nil && l.CrashNamedSince(j.entry)
}

// suspectThreshold returns the number of deaths that makes an entry a suspect. If nodes die for another reason, such
// as being killed repeatedly, many entries qualify. Running each alone would be slow, and more entries would become
// suspects meanwhile. So the threshold rises with the number of such entries.
func (l *Lanes) suspectThreshold() uint32 {
	threshold := l.AloneFrom
	for n := l.blamedCount; n > fewSuspects; n /= fewSuspects {
		threshold++
	}
	return threshold
}

// markStays reports whether a suspect stays marked as running alone after other runs have begun beside it. At first
// it doesn't, so that a slow handler isn't given up for a crash that a later run causes. After a further death it does,
// since it may need more than SlowAfter to crash its process.
func (l *Lanes) markStays(j *job) bool { return l.deaths(j) > l.suspectThreshold() }

// clearOverdueMark has an entry's mark removed if one of its runs goes on beyond its MarkedUntil. The mark stays while
// another handler of the entry runs alone, or is about to.
func (l *Lanes) clearOverdueMark(j *job) {
	isOverdue := false
	for _, t := range j.runs {
		if t.queued || t.startedAt != 0 {
			return
		}
		if t.run != nil && t.run.MarkedUntil != 0 {
			isOverdue = true
		}
	}
	if isOverdue {
		l.clearAlone(j)
	}
}

// deaths returns how many processes may have died while they ran an entry. The log counts a death at each take-over,
// since a silent process may have crashed. But a process that is alive was only paused or cut off, and no process has
// died twice. The deaths that this node hasn't witnessed all count.
func (l *Lanes) deaths(j *job) uint32 {
	deaths := j.entry.Deaths
	if deaths > MaxExcusedDeaths {
		return deaths
	}
	for i, runner := range j.lostRunners {
		isCountedAlready := slices.Contains(j.lostRunners[:i], runner)
		if isCountedAlready || l.isAlive(runner) {
			deaths--
		}
	}
	return deaths
}

func (l *Lanes) isAlive(process fsm.NodeRef) bool {
	if process == l.Self {
		return true
	}
	return l.Linked != nil && l.Linked(process)
}

// noteLostRunner keeps j.lostRunners up to date after the entry has changed from was.
func (j *job) noteLostRunner(was *fsm.Entry) {
	switch deaths := j.entry.Deaths; {
	case deaths < was.Deaths: // an operator has retried its dead letter
		j.lostRunners = nil
	case deaths > was.Deaths && !was.Runner.None():
		j.lostRunners = append(j.lostRunners, was.Runner)
	}
}

// harmless reports whether none of an entry's handlers can crash a process.
func (l *Lanes) harmless(j *job) bool {
	e := j.entry
	return l.Harmless != nil && !slices.ContainsFunc(e.Handlers, func(h string) bool { return !l.Harmless(e.Bot, h) })
}

// updateBlamed updates the count of this node's entries that may have crashed earlier runners. It goes by the deaths in
// the log, since the result of deaths changes with this node's links, and it is called only when an entry changes. A
// count that is too high merely delays suspicion.
func (l *Lanes) updateBlamed(j *job) {
	blamed := j.runs != nil && j.entry.Runner == l.Self && j.entry.Deaths >= l.AloneFrom && !l.harmless(j)
	if blamed == j.blamed {
		return
	}
	j.blamed = blamed
	if blamed {
		l.blamedCount++
	} else {
		l.blamedCount--
	}
}
