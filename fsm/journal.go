package fsm

import (
	"bytes"
	"slices"

	"github.com/botnode/botnode/discord"
)

// Entry is a committed event in the journal. It is immutable: a change replaces the entry, so
// readers may keep it.
type Entry struct {
	Bot   string
	Pos   uint64 // never reused within a generation
	Shard ShardKey
	SID   string // names the session: Discord's id, with the session's number among the shard's
	S     int64
	Type  string
	Guild discord.Snowflake
	Lane  discord.Snowflake
	At    int64  // when it was read, Unix milliseconds by its reader's clock
	Raw   []byte // the event's d
	// Before is the cached object as it was before an update or delete event; nil if none was
	// cached, or no handler wants the event.
	Before []byte
	Join   Join // why a GUILD_CREATE was sent, or whether a VOICE_STATE_UPDATE is a join

	Handlers []string // unfinished handlers, sorted; nil once all are done
	Runner   NodeRef  // who may run the handlers
	Attempts uint32   // failed attempts, plus moves to another runner
	Retries  uint32   // how often an operator put it back from the dead letters
	Deaths   uint32   // moves to another runner while the entry was first in its lane
	Alone    bool     // a Fail marked it as running alone: if its runner dies now, it is given up
	GivenUp  bool     // its runner has died while it ran alone: the next one fails it, and calls no handler
	Why      Why      // why its runner came to the shard

	sum Digest // digest of the fields above; set once the entry is pending
}

// Stream names the events among which a sequence number is unique: the session, and the guild, since the deletions
// that follow from a READY share its number.
func (e *Entry) Stream() string { return e.SID + "/" + e.Guild.String() }

// MayHaveRun reports whether a handler may have run for the entry before. A retried dead letter has, although its
// attempts are counted anew.
func (e *Entry) MayHaveRun() bool { return e.Attempts > 0 || e.Retries > 0 }

// The bits of an entry's flags. The two between them hold its Join.
const (
	flagAlone   = 1 << 0
	flagGivenUp = 1 << 3
)

// flags returns Alone, Join and GivenUp as one byte. Before rules 7 it is 0 or 1.
func (e *Entry) flags() byte {
	flags := byte(e.Join) << 1
	if e.Alone {
		flags |= flagAlone
	}
	if e.GivenUp {
		flags |= flagGivenUp
	}
	return flags
}

// clone returns a copy whose payload keeps no batch in memory.
func (e *Entry) clone() *Entry {
	c := *e
	c.Raw = bytes.Clone(e.Raw)
	c.Before = bytes.Clone(e.Before)
	return &c
}

// entryOverhead is what an entry counts toward the retained bytes besides Raw and Before.
const entryOverhead = 200

// maxRelease is how many retained entries one addition may release.
const maxRelease = 1000

// Weight is what the entry counts toward the retained bytes.
func (e *Entry) Weight() int64 { return int64(len(e.Raw) + len(e.Before) + entryOverhead) }

// pendingTree holds entries by their position.
type pendingTree = tree[uint64, *Entry]

// DeadLetter is an entry that was given up, with what an operator needs to
// know of it.
type DeadLetter struct {
	Entry *Entry
	Err   string
}

// journal holds a bot's committed events as entries. It keeps the pending entries, which handlers have yet to finish,
// without a bound. It also retains the most recent entries, up to a bound in bytes, for followers such as the proxy's
// clients.
type journal struct {
	retained     tree[uint64, *Entry] // by position
	bytes        int64                // sum of the retained entries' weights
	pending      int                  // entries in the shards' pending trees
	pendingBytes int64                // sum of their weights
	dead         tree[uint64, *DeadLetter]
	digest       Digest        // sum over the pending entries and the dead letters
	scratch      writer        // for digests
	counts       backlogCounts // memory and numbers of the pending entries and the dead letters
	fired        fired
}

func newJournal() journal {
	return journal{
		retained: newTree[uint64, *Entry](), dead: newTree[uint64, *DeadLetter](),
		counts: backlogCounts{handlers: make(map[string]handlerBacklog)}, fired: make(fired),
	}
}

// add appends an entry, and drops the oldest retained entries while they weigh more than retain. Entries after the
// position keep are never dropped, whatever they weigh.
func (j *journal) add(s *State, sh *Shard, e *Entry, retain int64, keep uint64) {
	j.retained.Load(e.Pos, e)
	j.bytes += e.Weight()
	if len(e.Handlers) > 0 {
		j.addPending(sh, e)
		s.changes.Added = append(s.changes.Added, e)
	}
	// The newest entry stays even if it alone exceeds the bound. After the bound has shrunk, the
	// excess is released over several additions, so that none stalls.
	for n := 0; n < maxRelease && j.bytes > retain && j.retained.Len() > 1 && j.RetainedFirst() <= keep; n++ {
		_, old, _ := j.retained.PopMin()
		j.bytes -= old.Weight()
	}
}

// hideFinished leaves of the retained entries only those that wait for a consumer, until putBack is called.
func (b *Bot) hideFinished() (putBack func()) {
	finished := b.LastPos
	for _, c := range b.consumers.byName {
		if c.Begun {
			finished = min(finished, c.Watermark())
		}
	}
	j := &b.journal
	all := j.retained
	allBytes := j.bytes
	j.retained = newTree[uint64, *Entry]()
	j.bytes = 0
	all.Ascend(finished+1, func(pos uint64, e *Entry) bool {
		j.retained.Load(pos, e)
		j.bytes += e.Weight()
		return true
	})
	return func() {
		j.retained = all
		j.bytes = allBytes
	}
}

