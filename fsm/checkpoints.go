package fsm

import (
	"cmp"
	"math"
	"slices"

	"github.com/botnode/botnode/cache"
)

// The default bounds on the events that may wait for a consumer (a worker, or a client that catches up): their size,
// and their age. The effects of commands depend on these values, so all nodes must have the same.
const (
	DefaultCatchUpBytes = 128 << 20
	DefaultCatchUpMS    = 24 * 60 * 60 * 1000
)

// LeastCatchUpMS is how long events may wait for a consumer whatever they weigh, unless the operator has set a bound on
// their size. A large bot fills DefaultCatchUpBytes sooner than its worker starts.
const LeastCatchUpMS = 5 * 60 * 1000

// checkpointShare is the number of stretches into which checkpoints divide the events that may wait. When a bound is
// exceeded, the oldest stretch is dropped, which leaves a gap.
const checkpointShare = 8

// GapConsumer is the kind of a gap whose events have waited too long for a consumer. The gap's From and To are journal
// positions.
const GapConsumer = "worker"

// consumerGap returns the record of such a gap. The record names shard 0 of 1, which stands for all guilds.
func consumerGap(from, to uint64, at int64) GapRecord {
	return GapRecord{Shard: ShardKey{Layout: 1}, Kind: GapConsumer, From: int64(from), To: int64(to), At: at}
}

// checkpoint is the bot's cache as it was after the event at pos, without its messages. A consumer that lags behind
// gets the guilds as they were at its own position, and they are rebuilt from a checkpoint and the journal.
type checkpoint struct {
	pos    uint64
	at     int64 // when the first event after pos was read, in Unix milliseconds
	bytes  int64 // the weight of the events after pos, up to the next checkpoint
	frozen *cache.Cache
}

// checkpoint returns a new checkpoint at the journal's end.
func (b *Bot) checkpoint(at int64) checkpoint {
	return checkpoint{pos: b.LastPos, at: at, frozen: b.cache.FreezeWithoutMessages()}
}

// CatchUpBounds returns how many bytes of events may wait for a consumer, and for how many milliseconds.
func (c *Config) CatchUpBounds() (bytes, ms int64) {
	return cmp.Or(c.CatchUpBytes, DefaultCatchUpBytes), cmp.Or(c.CatchUpMS, DefaultCatchUpMS)
}

// CatchUpBoundGrows reports whether the events of the last LeastCatchUpMS may wait even beyond the bound on their size.
func (b *Bot) CatchUpBoundGrows(s *State) bool {
	return b.Config.CatchUpBytes == 0 && s.hasRules(rulesLargeBacklog)
}

// append gives an entry the next position, and adds it to the journal. The entry's event has already been applied to
// the cache.
func (b *Bot) append(s *State, sh *Shard, e *Entry) {
	b.LastPos++
	e.Pos = b.LastPos
	keep := uint64(math.MaxUint64)
	if cs := &b.consumers; len(cs.checkpoints) > 0 {
		b.countForConsumers(s, e)
		if len(cs.checkpoints) > 0 {
			keep = cs.checkpoints[0].pos
		}
	}
	b.journal.add(s, sh, e, b.Config.RetainBytes, keep)
}

