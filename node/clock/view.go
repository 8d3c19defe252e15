package clock

import (
	"maps"
	"slices"
	"time"
)

const (
	// tolerance is how far two clocks may be apart and still agree.
	tolerance = 2 * time.Second
	// settle is how long a clock must keep a new time before anything falls due by it. One wrong answer of a time
	// server reaches all nodes alike, so a majority is no protection against it.
	settle = 15 * time.Second
	// sureAfter is how long a clock must run evenly before schedules are set back by it. A machine that has just booted
	// may be behind until its time service has answered.
	sureAfter = 5 * time.Minute
)

func near(a, b time.Time) bool { return a.Sub(b).Abs() <= tolerance }

// track follows one wall clock by its origin: the time that the clock showed, or would have shown, at the monotonic
// time 0. The origin stays constant while the clock runs evenly, and changes when the clock jumps.
type track struct {
	origin time.Time
	// before is the origin before the clock jumped; after several jumps in a row, the earliest such origin. It counts
	// until the monotonic time settled.
	before  time.Time
	settled time.Duration
	// steadySince is the time of the last jump, or of the first reading.
	steadySince time.Duration
}

// observe takes a reading, and reports whether the clock has jumped.
func (t *track) observe(at time.Duration, wall time.Time) (jumped bool) {
	origin := wall.Round(0).Add(-at)
	jumped = !t.origin.IsZero() && !near(origin, t.origin)
	if jumped {
		t.before = t.earliest(at)
		t.settled = at + settle
	}
	if jumped || t.origin.IsZero() {
		t.steadySince = at
	}
	t.origin = origin
	return jumped
}

// earliest is the origin, or the one before a recent jump if that is earlier.
func (t *track) earliest(at time.Duration) time.Time {
	if at < t.settled && t.before.Before(t.origin) {
		return t.before
	}
	return t.origin
}

// shows reports whether the clock agrees with an origin, or did before a recent jump.
func (t *track) shows(at time.Duration, origin time.Time) bool {
	if near(t.origin, origin) {
		return true
	}
	return at < t.settled && near(t.before, origin)
}

// view is what a node knows of all clocks at one moment. It reads no clock itself.
type view struct {
	at     time.Duration // monotonic
	wall   time.Time     // this machine's time then
	own    track
	others map[string]*track
	voters int // this node included; 0 until they are known
}

// advance moves the view to another moment, and reports whether this machine's clock has jumped.
func (v *view) advance(at time.Duration, wall time.Time) (jumped bool) {
	v.at = at
	v.wall = wall
	return v.own.observe(at, wall)
}

// observe takes a reading of another voter's clock that has just arrived.
func (v *view) observe(id string, wall time.Time) {
	if v.others[id] == nil {
		v.others[id] = new(track)
	}
	v.others[id].observe(v.at, wall)
}

func (v *view) majority() int { return v.voters/2 + 1 }

// agree reports whether a majority of the clocks passes a test.
func (v *view) agree(test func(*track) bool) bool {
	n := 0
	if test(&v.own) {
		n++
	}
	for _, t := range v.others {
		if test(t) {
			n++
		}
	}
	return n >= v.majority()
}

// now returns this machine's time, unless a majority agrees on another time. agreed is false if no time has a majority.
func (v *view) now() (_ time.Time, agreed bool) {
	backed := func(origin time.Time) bool { return v.agree(func(t *track) bool { return t.shows(v.at, origin) }) }
	if backed(v.own.origin) {
		return v.wall, true
	}
	for _, id := range slices.Sorted(maps.Keys(v.others)) {
		if origin := v.others[id].origin; backed(origin) {
			return origin.Add(v.at), true
		}
	}
	return v.wall, false
}

// reached implements Clock.Reached.
func (v *view) reached() (_ time.Time, sure bool) {
	origins := []time.Time{v.own.earliest(v.at)}
	for _, t := range v.others {
		origins = append(origins, t.earliest(v.at))
	}
	if v.voters == 0 || len(origins) < v.majority() {
		return time.Time{}, false
	}
	slices.SortFunc(origins, time.Time.Compare)
	reached := origins[len(origins)-v.majority()].Add(v.at)
	now, _ := v.now()
	if now.Sub(reached) > tolerance {
		return reached, false
	}
	return now, v.agree(func(t *track) bool { return v.at-t.steadySince >= sureAfter && near(t.origin.Add(v.at), now) })
}

// Fault says how a node's clock differs from the others'.
type Fault struct {
	// Ahead is how far the node's clock is ahead, or behind if negative.
	Ahead time.Duration
	// Of is "" if a majority agrees on a time. The node's clock was then compared with that time, and the node goes by
	// that time. Otherwise Of is the node whose clock it was compared with.
	Of string
}

// fault returns the zero Fault if this machine's clock agrees with a majority, or with all that were read.
func (v *view) fault() Fault {
	if now, agreed := v.now(); agreed {
		return Fault{Ahead: v.wall.Round(0).Sub(now)}
	}
	for _, id := range slices.Sorted(maps.Keys(v.others)) {
		if origin := v.others[id].origin; !near(origin, v.own.origin) {
			return Fault{Ahead: v.own.origin.Sub(origin), Of: id}
		}
	}
	return Fault{}
}
