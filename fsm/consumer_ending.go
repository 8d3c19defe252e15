package fsm

import (
	"cmp"
	"slices"
)

// This file decides what the end of a copy means for its release, its events and its node.

// stop moves a copy to CopyStopping or CopyGone, and records the crash if the command reports one.
func (c *UpdateCopy) stop(s *State, b *Bot, consumer *Consumer, cp *Copy) {
	why := shorten(c.Why)
	supervisor := cp.Supervisor
	running := cp.isRunning()
	x := newReconciler(s, b, consumer)
	// A node reports CopyStopping after its copy's last progress. So a copy that goes without it was on a silent node.
	if c.State == CopyGone {
		b.loseCopy(consumer, cp, cmp.Or(why, reasonNodeEnded))
	}
	isRolledBack := false // if so, the release was at fault, and not the supervisor
	switch {
	case why != "" && running:
		b.recordCrash(s, consumer, cp, crashCause{why: why, isLoss: c.Ending.IsLost})
		isRolledBack = !c.Ending.Blameless && c.blame(x, cp)
	case why != "" && cp.Crashed: // a better reason for a crash that is recorded already
		b.explainCrash(consumer, cp, why)
		b.Releases.explainFailure(cp.Release, consumer.Why)
		b.Home.explainFailedMove(cp, consumer.Why)
	}
	dropOffers := running && !isRolledBack && c.judgeNode(x, cp)
	if dropOffers && IsOfWorker(consumer.Name) {
		b.noteFailedTakeover(s, cp)
	}
	b.Interrupted += c.Ending.Interrupted
	b.noticeAwaitedAnswers(consumer, cp)
	cp.State = c.State
	cp.Pinned = false
	consumer.remove(func(o *Copy) bool {
		droppedOffer := dropOffers && o.State == CopyOffered && o.Supervisor == supervisor
		return o.State == CopyGone || droppedOffer
	})
}

func (c *UpdateCopy) isShortLived() bool { return c.Failed || c.Ending.IsShortLived }

// blame counts a crash against the copy's release and events, and reports whether the release is rolled back now.
func (c *UpdateCopy) blame(x reconciler, cp *Copy) (isRolledBack bool) {
	if c.Failed && x.IsSupervised() {
		x.b.noteFailedStart(cp.Supervisor)
	}
	if c.State == CopyStopping && x.b.awaitsRelease(x.Consumer) {
		x.trialCrashes++
	}
	_, wantedRelease := x.wanted()
	nodeIsLikelyCause := c.isShortLived() && x.hasJustMoved(cp)
	if !nodeIsLikelyCause && x.b.blameRelease(x.s, x.Consumer, cp, c) {
		return true
	}
	if !x.isWorker() || cp.Release == wantedRelease {
		x.b.countCrash(x.Consumer, c.Suspects)
	}
	return false
}

// judgeNode records what a copy's end says about its node, and reports whether its supervisor loses its offers.
func (c *UpdateCopy) judgeNode(x reconciler, cp *Copy) (dropOffers bool) {
	if !c.isShortLived() {
		x.noteRanWell(cp)
		return false
	}
	stays := x.judgeShortLife(cp, c.Failed)
	if stays && c.Failed {
		x.pauseOffers(cp.Supervisor)
	}
	return c.Failed && !stays
}

// ConsumerHandler is the prefix of the handler name in a consumer's dead letters. The consumer's name follows it.
const ConsumerHandler = "botnode: "

// countCrash counts a crash against the open events at the positions in suspects. An event that has seen too many
// crashes becomes a dead letter.
func (b *Bot) countCrash(c *Consumer, suspects []uint64) {
	var open []OpenEvent
	foundCulprit := false
	for _, e := range c.Open {
		if slices.Contains(suspects, e.Pos) {
			e.Deaths++
		}
		entry, retained := b.journal.retained.Get(e.Pos)
		if e.Deaths <= AloneAfter || !retained {
			open = append(open, e)
			continue
		}
		letter := *entry
		letter.Handlers = []string{HandlerOf(c.Name)}
		letter.Deaths = e.Deaths
		letter.Attempts = e.Deaths
		b.journal.mergeDeadLetter(&letter, reasonWorkerCrashed)
		foundCulprit = true
	}
	if foundCulprit { // the other events were only running beside the one that caused the crashes
		for i := range open {
			open[i].Deaths = 0
		}
	}
	c.Open = open
}
