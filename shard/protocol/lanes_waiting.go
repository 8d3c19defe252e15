package protocol

import "github.com/botnode/botnode/fsm"

// Unbegun is a turn that this node is to run, and hasn't begun yet.
type Unbegun struct {
	Entry   *fsm.Entry
	Handler string
	// Crowded says that it waits for a place. Else Behind is the position of the entry before it, or 0.
	Crowded bool
	Behind  uint64
}

// Unbegun returns an entry's turns that this node has never begun, with what they wait for.
func (l *Lanes) Unbegun(key EntryKey) (turns []Unbegun) {
	j := l.jobs[key]
	if j == nil || j.entry.Runner != l.Self {
		return nil
	}
	for _, t := range j.turns {
		if t.began || t.gone {
			continue
		}
		u := Unbegun{Entry: j.entry, Handler: t.handler, Crowded: t.queued && l.placesOf(t).full}
		if !t.queued && t.lane != nil {
			u.Behind = t.lane.before(t)
		}
		turns = append(turns, u)
	}
	return turns
}

// before returns the position of the first entry that a lane waits for, or 0 if a turn is the first itself.
func (ln *lane) before(t *want) uint64 {
	for _, first := range ln.turns[ln.past:] {
		if first == t {
			break
		}
		if !ln.over(first) {
			return first.job.entry.Pos
		}
	}
	return 0
}
