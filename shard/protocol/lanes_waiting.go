package protocol

import "github.com/botnode/botnode/fsm"

// WaitingRun is a run that this node is to run, and hasn't begun yet.
type WaitingRun struct {
	Entry   *fsm.Entry
	Handler string
	// NeedsSlot says that the run waits for a slot of its handler.
	NeedsSlot bool
	// Behind is the position of the entry that the run's lane waits for, or 0 if nothing is before the run.
	Behind uint64
}

// Waiting returns an entry's runs that this node has never begun, with what they wait for.
func (l *Lanes) Waiting(key EntryKey) (runs []WaitingRun) {
	j := l.jobs[key]
	if j == nil || j.entry.Runner != l.Self {
		return nil
	}
	for _, t := range j.runs {
		if t.everStarted || t.gone {
			continue
		}
		u := WaitingRun{Entry: j.entry, Handler: t.handler, NeedsSlot: t.queued && l.poolOf(t).full}
		if !t.queued && t.lane != nil {
			u.Behind = t.lane.blockerOf(t)
		}
		runs = append(runs, u)
	}
	return runs
}

// blockerOf returns the position of the first entry that a lane waits for, or 0 if the lane waits for nothing before t.
func (ln *lane) blockerOf(t *pendingRun) uint64 {
	for _, first := range ln.runs[ln.past:] {
		if first == t {
			break
		}
		if !ln.isPast(first) {
			return first.job.entry.Pos
		}
	}
	return 0
}
