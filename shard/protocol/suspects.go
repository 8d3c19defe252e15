package protocol

import "slices"

// fewSuspects scales the threshold in isSuspect: each time the blamed entries grow by this factor, it takes one more
// death to suspect an entry.
const fewSuspects = 16

// isSuspect reports whether so many nodes have died while they ran an entry that the entry may have crashed them, and
// so must run alone. If nodes die for another reason, such as being killed repeatedly, many entries qualify. Running
// each alone would be slow, and more entries would become suspects meanwhile. So the number of deaths that it takes
// rises with the number of such entries.
func (l *Lanes) isSuspect(j *job) bool {
	if j.entry.Alone {
		return true
	}
	threshold := l.AloneFrom
	for n := l.blamedCount; n > fewSuspects; n /= fewSuspects {
		threshold++
	}
	return j.entry.Deaths >= threshold && !l.harmless(j)
}

// harmless reports whether none of an entry's handlers can crash a process.
func (l *Lanes) harmless(j *job) bool {
	e := j.entry
	return l.Harmless != nil && !slices.ContainsFunc(e.Handlers, func(h string) bool { return !l.Harmless(e.Bot, h) })
}

// updateBlamed updates the count of this node's entries that may have crashed earlier runners.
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
