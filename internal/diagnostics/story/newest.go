package story

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/botnode/botnode/discord"
)

const (
	// DefaultLimit is used if a Query's Limit is 0.
	DefaultLimit = 20
	// MaxLimit is used if a Query's Limit is larger.
	MaxLimit = 2000
	// maxAnswer bounds the encoded records of a node's answer. As JSON they must fit a message between nodes.
	maxAnswer = 2 << 20
)

// Key is equal for all records of an event.
type Key struct {
	bot, session, kind string
	generation, pos    uint64
	shard              int
	seq                int64
	guild              discord.Snowflake
}

// Key returns the event's key.
func (e Event) Key() Key {
	if e.Pos != 0 {
		return Key{bot: e.Bot, generation: e.Generation, pos: e.Pos}
	}
	// The guild is part of the key, because the GUILD_DELETE events that are derived from one READY share its sequence
	// number.
	return Key{bot: e.Bot, shard: e.Shard, session: e.Session, seq: e.Seq, kind: e.Type, guild: e.Guild}
}

// Merge returns the records of the newest events, in the order of a Result.
func Merge(all []Record, limit int) []Record {
	n := newNewest(limit, math.MaxInt/2)
	for _, r := range all {
		n.add(r, 0)
	}
	return n.records()
}

// newest collects the records of the newest events during a search. It prunes older events as it goes, so it never
// holds many more than it will return.
type newest struct {
	limit, maxBytes int
	events          map[Key]*collected
	bytes           int
	floor           time.Time // older events would be dropped
	cut             []Gap     // what didn't fit maxBytes
}

// collected is an event with its records.
type collected struct {
	key     Key
	at      time.Time // in milliseconds, like the journal's
	records []Record
	bytes   int
}

func newNewest(limit, maxBytes int) *newest {
	if limit <= 0 {
		limit = DefaultLimit
	}
	return &newest{limit: min(limit, MaxLimit), maxBytes: maxBytes, events: make(map[Key]*collected)}
}

func (n *newest) add(r Record, size int) {
	key := r.Event.Key()
	e := n.events[key]
	if e == nil {
		e = &collected{key: key, at: r.Event.At.Truncate(time.Millisecond)}
		n.events[key] = e
	}
	if e.bytes+size > n.maxBytes {
		n.cut = addGap(n.cut, Gap{From: e.at, Until: r.Event.At, Cause: TooLarge})
		return
	}
	e.records = append(e.records, r)
	e.bytes += size
	n.bytes += size
	if len(n.events) > n.limit+n.limit/8 || n.bytes > 2*n.maxBytes {
		n.prune()
	}
}

// prune drops the events beyond the bounds, and returns the others, the newest first.
func (n *newest) prune() []*collected {
	sorted := slices.SortedFunc(maps.Values(n.events), func(a, b *collected) int {
		return cmp.Or(b.at.Compare(a.at), cmp.Compare(b.key.pos, a.key.pos), cmp.Compare(b.key.seq, a.key.seq))
	})
	n.bytes = 0
	for i, e := range sorted {
		if i < n.limit && n.bytes+e.bytes <= n.maxBytes {
			n.bytes += e.bytes
			continue
		}
		if i < n.limit {
			n.cut = addGap(n.cut, Gap{Until: e.at.Add(time.Millisecond), Cause: TooLarge})
		}
		for _, old := range sorted[i:] {
			delete(n.events, old.key)
		}
		n.floor = sorted[i-1].at
		return sorted[:i]
	}
	return sorted
}

func (n *newest) records() (all []Record) {
	for _, e := range n.prune() {
		slices.SortStableFunc(e.records, func(a, b Record) int {
			return cmp.Or(a.began().Compare(b.began()), cmp.Compare(a.progress(), b.progress()))
		})
		all = append(all, e.records...)
	}
	return all
}

// began returns when a record's first run began; zero if it has none.
func (r *Record) began() time.Time {
	if len(r.Runs) == 0 {
		return time.Time{}
	}
	return r.Runs[0].Began
}

// progress says how far a run had got when the record was made. It orders several records of the same run.
func (r *Record) progress() int {
	if len(r.Runs) > 0 && r.Runs[0].End == Running {
		return len(r.Runs[0].Requests)
	}
	return math.MaxInt
}
