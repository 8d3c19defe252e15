package protocol

import "slices"

// fewSuspects scales the threshold in suspicious: each time the blamed entries grow by this factor, it takes one more
// death to suspect an entry.
const fewSuspects = 16

// suspicious reports whether an entry has outlived so many runners that it must run alone. If nodes die for another
// reason, such as being killed repeatedly, many entries qualify. Running each alone would be slow, and more entries
// would become suspects meanwhile. So the threshold rises with their number.
func (l *Lanes) suspicious(j *job) bool {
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

// blame updates the count of this node's entries that may have crashed earlier runners.
func (l *Lanes) blame(j *job) {
	now := j.turns != nil && j.entry.Runner == l.Self && j.entry.Deaths >= l.AloneFrom && !l.harmless(j)
	if now == j.blamed {
		return
	}
	if j.blamed = now; now {
		l.blamed++
	} else {
		l.blamed--
	}
}
