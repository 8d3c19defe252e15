// Package silence (not public API) finds shards that get no events of a kind though others still get them.
//
// Discord may stop sending a session one kind of events, such as interactions, while it still sends all others. The
// connection is healthy and nothing fails: only a comparison with other shards shows that something is missing.
// docs/design/silence.md gives the reasons for the numbers.
//
// Callers pass in the time, in minutes. The package does no I/O.
package silence

import (
	"cmp"
	"math/bits"
	"slices"
)

const (
	// MaxSilence is for how many minutes a shard may lack a kind of events.
	MaxSilence = 10
	// historyMinutes is how many minutes before the silence are examined, and steadyMinutes is how many of them must
	// have had an event.
	historyMinutes, steadyMinutes = 60, 54
	// minGuilds is roughly how many guilds the events must have come from. A single guild may go quiet at any time.
	minGuilds = 16
	// activeMinutes is how many of the last MaxSilence minutes need an event for a shard to count as still getting a
	// kind.
	activeMinutes = 8
)

// Shard names a shard of a bot. Only shards of the same layout are compared.
type Shard struct {
	Bot    string
	Layout uint32
	Index  uint32
}

// Detector knows in which minutes each shard had which kinds of events. One goroutine at a time
// uses it.
type Detector struct{ shards map[Shard]*Kinds }

// New returns a detector that has recorded nothing.
func New() *Detector { return &Detector{shards: make(map[Shard]*Kinds)} }

// Kinds are the kinds of events that one shard has had.
type Kinds struct {
	kinds map[string]*record
	name  string // the kind that newest is the record of
	// newest caches the kind of the last event, since most events come in runs of one kind.
	newest *record
}

// record is what is known of one kind on one shard.
type record struct {
	last    int64     // the minute of the newest event
	minutes uint64    // bit i is set if there was an event i minutes before last
	guilds  [2]uint64 // bitmaps of guild hashes: for the newest event's hour, and the hour before
	session uint64    // the session that delivered the newest event
	found   uint64    // the session that lacks the kind, plus 1; 0 for none
	usual   int64     // twice the longest silence, in minutes, that has ended without a new session
}

// Of returns the kinds of a shard.
func (w *Detector) Of(s Shard) *Kinds {
	k := w.shards[s]
	if k == nil {
		k = &Kinds{kinds: make(map[string]*record)}
		w.shards[s] = k
	}
	return k
}

// Record records an event. Events without a guild are ignored, since only one shard gets them.
func (k *Kinds) Record(minute int64, session uint64, kind string, guild uint64) {
	if guild == 0 {
		return
	}
	if k.newest == nil || k.name != kind {
		r := k.kinds[kind]
		if r == nil {
			r = &record{last: minute}
			k.kinds[kind] = r
		}
		k.newest = r
		k.name = kind
	}
	k.newest.add(minute, session, guild)
}

func (r *record) add(minute int64, session, guild uint64) {
	minute = max(minute, r.last) // the clock may be set back
	if hours := minute/60 - r.last/60; hours > 0 {
		r.guilds[1] = r.guilds[0]
		r.guilds[0] = 0
		if hours > 1 {
			r.guilds[1] = 0
		}
	}
	if r.found == session+1 {
		r.usual = max(r.usual, 2*(minute-r.last))
	}
	r.minutes = r.minutes<<uint(minute-r.last) | 1
	r.last = minute
	r.session = session
	r.found = 0
	r.guilds[0] |= 1 << (guild * 0x9e3779b97f4a7c15 >> 58)
}

// steady reports whether events of the kind came regularly, and from many guilds, up to the newest.
func (r *record) steady() bool {
	return bits.OnesCount64(r.minutes&(1<<historyMinutes-1)) >= steadyMinutes &&
		bits.OnesCount64(r.guilds[0]|r.guilds[1]) >= minGuilds
}

// active reports whether events of the kind still come.
func (r *record) active(now int64) bool {
	lately := r.minutes << uint(max(now-r.last, 0)) >> 1 // the present minute isn't over
	return bits.OnesCount64(lately&(1<<MaxSilence-1)) >= activeMinutes
}

// MissingKind is a kind of events that a shard doesn't get.
type MissingKind struct {
	Kind string
	// NewSession means that the shard has begun another session since its last event of the kind.
	NewSession bool
}

// Missing returns the kinds that a shard has stopped getting while most other shards that used to get them still do.
// since is the minute in which the shard connected. A finding stays until an event arrives or another session begins,
// since at night the other shards may get none either.
func (w *Detector) Missing(now int64, s Shard, since int64, session uint64) (out []MissingKind) {
	for kind, r := range w.Of(s).kinds {
		if r.found != session+1 && now-max(r.last, since) > max(MaxSilence, r.usual) && r.steady() &&
			w.othersGet(now, s, kind) {
			r.found = session + 1
		}
		if r.found == session+1 {
			out = append(out, MissingKind{Kind: kind, NewSession: r.session != session})
		}
	}
	slices.SortFunc(out, func(a, b MissingKind) int { return cmp.Compare(a.Kind, b.Kind) })
	return out
}

// othersGet reports whether most of the other shards that used to get a kind still get it.
func (w *Detector) othersGet(now int64, but Shard, kind string) bool {
	var stillGet, usedToGet int
	for s, k := range w.shards {
		r := k.kinds[kind]
		if s == but || s.Bot != but.Bot || s.Layout != but.Layout || r == nil || !r.steady() {
			continue
		}
		usedToGet++
		if r.active(now) {
			stillGet++
		}
	}
	return 2*stillGet > usedToGet
}

// Keep forgets a bot's shards except those of the given layout.
func (w *Detector) Keep(bot string, layout uint32) {
	for s := range w.shards {
		if s.Bot == bot && s.Layout != layout {
			delete(w.shards, s)
		}
	}
}