// countForConsumers counts a new entry among the events that wait for consumers. It takes a checkpoint if one is due,
// and only then drops the oldest events if too many wait.
func (b *Bot) countForConsumers(s *State, e *Entry) {
	cs := &b.consumers
	bytes, ms := b.Config.CatchUpBounds()
	last := &cs.checkpoints[len(cs.checkpoints)-1]
	if last.bytes == 0 {
		last.at = e.At
	}
	boundGrows := b.CatchUpBoundGrows(s)
	isSentAgain := e.Join == JoinOld || e.Type == EventRepair
	if boundGrows && isSentAgain {
		last.bytes += b.weightOfArrivingGuild(e)
	} else {
		last.bytes += e.Weight()
	}
	stretchBytes := bytes / checkpointShare
	if boundGrows {
		// Each checkpoint keeps the pages of the cache that have changed since, so their number must stay small.
		stretchBytes = max(bytes, cs.waiting(0)) / checkpointShare
	}
	if last.bytes < stretchBytes && e.At-last.at < ms/checkpointShare {
		return
	}
	cs.checkpoints = append(cs.checkpoints, b.checkpoint(e.At))
	cs.trimCheckpoints()
	// The oldest stretch is dropped only when the later stretches alone fill a bound. So no event within the bounds is
	// lost.
	for len(cs.checkpoints) > 1 {
		spanMS := e.At - cs.checkpoints[1].at
		// The span is negative if the clock of an earlier owner was ahead. That must not suspend the bound.
		isRecent := boundGrows && max(spanMS, -spanMS) < LeastCatchUpMS
		isTooLarge := cs.waiting(1) >= bytes && !isRecent
		if !isTooLarge && spanMS < ms {
			break
		}
		b.skipTo(cs.checkpoints[1].pos, e.At)
	}
}

// weightOfArrivingGuild returns what a guild that Discord sends again counts against the default bound. All guilds of a
// new session may weigh many times that bound, so together they count as half of it. If they counted as nothing,
// sessions that keep ending would fill the memory while a worker is stopped.
func (b *Bot) weightOfArrivingGuild(e *Entry) int64 {
	const mostDiscount = 64 // for a very large guild that has one outage after the other
	shards := int64(e.Shard.Layout)
	guilds := shards * int64(b.cache.GuildsSeenBy(int(e.Shard.Index), int(shards)))
	share := DefaultCatchUpBytes / 2 / max(guilds, 1)
	return min(e.Weight(), max(share, e.Weight()/mostDiscount))
}

// waiting returns the weight of the events after the i-th checkpoint.
func (cs *consumers) waiting(i int) (bytes int64) {
	for _, cp := range cs.checkpoints[i:] {
		bytes += cp.bytes
	}
	return bytes
}

// QueuedBytes returns the weight of the events that wait to be given to the worker, or to its slowest part. It may
// include events that the worker has had, back to the last checkpoint.
func (cs *consumers) QueuedBytes() int64 {
	read := uint64(math.MaxUint64)
	for _, c := range cs.ofWorker {
		if c.Begun {
			read = min(read, c.Read)
		}
	}
	for i, cp := range slices.Backward(cs.checkpoints) {
		if cp.pos <= read {
			return cs.waiting(i)
		}
	}
	return 0
}

// skipTo gives up the events up to a position, for all consumers. If a client's consumer loses events and has no copy,
// the consumer is removed, because its key may use another number of shards by now.
func (b *Bot) skipTo(pos uint64, at int64) {
	if b.HasParts() {
		b.skipPartsTo(pos, at)
	}
	for _, c := range sortedValues(b.consumers.byName) {
		for i := range c.Copies {
			c.Copies[i].Pinned = c.Copies[i].Pinned && c.Copies[i].From >= pos
		}
		from := c.Watermark()
		if !c.Begun || from >= pos {
			continue
		}
		if c.dropsEvents() {
			b.dropUpTo(pos)
			continue
		}
		open := len(c.Open)
		read := c.Read
		c.merge(Progress{Read: pos})
		c.countLost(uint64(open-len(c.Open)) + c.Read - read)
		b.recordGap(consumerGap(from, pos, at))
		if c.Name != WorkerConsumer && len(c.Copies) == 0 {
			delete(b.consumers.byName, c.Name)
		}
	}
	b.trimConsumers()
}

// countLost counts events that were dropped unfinished.
func (c *Consumer) countLost(events uint64) {
	c.Lost += events
	if c.Stop.InForce {
		c.Stop.Lost += events
	}
}