// addPending makes an entry pending.
func (j *journal) addPending(sh *Shard, e *Entry) {
	e.sum = e.digest(&j.scratch)
	sh.pending.Load(e.Pos, e) // like Set, but fast for appends, the usual case
	sh.countRunner(e.Runner, 1)
	j.pending++
	j.pendingBytes += e.Weight()
	j.digest.add(e.sum)
	j.counts.pending(e, 1)
	j.fired.add(e)
}

// replace puts a changed copy of a pending entry in its place.
func (j *journal) replace(s *State, sh *Shard, old, e *Entry) {
	e.sum = e.digest(&j.scratch)
	sh.pending.Set(e.Pos, e)
	if e.Runner != old.Runner {
		sh.countRunner(old.Runner, -1)
		sh.countRunner(e.Runner, 1)
	}
	j.digest.sub(old.sum)
	j.digest.add(e.sum)
	j.counts.replaced(old, e)
	j.fired.add(e)
	s.changes.Altered = append(s.changes.Altered, e)
}

// remove removes a pending entry.
func (j *journal) remove(s *State, sh *Shard, e *Entry) {
	sh.pending.Delete(e.Pos)
	sh.countRunner(e.Runner, -1)
	j.pending--
	j.pendingBytes -= e.Weight()
	j.digest.sub(e.sum)
	j.counts.pending(e, -1)
	j.fired.remove(e)
	s.changes.Removed = append(s.changes.Removed, e)
}

// moveToDeadLetters removes the pending entry e, and makes a dead letter of last, which is the entry's final state.
func (j *journal) moveToDeadLetters(s *State, sh *Shard, e, last *Entry, err string) {
	j.remove(s, sh, e)
	j.mergeDeadLetter(last, err)
}

// mergeDeadLetter stores a dead letter for e, whose Handlers are those that gave up. It merges the letter
// with an earlier one of the same entry.
func (j *journal) mergeDeadLetter(e *Entry, err string) {
	d := &DeadLetter{Entry: e.clone(), Err: err}
	if had, ok := j.dead.Get(e.Pos); ok {
		j.removeDeadLetter(had)
		d.Entry.Handlers = union(had.Entry.Handlers, e.Handlers)
		d.Err = had.Err + "; " + err
	}
	j.putDeadLetter(d)
}

// putDeadLetter enters a dead letter.
func (j *journal) putDeadLetter(d *DeadLetter) {
	j.dead.Set(d.Entry.Pos, d)
	j.digest.add(d.digest())
	j.counts.dead(d, 1)
	j.fired.add(d.Entry)
}

// removeDeadLetter takes a dead letter out.
func (j *journal) removeDeadLetter(d *DeadLetter) {
	j.dead.Delete(d.Entry.Pos)
	j.digest.sub(d.digest())
	j.counts.dead(d, -1)
	j.fired.remove(d.Entry)
}

// union returns the names of both lists, sorted.
func union(a, b []string) []string {
	out := slices.Concat(a, b)
	slices.Sort(out)
	return slices.Compact(out)
}

// laneHeads returns the positions of the first pending entry of each lane.
func (sh *Shard) laneHeads() map[uint64]bool {
	lanes := make(map[discord.Snowflake]bool)
	heads := make(map[uint64]bool)
	sh.pending.Scan(func(pos uint64, e *Entry) bool {
		if !lanes[e.Lane] {
			lanes[e.Lane] = true
			heads[pos] = true
		}
		return true
	})
	return heads
}

// reassign gives the shard's pending entries to other runners. pick says whether an entry moves, and to which runner. A
// move counts as an attempt, unless it is to no runner. The move counts as a death only for the entries in blamed: the
// other entries were waiting, and can't have killed their runner.
func (b *Bot) reassign(s *State, sh *Shard, blamed map[uint64]bool, pick func(*Entry) (to NodeRef, ok bool)) {
	var picked []*Entry
	sh.pending.Scan(func(_ uint64, e *Entry) bool {
		if to, ok := pick(e); ok && to != e.Runner {
			picked = append(picked, e)
		}
		return true
	})
	for _, e := range picked {
		next := *e
		next.Runner, _ = pick(e)
		if !next.Runner.None() {
			next.Attempts++
			if blamed[e.Pos] {
				next.Deaths++
			}
			next.Why = sh.Why
		}
		b.journal.replace(s, sh, e, &next)
	}
}

// adopt gives the shard's new owner the entries for whose runner taken returns true. An entry that was running alone,
// because it was suspected of crashing its runners, has now lost yet another runner, and is given up. The new owner
// records that as a failure, so that the user is told. If that runner is lost too, the entry is a dead letter at once.
func (b *Bot) adopt(s *State, sh *Shard, to NodeRef, taken func(runner NodeRef) bool) {
	// Only the first entry of each lane is blamed for the runner's death. Find those entries before any of them becomes
	// a dead letter. Otherwise the entry that waited behind such a letter would be first, and be blamed.
	heads := sh.laneHeads()
	var killers []*Entry
	sh.pending.Scan(func(_ uint64, e *Entry) bool {
		if e.Alone && taken(e.Runner) && e.Runner != to {
			killers = append(killers, e)
		}
		return true
	})
	for _, e := range killers {
		if e.GivenUp || !s.hasRules(rulesGivenUp) {
			b.journal.moveToDeadLetters(s, sh, e, e, reasonRunnerDied)
		}
	}
	b.reassign(s, sh, heads, func(e *Entry) (NodeRef, bool) { return to, taken(e.Runner) })
	for _, e := range killers {
		if moved, isLeft := sh.pending.Get(e.Pos); isLeft {
			next := *moved
			next.GivenUp = true
			b.journal.replace(s, sh, moved, &next)
		}
	}
}
