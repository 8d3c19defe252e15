package fsm

import (
	"bytes"
	"slices"
)

// entryLoader reads the entries of a snapshot. When handlers hang, entries are most of the state,
// so a loaded entry must take no more memory than one from the log. If the node already has an
// entry's payload, the old and the new state share it.
type entryLoader struct {
	had      func(*Entry) *Entry // finds the node's own entry at a position, or nil; unset without a state
	names    map[string]string   // interned names of bots, handlers, types, nodes, sessions
	handlers []string            // the previous entry's handlers, usually also the next one's
}

// load puts an entry where its section says.
func (l *entryLoader) load(s *State, section byte, r *reader) error {
	r.names = l.names
	e := new(Entry)
	e.wire(reading(r))
	b, sh, _ := s.shard(e.Bot, e.Shard)
	if sh == nil || r.err != nil {
		r.fail("a saved event refers to an unknown shard")
		return r.err
	}
	if !slices.Equal(e.Handlers, l.handlers) {
		l.handlers = e.Handlers
	}
	e.Handlers = l.handlers
	j := &b.journal
	switch section {
	case sectionRetained:
		pending, _ := sh.pending.Get(e.Pos)
		l.own(e, pending)
		j.retained.Set(e.Pos, e)
		j.bytes += e.Weight()
	case sectionDead:
		l.own(e, nil)
		j.putDeadLetter(&DeadLetter{Entry: e, Err: r.string()})
	default:
		l.own(e, nil)
		j.addPending(sh, e)
	}
	return nil
}

// own gives e a payload that outlives the reader's buffer. e shares the payload of the entry same, or of the node's own
// entry at that position, if the payloads are equal. Otherwise the payload is copied.
func (l *entryLoader) own(e, same *Entry) {
	if same == nil && l.had != nil {
		same = l.had(e)
	}
	if same != nil && bytes.Equal(same.Raw, e.Raw) && bytes.Equal(same.Before, e.Before) {
		e.Raw = same.Raw
		e.Before = same.Before
		return
	}
	e.Raw = bytes.Clone(e.Raw)
	e.Before = bytes.Clone(e.Before)
}

func (e *Entry) wire(x codec) {
	x.string(&e.Bot)
	x.uint(&e.Pos)
	x.shard(&e.Shard)
	x.string(&e.SID)
	x.int(&e.S)
	x.string(&e.Type)
	x.uint(&e.Guild)
	x.uint(&e.Lane)
	x.int(&e.At)
	x.bytes(&e.Raw)
	x.bytesOrNil(&e.Before)
	x.strings(&e.Handlers)
	x.ref(&e.Runner)
	x.uint(&e.Attempts)
	x.uint(&e.Deaths)
	flags := e.flags()
	x.byte(&flags)
	if x.isReading() {
		e.Alone = flags&flagAlone != 0
		e.GivenUp = flags&flagGivenUp != 0
		e.Join = Join((flags &^ flagGivenUp) >> 1)
		x.require(e.Join <= JoinNew, "a saved event has unknown flags")
	}
	x.byte(&e.Why)
	x.uint(&e.Retries)
}
