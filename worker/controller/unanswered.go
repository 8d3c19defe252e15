package controller

import (
	"strings"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/botlog"
	"github.com/botnode/botnode/internal/diagnostics/story"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/internal/events/origin"
	"github.com/botnode/botnode/shard"
	"github.com/botnode/botnode/worker/protocol"
)

// This file adds the interactions that a worker hasn't answered to the list of errors, each once. The copy's node lists
// those that the copy has run, and those that it has skipped without a deferral. A deferred one may also be dropped
// without any copy, so it is listed by the node that withdraws its deferral. One that came during a stop is listed by
// the node whose notice Discord has accepted.

// The reasons why an interaction has got no answer. Each but the first follows its subject.
const (
	unansweredByProgram = "The bot gave no answer in time, perhaps after an error; `botnode logs` has what it printed"
	expiredWhileDown    = "expired while the bot was down"
	expiredWhileBusy    = "expired before the bot could begin it"
	skippedByReplay     = "waited for the bot, and was skipped because of the setting worker_replay"
	skippedWhenDeferred = "was deferred by a node, and then skipped or dropped before the bot could begin it"
	refusedWhileStopped = "came while the bot was stopped, and its user has got the notice"
)

// listNeverAnswered lists a command that the worker has run and not answered, unless a handler in Go or a client has.
// Discord has then refused the node's deferral. Bots ignore clicks on purpose, so those aren't listed. Host.mu is held.
func (h *Host) listNeverAnswered(a protocol.NeverAnswered) {
	in := a.Interaction
	record := h.deferralRecord(in.Bot, in.Token)
	isAnsweredByOther := !in.Answered() && (record.Answered || record.Outcome == deferral.Preceded)
	if isAnsweredByOther {
		return
	}
	runs := h.copies[a.Copy].runs
	e := h.recentEvent(in.Bot, in.Pos)
	runs.recordRefusalSince(e)
	if runs.isOfWorker() && e != nil && !e.Blanked() && in.Kind == origin.Command {
		run := story.Run{End: story.Unanswered, Err: unansweredByProgram}
		runs.addToErrorList(shard.StoryEvent(e, runs.generation), run)
	}
}

// noteTooOld records that the copy isn't given an interaction, because it is too old to be answered. Host.mu is held.
func (c *Copy) noteTooOld(a protocol.Skipped) {
	if a.WorkerDown {
		c.runs.recordSkip(a.Entry, story.WorkerDown)
		c.listSkipped(a.Entry, expiredWhileDown)
	} else {
		c.runs.recordSkip(a.Entry, story.TooOld)
		c.listSkipped(a.Entry, expiredWhileBusy)
	}
}

// noteMissed records that an event only updates the copy's cache. Host.mu is held.
func (c *Copy) noteMissed(a protocol.Missed) {
	reason := story.Away
	if a.IsUndone {
		reason = story.Undone
	}
	if a.IsCounted && !a.IsUndone && !c.hasMissedEvents {
		c.hasMissedEvents = true
		c.keep(botlog.Line{Kind: api.LogWarning, Text: "events that came while the bot was away call no listener; " +
			"`botnode worker status` counts them, and `botnode why` lists them"})
	}
	c.runs.recordSkip(a.Entry, reason)
	c.listSkipped(a.Entry, skippedByReplay)
}

// listSkipped lists an event that the copy doesn't run, if it is an interaction that no withdrawal lists. Host.mu is
// held.
func (c *Copy) listSkipped(e *fsm.Entry, reason string) {
	if !c.runs.isOfWorker() || e.Type != discord.EventInteractionCreate || e.Blanked() {
		return
	}
	record := c.host.deferralRecord(c.ref.Bot, deferral.Parse(e.Raw).Token)
	isTokenValid := c.host.o.Backend.Wall().UnixMilli()-e.At < fsm.InteractionLife
	// An expired interaction may have a deferral on its way. Discord will refuse that one, so no withdrawal follows.
	isDeferredTooLate := reason != skippedByReplay && record.Outcome == deferral.Unsent
	willBeWithdrawn := record.MayBeDeferred() && isTokenValid && !isDeferredTooLate
	if !record.Withdrawn && !willBeWithdrawn {
		c.runs.listNotRun(shard.StoryEvent(e, c.runs.generation), reason)
	}
}

// listAcknowledged lists an interaction that a node has acknowledged, and that the worker has never run.
func (h *Host) listAcknowledged(in *protocol.Interaction, reason string) {
	var release uint64
	h.o.Backend.View(func(s *fsm.State) {
		if b := s.Bot(in.Bot); b != nil {
			release = b.Releases.Current
		}
	})
	runs := h.newRuns(fsm.ConsumerRef{Bot: in.Bot, Consumer: fsm.WorkerConsumer}, release)
	if runs == nil {
		return
	}
	// If the journal has dropped the event, that may have been to forget its user.
	event := story.Event{
		Generation: runs.generation, Pos: in.Pos, Type: discord.EventInteractionCreate, Kind: in.Kind, At: time.Now(),
	}
	if in.Kind == origin.Command {
		event.Name = in.Name
	}
	if e := h.recentEvent(in.Bot, in.Pos); e != nil && !e.Blanked() {
		event = shard.StoryEvent(e, runs.generation)
	}
	runs.listNotRun(event, reason)
}

func (r *runs) listNotRun(event story.Event, reason string) {
	subject := "The interaction "
	if event.Kind == origin.Command {
		subject = "The command "
	}
	r.addToErrorList(event, story.Run{End: story.Unanswered, Err: subject + reason})
}

// isOfWorker reports whether the runs are recorded, and aren't those of a client.
func (r *runs) isOfWorker() bool {
	return r != nil && fsm.IsOfWorker(strings.TrimPrefix(r.handler, fsm.ConsumerHandler))
}