// trimCheckpoints drops the checkpoints that no consumer needs.
func (cs *consumers) trimCheckpoints() {
	needed := uint64(math.MaxUint64)
	begun := false
	for _, c := range cs.byName {
		if !c.Begun {
			continue
		}
		needed = min(needed, c.Watermark())
		begun = true
		for _, cp := range c.Copies {
			if cp.Pinned {
				needed = min(needed, cp.From)
			}
		}
	}
	if !begun {
		cs.checkpoints = nil
	}
	for len(cs.checkpoints) > 1 && cs.checkpoints[1].pos <= needed {
		cs.checkpoints = slices.Delete(cs.checkpoints, 0, 1)
	}
}

// Past holds what is needed to rebuild the cache as it was at an earlier position. It may be used without the state's
// lock.
type Past struct {
	frozen  *cache.Cache
	entries []*Entry
	effects cache.Effects
	// policies are the present ones: a cache may have been turned on since the checkpoint.
	policies cache.Policies
}

// Past returns what is needed to rebuild the cache at a position. ok is false if the position is before the oldest
// checkpoint, or beyond the journal's end.
func (s *State) Past(b *Bot, pos uint64) (p Past, ok bool) {
	if pos == b.LastPos {
		return Past{frozen: b.cache.Freeze(), policies: b.cache.Policies()}, true
	}
	for _, cp := range slices.Backward(b.consumers.checkpoints) {
		if cp.pos > pos || pos > b.LastPos {
			continue
		}
		p = Past{frozen: cp.frozen, policies: b.cache.Policies()}
		for e := range b.RetainedFrom(cp.pos + 1) {
			if e.Pos > pos {
				break
			}
			p.entries = append(p.entries, e)
		}
		if sh := b.firstShard(); sh != nil {
			p.effects = s.cacheEffects(sh)
		}
		return p, true
	}
	return Past{}, false
}

// With returns the past with some later events applied to it too.
func (p Past) With(later []*Entry) Past {
	p.entries = slices.Concat(p.entries, later)
	return p
}

// Cache rebuilds the cache, and returns it frozen. The result lacks the members that the cluster has fetched for itself
// since the checkpoint.
func (p Past) Cache() *cache.Cache {
	c := p.frozen.ThawUnder(p.policies)
	c.Follow(p.effects)
	for _, e := range p.entries {
		c.Apply(int(e.Shard.Index), int(e.Shard.Layout), e.Type, e.Raw)
	}
	return c.Freeze()
}

// renewConsumers gives up the events that wait for the consumers when a new generation begins, because that generation
// has other positions.
func (b *Bot) renewConsumers() {
	if checkpoints := b.consumers.checkpoints; b.HasParts() && len(checkpoints) > 0 {
		b.skipPartsTo(b.LastPos, checkpoints[len(checkpoints)-1].at)
	}
	for _, c := range sortedValues(b.consumers.byName) {
		if from := c.Watermark(); c.Begun && from < b.LastPos && !c.dropsEvents() {
			c.Lost += uint64(len(c.Open))
			for range b.RetainedFrom(c.Read + 1) { // LastPos may be far ahead of the events, after a Transplant
				c.Lost++
			}
			at := b.consumers.checkpoints[len(b.consumers.checkpoints)-1].at
			b.recordGap(consumerGap(from, b.LastPos, at))
		}
		c.Copies = nil
	}
	b.losses = nil
	b.moveConsumersToEnd()
}

// moveConsumersToEnd counts all events in the journal as finished, so that the consumers go on with the next event.
func (b *Bot) moveConsumersToEnd() {
	cs := &b.consumers
	if len(cs.checkpoints) == 0 {
		return
	}
	for _, c := range cs.byName {
		c.Progress = Progress{Read: b.LastPos}
	}
	cs.checkpoints = []checkpoint{b.checkpoint(cs.checkpoints[len(cs.checkpoints)-1].at)}
	b.trimConsumers()
}
