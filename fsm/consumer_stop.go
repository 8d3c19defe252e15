package fsm

import (
	"slices"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/internal/events/origin"
)

// An operator can stop a worker (`botnode stop`). No copy of it starts then until the operator resumes it, whatever
// else happens. docs/design/worker-process.md explains the stop.

// MaxNotice bounds the bytes of a stop's notice. Discord allows a message 2,000 characters.
const MaxNotice = 2000

// StopOptions are the choices of the operator who stops a worker.
type StopOptions struct {
	By string // the name of the admin token
	At int64  // Unix milliseconds
	// Notice is the private answer that a command gets in place of a run.
	Notice string
	// DropsEvents means that the events which wait for the worker are given up when it resumes.
	DropsEvents bool
}

func (o *StopOptions) wire(x codec) {
	x.string(&o.By)
	x.int(&o.At)
	x.string(&o.Notice)
	x.bool(&o.DropsEvents)
}

// Stop is an operator's stop of a worker.
type Stop struct {
	// Rev counts the commands that have stopped or resumed the worker.
	Rev     uint64
	InForce bool
	// StopOptions are those of the last stop. They stay after a resume, because a notice may still have to be sent.
	StopOptions
	// ResumedAt is when the last stop has ended, in Unix milliseconds; 0 while it is in force.
	ResumedAt int64
	// Notices counts the commands that the last stop has refused. Lost counts the events that were to wait during it,
	// and didn't fit into the bounds.
	Notices, Lost uint64
	// From is the journal's last position before the last stop. The events after From and up to DroppedTo were given up
	// because of DropsEvents.
	From, DroppedTo uint64
}

// dropsEvents reports whether the events that wait for the consumer are to be given up anyway.
func (c *Consumer) dropsEvents() bool { return c.Stop.InForce && c.Stop.DropsEvents }

// dropUpTo gives up the events up to a position, as the operator has asked. That counts as no loss.
func (w *Worker) dropUpTo(pos uint64) {
	w.finishUpTo(pos)
	w.mainConsumer().Stop.DroppedTo = pos
}

var stopChanged = Result{Code: Conflict, Msg: "somebody else has just stopped or resumed the bot; see `botnode status`"}

// StopWorker stops a bot's worker. Its copies finish the events that they have, get no later ones, and end. If it is
// stopped already, the command only replaces the notice and the choice about events. The result's Version is
// Consumer.Version.
//
// Guard: Rev equals Stop.Rev. So a late repeat doesn't undo a resume.
type StopWorker struct {
	Bot string
	Rev uint64
	StopOptions
}

func (c *StopWorker) wire(x codec) {
	x.string(&c.Bot)
	x.uint(&c.Rev)
	c.StopOptions.wire(x)
}

func (c *StopWorker) apply(s *State) Result {
	ref := ConsumerRef{Bot: c.Bot, Consumer: WorkerConsumer}
	return ref.change(s, func(b *Bot, worker *Consumer) Result {
		stop := &worker.Stop
		sameChoices := stop.Notice == c.Notice && stop.DropsEvents == c.DropsEvents
		switch {
		case c.Rev+1 == stop.Rev && stop.InForce && sameChoices:
			return Result{Version: worker.Version} // a repeat
		case c.Rev != stop.Rev:
			return stopChanged
		case c.Notice == "" || len(c.Notice) > MaxNotice || len(c.By) > MaxKey:
			return refused("a stop needs a notice of at most 2,000 bytes")
		}
		if !stop.InForce {
			*stop = Stop{Rev: stop.Rev, InForce: true, StopOptions: c.StopOptions, From: b.LastPos}
			for _, c := range b.ofWorker {
				c.drainAllAt(b.LastPos)
			}
		}
		stop.Rev++
		stop.Notice = c.Notice
		stop.DropsEvents = c.DropsEvents
		return Result{Version: worker.Version}
	})
}

// drainAllAt makes every copy that serves drain, and lets none of them run an event after a position.
func (c *Consumer) drainAllAt(pos uint64) {
	for i := range c.Copies {
		if cp := &c.Copies[i]; cp.mayRun(pos + 1) {
			cp.State = CopyDraining
			cp.DrainLimit = pos
		}
	}
}

// ResumeWorker ends the stop of a bot's worker. The result's Version identifies the start that follows, as that of
// RestartConsumer does.
//
// Guard: Rev equals Stop.Rev, and the worker is stopped. So a late repeat doesn't undo a later stop.
type ResumeWorker struct {
	Bot string
	Rev uint64
	At  int64 // Unix milliseconds
}

func (c *ResumeWorker) wire(x codec) {
	x.string(&c.Bot)
	x.uint(&c.Rev)
	x.int(&c.At)
}

func (c *ResumeWorker) apply(s *State) Result {
	ref := ConsumerRef{Bot: c.Bot, Consumer: WorkerConsumer}
	return ref.change(s, func(b *Bot, worker *Consumer) Result {
		stop := &worker.Stop
		if c.Rev+1 == stop.Rev && !stop.InForce {
			return Result{Version: worker.Version} // a repeat
		}
		if c.Rev != stop.Rev || !stop.InForce {
			return stopChanged
		}
		if stop.DropsEvents && b.slowestOfWorker() != nil {
			b.dropUpTo(b.LastPos)
		}
		stop.Rev++
		stop.InForce = false
		stop.ResumedAt = c.At
		worker.Version++
		return Result{Version: worker.Version}
	})
}

// refuseIfStopped decides that an interaction gets the notice, and no run, if it enters the journal while the worker is
// stopped. The decision is the interaction's record. It is made in the log entry that commits the interaction, so no
// copy can have seen the interaction without it, whenever the worker resumes.
func (b *Bot) refuseIfStopped(e *Entry) {
	worker := b.mainConsumer()
	if e.Type != discord.EventInteractionCreate || worker == nil || !worker.Stop.InForce {
		return
	}
	if len(e.Handlers) > 0 { // a handler in Go isn't stopped, and may answer
		return
	}
	name := deferralNameOf(e)
	isAutocomplete := origin.Of(e.Type, e.Raw).Kind == origin.Autocomplete // Discord allows it no message
	if name == "" || isAutocomplete || b.Deferral(name).Rev != 0 {
		return
	}
	b.putDeferral(name, deferral.Record{Rev: 1, Type: deferral.Message, Private: true}, e.At+deferralLife)
	worker.Stop.Notices++
}

// IsRefused reports whether an event is an interaction that gets a stop's notice, and that the worker must never run.
func (b *Bot) IsRefused(e *Entry) bool {
	if e.Type != discord.EventInteractionCreate {
		return false
	}
	record := b.Deferral(deferralNameOf(e))
	return record.IsRefusal()
}

func (s *State) anyStop() bool {
	return slices.ContainsFunc(s.allConsumers(), func(c *Consumer) bool { return c.Stop.Rev > 0 })
}

func (s *State) wireStops(x codec) {
	for _, c := range s.allConsumers() {
		x.bool(&c.Stop.InForce)
		c.Stop.wire(x)
		x.int(&c.Stop.ResumedAt)
		x.uint(&c.Stop.Rev)
		x.uint(&c.Stop.Notices)
		x.uint(&c.Stop.Lost)
		x.uint(&c.Stop.From)
		x.uint(&c.Stop.DroppedTo)
	}
}
