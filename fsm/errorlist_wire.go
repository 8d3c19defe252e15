package fsm

import "bytes"

// This file encodes a bot's list of errors for commands, snapshots and the digest. The order of the fields is the
// stored format.

// texts lists a group's texts in the order of their encoding.
func (g *ErrorGroup) texts() []*string {
	return []*string{&g.ID, &g.Site, &g.Kind, &g.Title, &g.Handler, &g.Place, &g.Stack, &g.Text, &g.Version, &g.Commit}
}

func (g *ErrorGroup) wire(x codec) {
	for _, text := range g.texts() {
		x.string(text)
	}
	x.uint(&g.Count)
	x.int(&g.First)
	x.int(&g.Last)
	x.uint(&g.Release)
	x.strings(&g.Nodes)
	x.bool(&g.Alerted)
	g.Guilds.wire(x)
	g.Users.wire(x)
	for e := range x.list(&g.Events, 4) {
		x.int(&e.At)
		x.uint(&e.Guild)
		x.uint(&e.User)
		x.bytes(&e.Record)
		if x.isReading() {
			e.Record = bytes.Clone(e.Record)
		}
	}
}

func (l *ErrorList) wire(x codec) {
	for g := range x.list(l, 21) {
		if x.isReading() {
			*g = new(ErrorGroup)
		}
		(*g).wire(x)
	}
}

func (e *botErrors) wire(x codec) {
	x.uints(&e.reports)
	e.list.wire(x)
	e.list.wireReleaseUsers(x)
}

// digest returns the digest of the list. It is zero before the first report, so that it agrees with versions of botnode
// that have no list.
func (e *botErrors) digest() (sum Digest) {
	if len(e.reports) == 0 {
		return sum
	}
	var w writer
	x := writing(&w)
	x.uints(&e.reports)
	sum = w.hash()
	for _, g := range e.list {
		w.b = w.b[:0]
		g.wire(x)
		ErrorList{g}.wireReleaseUsers(x)
		sum.add(w.hash())
	}
	return sum
}

// write writes the bot's errors to a snapshot, if any were ever reported.
func (e *botErrors) write(to *sectionWriter, bot string) {
	if len(e.reports) == 0 {
		return
	}
	to.section(sectionErrors)
	to.item(func(x codec) {
		x.string(&bot)
		e.wire(x)
	})
	to.end()
}

// loadErrors restores a bot's errors from a snapshot.
func (s *State) loadErrors(r *reader) error {
	b := s.bots[r.string()]
	if b == nil {
		r.fail("the saved list of errors refers to an unknown bot")
		return r.err
	}
	b.errors.wire(reading(r))
	b.errors.set(b.errors.list)
	return nil
}
