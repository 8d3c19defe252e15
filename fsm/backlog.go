package fsm

// Backlog is what a bot's journal keeps in memory for its handlers: pending entries and dead
// letters. A node uses it to decide whether to read more events. It is not part of the replicated
// state.
type Backlog struct {
	// Bytes estimates the memory that the backlog uses.
	Bytes int64
	// DeadBytes is the dead letters' part of Bytes.
	DeadBytes int64
	// Handler is the handler with the most events, or "". Pending counts the handler's unfinished events, and Dead
	// counts the events that it has given up.
	Handler       string
	Pending, Dead int
}

// entryMemory is an entry's memory besides Raw and Before: the struct, and its slots in the
// journal's trees and the dispatcher's lanes. Measured with TestBacklogCountsWhatItTakes.
const entryMemory = 640

// memory estimates the memory that a pending entry uses.
func (e *Entry) memory() int64 { return int64(len(e.Raw) + len(e.Before) + entryMemory) }

// handlerBacklog is one handler's share of a bot's backlog.
type handlerBacklog struct{ pending, dead int }

// backlogCounts counts a bot's backlog as it changes.
type backlogCounts struct {
	bytes, deadBytes int64 // memory of pending entries, and of dead letters
	handlers         map[string]handlerBacklog
	// The dead letters that Discord has refused (see DeadLetter.Refused) are counted only here.
	refused      int
	refusedBytes int64
}

// letters returns the memory of the dead letters that count towards the backlog.
func (t *backlogCounts) letters() int64 { return t.deadBytes + max(0, t.refusedBytes-2*RefusedBytes) }

// pending adds a pending entry to the counts if sign is 1, and takes it out if sign is -1.
func (t *backlogCounts) pending(e *Entry, sign int) {
	t.bytes += int64(sign) * e.memory()
	t.count(e.Handlers, handlerBacklog{pending: sign})
}

// dead adds a dead letter to the counts if sign is 1, and takes it out if sign is -1.
func (t *backlogCounts) dead(d *DeadLetter, sign int) {
	if d.Refused() {
		t.refused += sign
		t.refusedBytes += int64(sign) * d.Memory()
		return
	}
	t.deadBytes += int64(sign) * d.Memory()
	t.count(d.Entry.Handlers, handlerBacklog{dead: sign})
}

// count adds the numbers in by, which may be negative, to the share of each handler.
func (t *backlogCounts) count(handlers []string, by handlerBacklog) {
	for _, h := range handlers {
		l := t.handlers[h]
		l.pending += by.pending
		l.dead += by.dead
		if l == (handlerBacklog{}) {
			delete(t.handlers, h)
		} else {
			t.handlers[h] = l
		}
	}
}

// replaced updates the counts when the entry e replaces old. The two lists of handlers usually end alike. To save work,
// it skips that common end.
func (t *backlogCounts) replaced(old, e *Entry) {
	was := old.Handlers
	is := e.Handlers
	for len(was) > 0 && len(is) > 0 && was[len(was)-1] == is[len(is)-1] {
		was = was[:len(was)-1]
		is = is[:len(is)-1]
	}
	t.count(was, handlerBacklog{pending: -1})
	t.count(is, handlerBacklog{pending: 1})
}

// Backlog returns how much waits for the bot's handlers.
func (j *journal) Backlog() Backlog {
	t := &j.counts
	out := Backlog{Bytes: t.bytes + t.letters(), DeadBytes: t.letters()}
	for name, l := range t.handlers {
		most := out.Pending + out.Dead
		events := l.pending + l.dead
		winsTie := events == most && name < out.Handler
		if events > most || winsTie {
			out.Handler = name
			out.Pending = l.pending
			out.Dead = l.dead
		}
	}
	return out
}

// BacklogBytes is a cheaper way to get Backlog().Bytes.
func (j *journal) BacklogBytes() int64 { return j.counts.bytes + j.counts.letters() }

// PendingOf counts a handler's unfinished events.
func (j *journal) PendingOf(handler string) int { return j.counts.handlers[handler].pending }
