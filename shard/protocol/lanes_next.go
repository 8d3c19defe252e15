package protocol

import (
	"container/heap"
	"slices"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

// Next returns the turns to begin now, and marks them running. record holds the commands that the log needs before
// other turns may begin: failures, and entries that are about to run alone.
//
// Once a suspect is recorded, nothing else begins here until its outcome is applied or it has run for Aside. So if
// the process dies, only the suspect is given up.
func (l *Lanes) Next(now Time) (start []*Turn, record []*fsm.Fail) {
	record = l.tell()
	l.pass(now)
	if l.alone != nil || l.awaited != nil {
		return nil, record
	}
	l.gather(now)
	for {
		if len(l.suspects) == 0 || l.others && !l.suspects[0].entry.Alone {
			start = append(start, l.begin(now)...)
			l.others = false
		}
		if len(l.suspects) == 0 || l.busy > 0 {
			return start, record
		}
		if alone, fail := l.question(now); len(alone)+len(fail) > 0 {
			return append(start, alone...), append(record, fail...)
		}
	}
}

// pass handles the passing of time: turns that have blocked others for Aside step aside, and delayed turns that are
// due are queued.
func (l *Lanes) pass(now Time) {
	for len(l.watched) > 0 && l.watched[0].at+l.Aside <= now {
		w := shift(&l.watched)
		if w.t.begun == w.at {
			l.trust(w.t)
		}
		if w.t.since == w.at {
			l.overdue(w.t)
		}
	}
	for len(l.delayed) > 0 && l.delayed[0].at <= now {
		if d := heap.Pop(&l.delayed).(delay); !d.t.gone {
			l.stir(d.t)
		}
	}
}

// watch records that a turn blocks others from now on.
func (l *Lanes) watch(t *want, now Time) { l.watched = append(l.watched, delay{t: t, at: now}) }

// trust stops counting a turn among those that may yet crash the process.
func (l *Lanes) trust(t *want) {
	if t.begun == 0 {
		return
	}
	t.begun = 0
	l.busy--
	if l.alone == t {
		l.alone = nil
	}
}

// gather lists the turns that may begin if their handlers have a place.
func (l *Lanes) gather(now Time) {
	lanes := l.queue
	l.queue = nil
	for _, ln := range lanes {
		ln.ready = false
		l.look(ln, now)
	}
	loose := l.loose
	l.loose = nil
	for _, t := range loose {
		if l.may(t, now) {
			l.offer(t)
		}
	}
}

// offer lists a turn among those that may begin.
func (l *Lanes) offer(t *want) {
	t.queued = true
	if t.job.entry.Alone {
		l.suspect(t.job, true) // nothing else begins while the log marks the entry as running alone
		return
	}
	l.ready = append(l.ready, t)
}

// begin starts the turns that are ready. It loops, since a turn that must yield to an earlier one queues its lane
// again.
func (l *Lanes) begin(now Time) (start []*Turn) {
	for {
		l.gather(now)
		start = append(start, l.listed(now)...)
		if len(l.queue) == 0 {
			return start
		}
	}
}

// listed starts the listed turns for which there are places. Turns that already wait for a place go first.
func (l *Lanes) listed(now Time) (start []*Turn) {
	ready := l.ready
	l.ready = nil
	for _, t := range ready {
		if !l.valid(t) {
			continue
		}
		if p := l.placeFor(t); p != nil {
			start = append(start, l.run(t, p, now))
		} else {
			l.await(t)
		}
	}
	return append(start, l.fill(now)...)
}

// valid reports whether a turn that is listed may still begin, and unlists it if not.
func (l *Lanes) valid(t *want) bool {
	switch {
	case !t.queued: // question has already started it
		return false
	case t.gone || t.phase != waiting || t.job.entry.Runner != l.Self:
		t.queued = false
		return false
	case !t.first():
		t.queued = false
		l.wake(t.lane)
		return false
	case l.suspicious(t.job):
		l.suspect(t.job, false)
		return false
	}
	return true
}

// fill begins turns that have waited for a place.
func (l *Lanes) fill(now Time) (start []*Turn) {
	crowded := l.crowded
	l.crowded = nil
	for _, p := range crowded {
		for len(p.queue) > 0 {
			t := p.queue[0]
			if l.valid(t) {
				if !l.room(p, t) {
					break
				}
				start = append(start, l.run(t, p, now))
			}
			shift(&p.queue)
		}
		if p.full = len(p.queue) > 0; p.full {
			l.crowded = append(l.crowded, p)
		}
	}
	return start
}

func (l *Lanes) crowd(p *places, t *want) {
	p.queue = append(p.queue, t)
	if !p.full {
		p.full = true
		l.crowded = append(l.crowded, p)
	}
}

func (l *Lanes) placesOf(t *want) *places {
	k := placesKey{t.job.entry.Bot, t.handler, t.job.entry.Type == discord.EventInteractionCreate}
	p := l.places[k]
	if p == nil {
		p = &places{limit: l.Places}
		if k.interactions {
			p.limit *= 4 // one handler serves all commands, and no lane throttles interactions
		} else if l.Urgent != nil {
			p.reserve = &places{limit: l.Places / reserveShare}
			p.limit -= p.reserve.limit
		}
		l.places[k] = p
	}
	return p
}

// room reports whether there is a place for a turn. Worthless turns end at once, and may use up to twice the limit.
func (l *Lanes) room(p *places, t *want) bool {
	return p.used < p.limit || p.used < 2*p.limit && l.Worthless != nil && l.Worthless(t.job.entry, t.handler)
}

// run marks a turn as running, in one of p's places.
func (l *Lanes) run(t *want, p *places, now Time) *Turn {
	e := t.job.entry
	t.run = &Turn{
		Entry: e, Handler: t.handler, Attempt: t.count + 1, Excused: t.excused, Hurried: t.hurried,
		Repeat: t.began || e.Attempts > 0, of: t, at: p,
	}
	t.phase, t.queued, t.began, t.left = running, false, true, false
	l.running++
	l.busy++
	p.used++
	t.begun = now
	if t.since != now {
		l.watch(t, now)
	}
	if t.lane != nil && t.since == 0 {
		t.since = now
	}
	return t.run
}

// suspect adds an entry to the queue of suspects, at the front if first is set.
func (l *Lanes) suspect(j *job, first bool) {
	if j.suspect {
		return
	}
	j.suspect = true
	if first {
		l.suspects = slices.Insert(l.suspects, 0, j)
	} else {
		l.suspects = append(l.suspects, j)
	}
}

// question starts a handler of the first suspect, or first returns the Fail that marks it as running alone.
func (l *Lanes) question(now Time) (start []*Turn, record []*fsm.Fail) {
	for len(l.suspects) > 0 {
		j := l.suspects[0]
		var due []*want
		for _, t := range j.turns {
			if t.queued && !t.first() {
				l.wake(t.lane)
			}
			if t.queued = t.queued && l.due(t, now) && t.first(); t.queued {
				due = append(due, t)
			}
		}
		if len(due) > 0 && l.suspicious(j) {
			if !j.entry.Alone {
				l.awaited = j
				return nil, []*fsm.Fail{l.fail(j.entry, true, nil)}
			}
			l.alone, l.others = due[0], true
			due = due[:1]
		}
		for _, t := range due {
			start = append(start, l.run(t, l.placesOf(t), now))
		}
		if !slices.ContainsFunc(j.turns, func(t *want) bool { return t.queued }) {
			shift(&l.suspects).suspect = false
		}
		if len(start) > 0 {
			return start, nil
		}
	}
	return nil, nil
}

// Deadline returns the earliest time at which Next may have new work.
func (l *Lanes) Deadline() (at Time, ok bool) {
	for len(l.watched) > 0 && !l.watched[0].holds() {
		shift(&l.watched)
	}
	if len(l.watched) > 0 {
		at, ok = l.watched[0].at+l.Aside, true
	}
	if len(l.delayed) > 0 && (!ok || l.delayed[0].at < at) {
		at, ok = l.delayed[0].at, true
	}
	return at, ok
}

// holds reports whether a watch is still current: its turn has blocked others since d.at.
func (d delay) holds() bool { return d.t.begun == d.at || d.t.since == d.at }
