package fsm

import (
	"slices"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/events/deferral"
)

// An event is interrupted if its copy ends while the event runs, and no other copy runs it again. This file decides
// which events a lost copy has interrupted, and which interactions get a notice when a copy ends.

const (
	// MaxAwaited bounds each list in an AwaitedAnswers.
	MaxAwaited = 2000
	// maxLosses bounds a bot's losses that wait to be listed, and maxLossEvents the events that one of them names.
	maxLosses     = MaxConsumers
	maxLossEvents = 2000
)

// AwaitedAnswers lists the interactions that a copy has begun, and whose users still wait for an answer. Their events
// may be finished, since a listener needn't await its work.
type AwaitedAnswers struct {
	// Seq numbers the copy's reports, which may commit in any order.
	Seq          uint64
	Interactions []AwaitedAnswer // never changed in place
	// Interrupted is set only in a copy's last report. It has the positions of the events that this report finishes
	// although they were still running, in case the copy's node is lost before it has reported the copy's end.
	Interrupted []uint64
}

// Awaited returns the newest list that the copy has reported.
func (c *Copy) Awaited() AwaitedAnswers {
	if c.awaited == nil {
		return AwaitedAnswers{}
	}
	return *c.awaited
}

// noteAwaited takes a list, unless the copy has a newer one.
func (c *Copy) noteAwaited(list AwaitedAnswers) {
	if list.Seq > c.Awaited().Seq {
		c.awaited = &list
	}
}

// AwaitedAnswer is an interaction. It names the interaction's record, since the journal may drop a finished event.
type AwaitedAnswer struct {
	Pos uint64
	At  int64 // when the cluster read it, in Unix milliseconds
	// MayNeedDeferral means that the interaction has no first answer yet, and that the copy may still give one.
	MayNeedDeferral bool
	token           tokenHash
}

// NewAwaitedAnswer returns the AwaitedAnswer for the interaction with a token.
func NewAwaitedAnswer(pos uint64, at int64, token string) AwaitedAnswer {
	return AwaitedAnswer{Pos: pos, At: at, token: hashToken(token)}
}

// AwaitsFirstAnswerElsewhere reports whether a copy at another node than self may still give a first answer to the
// interaction at a position.
func (w *Worker) AwaitsFirstAnswerElsewhere(pos uint64, self NodeRef) bool {
	isAwaited := func(in AwaitedAnswer) bool { return in.Pos == pos && in.MayNeedDeferral }
	return w.AnyWorkerCopy(func(cp *Copy) bool {
		return cp.Node != self && slices.ContainsFunc(cp.Awaited().Interactions, isAwaited)
	})
}

// ActiveCopyOwesAnswer reports whether the user of the interaction at a position waits for an active copy's answer.
func (w *Worker) ActiveCopyOwesAnswer(pos uint64) bool {
	isAwaited := func(in AwaitedAnswer) bool { return in.Pos == pos }
	return w.AnyWorkerCopy(func(cp *Copy) bool {
		return cp.State == CopyActive && slices.ContainsFunc(cp.Awaited().Interactions, isAwaited)
	})
}

// Loss has the events that a copy may have been running when it was removed without a last report. It stays in the
// state until a node has added those events to the list of errors: see ReportErrors.
type Loss struct {
	Copy    uint64
	Node    string
	Part    string
	Release uint64
	Why     string
	Events  []uint64 // their positions
}

// interruptions is what a bot keeps about the interrupted events of its worker.
type interruptions struct {
	// Interrupted counts those events.
	Interrupted uint64
	// NoticesDue counts the notices that the ends of copies have made due. When it changes, the nodes look for them.
	NoticesDue uint64
	losses     []Loss // never changed in place
}

// Losses returns the losses that the list of errors doesn't have yet. The caller must not change them.
func (in *interruptions) Losses() []Loss { return in.losses }

// dropLoss removes the loss of a copy, and reports whether there was one.
func (in *interruptions) dropLoss(id uint64) bool {
	i := slices.IndexFunc(in.losses, func(l Loss) bool { return l.Copy == id })
	if i >= 0 {
		in.losses = slices.Concat(in.losses[:i], in.losses[i+1:])
	}
	return i >= 0
}

