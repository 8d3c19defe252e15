package fsm

import (
	"bytes"

	"github.com/botnode/botnode/discord"
)

// This file encodes a bot's list of errors for commands, snapshots and the digest. The order of the fields is the
// stored format.

// texts lists a group's texts in the order of their encoding.
func (g *ErrorGroup) texts() []*string {
	return []*string{&g.ID, &g.Site, &g.Kind, &g.Title, &g.Handler, &g.Place, &g.Stack, &g.Text, &g.Version, &g.Commit}
}

func (g *ErrorGroup) encode(w *writer) {
	for _, text := range g.texts() {
		w.string(*text)
	}
	w.uint(g.Count)
	w.int(g.First)
	w.int(g.Last)
	w.uint(g.Release)
	w.strings(g.Nodes)
	w.bool(g.Alerted)
	g.Guilds.encode(w)
	g.Users.encode(w)
	w.uint(uint64(len(g.Events)))
	for _, e := range g.Events {
		w.int(e.At)
		w.uint(uint64(e.Guild))
		w.uint(uint64(e.User))
		w.bytes(e.Record)
	}
}

func decodeErrorGroup(r *reader) *ErrorGroup {
	g := new(ErrorGroup)
	for _, text := range g.texts() {
		*text = r.string()
	}
	g.Count = r.uint()
	g.First = r.int()
	g.Last = r.int()
	g.Release = r.uint()
	g.Nodes = r.strings()
	g.Alerted = r.bool()
	g.Guilds = decodeDistinct(r)
	g.Users = decodeDistinct(r)
	for range r.count(4) {
		g.Events = append(g.Events, FailedEvent{
			At: r.int(), Guild: discord.Snowflake(r.uint()), User: discord.Snowflake(r.uint()),
			Record: bytes.Clone(r.bytes()),
		})
	}
	return g
}

func (l ErrorList) encode(w *writer) {
	w.uint(uint64(len(l)))
	for _, g := range l {
		g.encode(w)
	}
}

func decodeErrorList(r *reader) (l ErrorList) {
	for range r.count(21) {
		l = append(l, decodeErrorGroup(r))
	}
	return l
}

func (e *botErrors) encodeReports(w *writer) {
	w.uint(uint64(len(e.reports)))
	for _, id := range e.reports {
		w.uint(id)
	}
}

// digest returns the digest of the list. It is zero before the first report, so that it agrees with versions of botnode
// that have no list.
func (e *botErrors) digest() (sum Digest) {
	if len(e.reports) == 0 {
		return sum
	}
	var w writer
	e.encodeReports(&w)
	sum = w.hash()
	for _, g := range e.list {
		w.b = w.b[:0]
		g.encode(&w)
		ErrorList{g}.encodeReleaseUsers(&w)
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
	to.item(func(w *writer) {
		w.string(bot)
		e.encodeReports(w)
		e.list.encode(w)
		e.list.encodeReleaseUsers(w)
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
	for range r.count(1) {
		b.errors.reports = append(b.errors.reports, r.uint())
	}
	list := decodeErrorList(r)
	list.decodeReleaseUsers(r)
	b.errors.set(list)
	return nil
}
