package protocol

import (
	"cmp"
	"slices"
	"time"

	"github.com/botnode/botnode/fsm"
)

// A crash counts against every event that was running, since the node can't tell which one has caused it. To find that
// one, the node lets only a few of the events that run again begin at once. An event that was running in several
// crashes is a suspect, and runs alone for its first second.
//
// The add-on, botnode's code inside the program, reports when an event is finished. For a program without an add-on the
// node uses numbered WebSocket pings: the answer to a ping shows that the program has read all events before it.

const (
	// maxOpen bounds the open events that a copy reports, and so the size of its reports.
	maxOpen = 2000
	// youngFor is how long after its beginning a running event counts as young. Other events wait only for young
	// events, because an older event may be waiting for a rate limit, or for a later event.
	youngFor = time.Second
	// maxYoung bounds how many events of a backlog may be young at once, so that a crash is blamed on few events.
	maxYoung = 64
)

// eventState is what a copy does with an open event.
type eventState uint8

const (
	// eventHeld means that the program has the event, but its listeners have not been called.
	eventHeld eventState = iota
	eventRunning
	// eventFinished is only seen through a pointer that was kept, since the event is no longer open then.
	eventFinished
)

// Event is an event that a copy was sent and has not finished.
type Event struct {
	*fsm.Entry
	// Again means that another copy may have run the event before.
	Again bool

	stream *Stream // the connection that gets the event
	state  eventState
	// begunAt is when the event began to run.
	begunAt Time
	// nextPing is the number of the first ping that is sent after the event began. Its pong proves that the program
	// has read the event.
	nextPing uint64
	// suspect means that the event was running in several crashes. It runs alone while it is young.
	suspect bool
	// refused means that one of the event's requests was refused because the copy stops. The event is then left to the
	// next copy, whatever the add-on reports.
	refused bool
	// isQueued means that the event waits in the copy's queue, or has waited there.
	isQueued bool
	// waitsBehindUser means that the event is a slash command that waits, or has waited, for its user's command behind.
	waitsBehindUser bool
	behind          *Event
	// isUnlisted means that the event is reported as finished although it runs, to make room: see unlistLongRuns.
	isUnlisted bool
	// cameAnyway means that the copy has got the event during its drain, because no other copy would run it.
	// cameTooLate means that the drain doesn't wait for that event.
	cameAnyway, cameTooLate bool

	// interaction is set while a worker runs the event, if the event is an interaction.
	interaction *Interaction
	// answered means that the event is an interaction whose first answer may have reached Discord, from any copy.
	answered bool

	rerun      rerun
	delegation delegation
}

func (e *Event) isRunning() bool { return e.state == eventRunning }

// openEvents are the events that a copy was sent and has not finished. Each is held or running.
type openEvents struct {
	all      []*Event // ordered by position
	running  int      // how many of them are running
	unlisted int      // how many of them have isUnlisted
	// young has the events that began less than youngFor ago, and are suspects or may have run before (Event.Again).
	// The oldest is first. Events that have ended or grown older stay until the next call of suspectRunsAlone.
	young []*Event
	// lastFinishedAt is when the program last finished an event, other than one that came too late.
	lastFinishedAt Time
}

func (o *openEvents) add(e *Event) { o.all = append(o.all, e) }

func (o *openEvents) isFull() bool { return len(o.all)-o.unlisted >= maxOpen }

func (o *openEvents) anyIsHeld() bool { return o.running < len(o.all) }

// anyRunning reports whether match is true for a running event.
func (o *openEvents) anyRunning(match func(*Event) bool) bool {
	return slices.ContainsFunc(o.all, func(e *Event) bool { return e.isRunning() && match(e) })
}

// countWorking counts the running events that wait for no user.
func (o *openEvents) countWorking() (n int) {
	for _, e := range o.all {
		if e.isRunning() && !e.rerun.waitsForUser {
			n++
		}
	}
	return n
}

func (o *openEvents) index(pos uint64) (i int, found bool) {
	return slices.BinarySearchFunc(o.all, pos, func(e *Event, pos uint64) int { return cmp.Compare(e.Pos, pos) })
}

// at returns the held or running event at a position, or nil.
func (o *openEvents) at(pos uint64) *Event {
	if i, found := o.index(pos); found {
		return o.all[i]
	}
	return nil
}

// runningAt returns the running event at a position, or nil.
func (o *openEvents) runningAt(pos uint64) *Event {
	if e := o.at(pos); e != nil && e.isRunning() {
		return e
	}
	return nil
}

// mayBegin reports whether an event may begin beside those that run. again and suspect are as in Event. A crash counts
// against all running events, so only a few events that may have run before begin at once, and a suspect runs alone.
func (o *openEvents) mayBegin(now Time, again, suspect bool) bool {
	if o.suspectRunsAlone(now) {
		return false
	}
	if suspect && len(o.young) > 0 {
		return false
	}
	return !again || len(o.young) < maxYoung
}

// suspectRunsAlone reports whether a suspect has begun less than youngFor ago, and still runs. That suspect is then
// young[0].
func (o *openEvents) suspectRunsAlone(now Time) bool {
	o.young = slices.DeleteFunc(o.young, func(e *Event) bool { return !e.isRunning() || now-e.begunAt >= youngFor })
	return len(o.young) > 0 && o.young[0].suspect
}

// markRunning records that an event begins. The event is held, or is about to be added.
func (o *openEvents) markRunning(e *Event, now Time) {
	e.state = eventRunning
	e.begunAt = now
	e.behind = nil
	o.running++
	if e.Again || e.suspect {
		o.young = append(o.young, e)
	}
}

// finish removes the running event at a position, and returns it. It returns nil if no event runs there, or if the
// event is left to the next copy.
func (o *openEvents) finish(pos uint64, now Time) *Event {
	i, found := o.index(pos)
	if !found || !o.all[i].isRunning() {
		return nil
	}
	e := o.all[i]
	if e.refused {
		return nil
	}
	e.state = eventFinished
	if !e.cameTooLate {
		o.lastFinishedAt = now
	}
	o.running--
	if e.isUnlisted {
		o.unlisted--
	}
	o.all = slices.Delete(o.all, i, i+1)
	return e
}

// holdThoseOfEndedStreams turns the running events whose connection has ended back into held ones, so that they are
// reported as unfinished.
func (o *openEvents) holdThoseOfEndedStreams() {
	for _, e := range o.all {
		if e.isRunning() && e.stream.over {
			e.state = eventHeld
			o.running--
		}
	}
}

// needsPing reports whether an event began after the ping with the number lastPing was sent. Without an add-on,
// only the pong to a later ping can finish that event.
func (o *openEvents) needsPing(lastPing uint64) bool {
	return o.anyRunning(func(e *Event) bool { return e.nextPing > lastPing })
}

// readBefore returns the positions of a connection's events that the program has read when it answers a ping.
func (o *openEvents) readBefore(stream *Stream, ping uint64) (positions []uint64) {
	for _, e := range o.all {
		if e.isRunning() && e.stream == stream && e.nextPing <= ping {
			positions = append(positions, e.Pos)
		}
	}
	return positions
}