// loseCopy is called before a copy is removed whose node hasn't reported its end. It finishes the events that the copy
// was allowed to begin.
func (b *Bot) loseCopy(c *Consumer, cp *Copy, why string) {
	if !cp.Serves() {
		return
	}
	loss := Loss{Copy: cp.ID, Node: cp.Node.ID, Part: c.Shards.String(), Release: cp.Release, Why: why}
	// Those that the last report hasn't finished are counted below, or by their owner.
	isUnfinished := func(pos uint64) bool { return !c.Finished(pos) }
	loss.Events = slices.DeleteFunc(slices.Clone(cp.Awaited().Interrupted), isUnfinished)
	b.Interrupted += uint64(len(loss.Events))
	after := Progress{Read: cp.Allowance.UpTo}
	for _, pos := range c.unfinishedUpTo(cp.Allowance.UpTo) {
		if c.Owner(pos) != cp.ID {
			after.Open = append(after.Open, OpenEvent{Pos: pos})
			continue
		}
		e, isRetained := b.journal.retained.Get(pos)
		if !isRetained || !b.wouldRun(c, cp, e) {
			continue
		}
		b.Interrupted++
		if len(loss.Events) < maxLossEvents {
			loss.Events = append(loss.Events, pos)
		}
		// If the copy has reported a first answer, its AwaitedAnswers tell whether the user still waits.
		if reported, _ := c.Opened(pos); e.Type == discord.EventInteractionCreate && !reported.Answered {
			b.makeNoticeDue(deferralNameOf(e), e.At)
		}
	}
	c.merge(after)
	if len(loss.Events) > 0 {
		newest := b.losses[max(len(b.losses)+1-maxLosses, 0):]
		b.losses = append(slices.Clip(newest), loss)
	}
	b.noticeAwaitedAnswers(c, cp)
}

// unfinishedUpTo returns the positions of the unfinished events up to last, in order.
func (p *Progress) unfinishedUpTo(last uint64) (positions []uint64) {
	for _, e := range p.Open {
		if e.Pos <= last {
			positions = append(positions, e.Pos)
		}
	}
	for pos := p.Read + 1; pos <= last; pos++ {
		positions = append(positions, pos)
	}
	return positions
}

// wouldRun reports whether the copy cp of the worker's consumer c gets an event to run that c hasn't finished.
func (b *Bot) wouldRun(c *Consumer, cp *Copy, e *Entry) bool {
	isWanted := c.Shards.HasGuild(e.Guild) && discord.Intents(cp.Intents).Brings(e.Type, e.Guild != 0)
	return isWanted && e.Type != EventRepair && !b.WorkerHasFinished(e.Guild, e.Pos) && !b.IsRefused(e)
}

// noticeAwaitedAnswers is called when a copy ceases to serve. The users who wait for its answers get the notice, unless
// their events run again.
func (b *Bot) noticeAwaitedAnswers(c *Consumer, cp *Copy) {
	// An event that the copy has run for its successor may be unfinished until the successor's next report.
	runsEventsOnce := cp.Allowance.UpTo > 0
	for _, awaited := range cp.Awaited().Interactions {
		if runsEventsOnce || c.Finished(awaited.Pos) {
			b.makeNoticeDue(awaited.token.deferralName(), awaited.At)
		}
	}
	cp.awaited = nil
}

// makeNoticeDue notes in an interaction's record that its user is to be told of the interruption. readAt is when the
// cluster read the interaction.
func (b *Bot) makeNoticeDue(recordName string, readAt int64) {
	record := b.Deferral(recordName)
	if recordName == "" || record.Notice != deferral.NoNotice || b.Config.NoticeText(deferral.Interrupted) == "" {
		return
	}
	record.Rev++
	record.Notice = deferral.Interrupted
	b.putDeferral(recordName, record, readAt+deferralLife)
	b.NoticesDue++
}
