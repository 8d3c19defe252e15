package why

import (
	"bytes"
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/story"
	"github.com/botnode/botnode/shard"
)

// This file adds to a story what the journal knows. The journal is replicated, so it also has events whose records are
// on a dead node, and it says which events are unfinished now.

// candidates returns the journal's entries that may match a query, in three lists: pending entries, dead letters, and
// the retained messages and interactions. It looks into no payload, since the state is locked.
func candidates(b *fsm.Bot, q story.Query) (pending, dead, retained []*fsm.Entry) {
	add := func(to *[]*fsm.Entry, e *fsm.Entry) {
		if e.At >= q.Since.UnixMilli() && fits(q.Pos, e.Pos) && fits(q.Guild, e.Guild) {
			*to = append(*to, e)
		}
	}
	for e := range b.PendingEntries() {
		add(&pending, e)
	}
	for d := range b.DeadLettersFrom(q.Pos) {
		add(&dead, d.Entry)
	}
	for e := range b.RetainedFrom(q.Pos) {
		if expectsAnswer(e.Type) && !e.Blanked() {
			add(&retained, e)
		}
	}
	return pending, dead, retained
}

// matching returns a record for each of the newest entries that match a query. Such a record only names its event: it
// has no arrival and no runs.
func matching(entries []*fsm.Entry, generation uint64, q story.Query) (records []story.Record) {
	var needle []byte // a payload without this id can't match, and needn't be parsed
	if id := cmp.Or(q.Message, q.User, q.Channel); id != 0 {
		needle = []byte(id.String())
	}
	slices.SortFunc(entries, func(a, b *fsm.Entry) int { return cmp.Compare(b.Pos, a.Pos) })
	for _, entry := range entries {
		if len(records) == q.Limit {
			break
		}
		if !bytes.Contains(entry.Raw, needle) {
			continue
		}
		e := shard.StoryEvent(entry, generation)
		if q.Excludes(&e) {
			continue
		}
		if fits(q.User, e.User) && fits(q.Channel, e.Channel) && fits(q.Message, e.Message) && fits(q.Name, e.Name) {
			records = append(records, story.Record{Event: e})
		}
	}
	return records
}

// fits reports whether a value is the one that a query wants. The zero value wants any.
func fits[T comparable](want, have T) bool {
	var all T
	return want == all || want == have
}

// readProgress notes who hasn't finished an event, and whether it is a dead letter.
func (f *facts) readProgress(b *fsm.Bot, shards []fsm.Shard) {
	for d := range b.DeadLettersFrom(f.Pos) {
		if d.Entry.Pos == f.Pos {
			f.dead = d
		}
		break
	}
	if !b.Unfinished(f.Pos) {
		return
	}
	for i := range shards {
		if e, ok := b.Entry(shards[i].Key, f.Pos); ok {
			f.pending = slices.Clone(e.Handlers)
		}
	}
	for _, name := range b.ConsumerNames() {
		c, _ := b.Consumer(name)
		isPending := c.Begun && !c.Finished(f.Pos)
		if name == fsm.WorkerConsumer {
			isPending = b.WorkerAwaits(f.Guild, f.Pos)
		}
		// If the record of the arrival is missing, the worker is taken to have wanted the event.
		presumed := f.reader == "" && name == fsm.WorkerConsumer
		wanted := slices.Contains(f.Wanted, fsm.ConsumerHandler+name) || presumed
		if wanted && isPending {
			f.pending = append(f.pending, fsm.ConsumerHandler+name)
		}
	}
}

// stateLag is how long the journal may take to learn that a run has finished its event.
const stateLag = 5 * time.Second

// dropJustFinished takes the handlers that have just finished the event out of f.pending. If the journal still waits
// for a handler after stateLag, the handler stays pending: its acknowledgement may be lost, and it may run again.
func (f *facts) dropJustFinished(now time.Time) {
	for _, r := range f.lastRuns() {
		finished := r.End == story.Done || r.End == story.Rejected
		if finished && now.Sub(r.Began.Add(r.Took)) < stateLag {
			f.pending = slices.DeleteFunc(f.pending, func(handler string) bool { return handler == r.Handler })
		}
	}
}

// readTimer notes whether a timer has yet to fire.
func (t *timer) readTimer(b *fsm.Bot) {
	function, key, _ := strings.Cut(t.Name, "/")
	_, t.waits = b.Timer(function, key)
	t.waits = t.waits && t.fired == nil
}
