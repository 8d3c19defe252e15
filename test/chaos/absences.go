//go:build unix

package chaos

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/botnode/botnode/discord"
)

// This file checks the rule of docs/design/late-events.md for the events that aren't interactions: no listener runs for
// an event of an absence, and any other event runs at once. It asks no node. The processes' own timelines say when the
// worker was there, and Discord's record says when an event was sent.

const (
	// longPause is the length from which a pause is an absence. A node and its supervisor measure it up to pauseError
	// apart.
	longPause  = 5 * second
	pauseError = second / 2
	// usualWay bounds an event's way from Discord to a listener while no fault delays it.
	usualWay = second / 4
	// clockError is by how much a node may misjudge the age of an id, since Discord's Date headers have whole seconds.
	clockError = second
	// lastMoment is how long before its end a process may cease to get events.
	lastMoment = second / 2
)

// arrival is an event that asks the worker for a job.
type arrival struct {
	job   string
	shard int
	guild discord.Snowflake
	sent  span // Discord has sent it at some time in this span
	// tellsAge means that it has an id with the time at which it was sent.
	tellsAge bool
	// isAlwaysOwed means that the rule has it run even after an absence.
	isAlwaysOwed bool
}

func (m said) arrival(job string) arrival {
	guild, _ := strconv.ParseUint(m.guild, 10, 64) // the books have written it
	return arrival{job: job, shard: m.shard, guild: discord.Snowflake(guild), sent: span{m.at, m.at}, tellsAge: true}
}

// presence is a time in which one process was logged in, and not in a long pause.
type presence struct {
	span
	start *workerStart
}

// presences returns the times in which the processes of a guild were there, and takes each pause of more than a length
// for an absence. With longPause plus pauseError they are the times in which a process may have been there.
func (w *workerBooks) presences(guild discord.Snowflake, longestPause time.Duration) (all []presence) {
	w.mu.Lock()
	starts := slices.Clone(w.starts)
	w.mu.Unlock()
	for _, s := range starts {
		timeline := s.Timeline()
		if timeline.IdentifiedAt.IsZero() || !s.Shards.HasGuild(guild) {
			continue
		}
		life := span{timeline.IdentifiedAt, w.endOf(s)}
		var away []span
		for _, pause := range timeline.Pauses {
			if end := cmp.Or(pause.To, life.to); end.Sub(pause.From) > longestPause {
				away = append(away, span{pause.From, end})
			}
		}
		for _, there := range uncovered(life, away) {
			all = append(all, presence{there, s})
		}
	}
	return all
}

// endOf returns when a process ended. For a living one that is a time to come.
func (w *workerBooks) endOf(s *workerStart) time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	return cmp.Or(s.endedAt, time.Now().Add(time.Hour))
}

// committedBy returns a time by which the cluster had committed an event. A shard's events are committed in order, so
// a Go handler's answer to a later message proves it.
func (w *workerBooks) committedBy(a arrival) time.Time {
	by := time.Now()
	posted := w.r.cluster.Sim.Ledger().Posted()
	b := w.r.books
	b.mu.Lock()
	for _, p := range posted {
		n, isCount := counted(p)
		if isCount && n <= len(b.said) && b.said[n-1].shard == a.shard && !b.said[n-1].at.Before(a.sent.to) {
			by = p.At
			break
		}
	}
	b.mu.Unlock()
	if usual := a.sent.to.Add(usualWay); usual.Before(by) && !w.r.mayDelayEvents(span{a.sent.from, usual}) {
		return usual
	}
	return by
}

// seemsSent returns the span in which a node may rightly take an event to have been sent. Without an id, an event that
// a fault has delayed looks as new as its commit.
func (w *workerBooks) seemsSent(a arrival) span {
	s := span{a.sent.from, w.committedBy(a)}
	if a.tellsAge {
		return s.within(span{s.from, a.sent.to.Add(clockError + usualWay)})
	}
	if w.r.restoredMeanwhile(s.from, []time.Time{s.to}) { // Discord may have sent it again
		s.to = time.Now()
	}
	return s
}

// problemsOfRuns checks that an event has run only in a process that was there when it came, and then at once. With
// reruns, a process may also run what another one was there for.
func (w *workerBooks) problemsOfRuns(a arrival) (problems []string) {
	run, hasBegun := w.firstRun(a.job)
	if !hasBegun || w.r.o.replaysAll {
		return nil
	}
	sent := w.seemsSent(a)
	wasThere := func(p presence) bool {
		if !w.r.o.reruns {
			return p.meets(sent) && p.start == run.start
		}
		// Until the cluster gives a lost node's process up, nobody knows which events that has begun.
		if w.r.mayLoseNode(span{p.to, p.to.Add(time.Nanosecond)}) {
			p.to = p.to.Add(longPause)
		}
		return p.meets(sent)
	}
	isOfAbsence := !slices.ContainsFunc(w.presences(a.guild, longPause+pauseError), wasThere)
	timeline := run.start.Timeline()
	at := w.r.since(run.began)
	waited := run.began.Sub(a.sent.to)
	switch {
	case isOfAbsence && a.isAlwaysOwed:
		w.r.did("late-entitlement")
	case isOfAbsence:
		problems = append(problems, fmt.Sprintf("it came during an absence, and has run at %.1fs", at))
	case a.sent.from.Before(timeline.LoggedInAt): // it is a rerun, or has waited for the process's other shards
	case waited > usualWay && !w.r.mayDelayEvents(span{a.sent.from, run.began}):
		problems = append(problems, fmt.Sprintf("it came after the login, and has waited for %v", waited))
	case run.began.Before(timeline.LoadedAt):
		w.r.did("run-while-loading")
	}
	return problems
}

// problemsOfMissing judges an event that has never begun. Events begin in order, so its turn had come by the time turn,
// at which a later one began.
func (w *workerBooks) problemsOfMissing(a arrival, turn time.Time) []string {
	if w.r.o.replaysAll || a.isAlwaysOwed {
		if w.r.o.reruns {
			return []string{"it has never begun"}
		}
		if !w.r.o.replaysAll {
			turn = time.Now() // later events needn't wait for it
		}
		return w.problemsOfMissedTurn(span{a.sent.from, turn})
	}
	way := span{a.sent.from, w.committedBy(a).Add(lastMoment)}
	if w.mayHaveBeenStopped(way) {
		return nil
	}
	for _, p := range w.presences(a.guild, longPause-pauseError) {
		loggedInAt := p.start.Timeline().LoggedInAt
		if loggedInAt.IsZero() || !way.from.After(loggedInAt) {
			continue
		}
		if way.from.After(p.to) && way.to.Before(w.endOf(p.start)) {
			w.r.did("mute-in-pause")
		}
		// A process that a stop has met only finishes the events that it has, however soon the bot is resumed.
		if way.within(p.span) != way || w.mayHaveMetAStop(span{loggedInAt, way.to}) {
			continue
		}
		// A node that is cut off or slow gets an event later than the others, and may lose its process first.
		isLost := p.to.Before(turn) && w.r.mayLoseNode(span{way.from, p.to.Add(time.Nanosecond)})
		if !isLost {
			return []string{fmt.Sprintf("it has never begun, though the process of %.1fs was there until %.1fs",
				w.r.since(p.start.at), w.r.since(p.to))}
		}
		w.r.did("lose-with-node")
		return nil
	}
	w.r.did("mute")
	return nil
}

// firstRun is lastRun for the first one.
func (w *workerBooks) firstRun(job string) (run listenerRun, hasBegun bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	runs := w.runs[job]
	if len(runs) == 0 {
		return run, false
	}
	return *runs[0], true
}
