package protocol

import "slices"

// fewSuspects scales the threshold in isSuspect: each time the blamed entries grow by this factor, it takes one more
// death to suspect an entry.
const fewSuspects = 16

// isSuspect reports whether an entry has outlived so many runners that it must run alone. If nodes die for another
// reason, such as being killed repeatedly, many entries qualify. Running each alone would be slow, and more entries
// would become suspects meanwhile. So the threshold rises with their number.
func (l *Lanes) isSuspect(j *job) bool {
	from := l.AloneFrom
	for n := l.blamed; n > fewSuspects; n /= fewSuspects {
		from++
	}
	return j.entry.Alone || j.entry.Deaths >= from && !l.harmless(j)
}

// harmless reports whether none of an entry's handlers can end a process.
func (l *Lanes) harmless(j *job) bool {
	e := j.entry
	return l.Harmless != nil && !slices.ContainsFunc(e.Handlers, func(h string) bool { return !l.Harmless(e.Bot, h) })
}

// updateBlamed updates the count of this node's entries that may have crashed earlier runners.
func (l *Lanes) updateBlamed(j *job) {
	now := j.runs != nil && j.entry.Runner == l.Self && j.entry.Deaths >= l.AloneFrom && !l.harmless(j)
	if now == j.blamed {
		return
	}
	j.blamed = now
	if now {
		l.blamed++
	} else {
		l.blamed--
	}
}
