package model

import (
	"slices"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/worker/protocol"
)

// This file imitates how worker/controller and rest.Late defer interactions and deliver late answers. It makes their
// requests and commits in the same order, but without contents.

// ask makes a request to Discord. The request arrives even if the node dies meanwhile.
func (h *workerHost) ask(atDiscord, back func()) {
	way := h.s.between(time.Millisecond, 50*time.Millisecond)
	h.s.after(way, atDiscord)
	h.s.on(h.node, 2*way, back)
}

func (h *workerHost) record(x *interaction) (r deferral.Record) {
	h.view(func(_ *fsm.State, b *fsm.Bot) { r = b.Deferral(fsm.DeferralName(x.token())) })
	return r
}

// save commits a change of the newest record.
func (h *workerHost) save(x *interaction, change func(*deferral.Record), back func()) {
	put := &fsm.PutDeferral{Bot: botName, Name: fsm.DeferralName(x.token()), Now: h.s.wall(), Record: h.record(x)}
	change(&put.Record)
	h.apply(put, func(r fsm.Result, ok bool) {
		if ok && r.Code == fsm.OK {
			h.s.tracef("%s has saved for event %d: %+v", h.ref, x.pos, put.Record)
			back()
			return
		}
		h.s.on(h.node, protocol.RetryAfter, func() { h.save(x, change, back) })
	})
}

// reload waits until the node has applied all that is committed.
func (h *workerHost) reload(back func()) { h.awaitLog(time.Hour, -1, func(bool) { back() }) }

// pass goes on after a stage, unless the node dies in it.
func (h *workerHost) pass(st stage, p *program, next func()) {
	h.reach(st, p)
	h.s.on(h.node, linkDelay, next)
}

func (h *workerHost) sendDeferral(a protocol.Defer) {
	x := h.s.workers.users.byID[a.Interaction.ID]
	if a.DecidedRev != 0 {
		h.postDeferral(a, x)
		return
	}
	h.save(x, func(*deferral.Record) {}, func() { // a new Rev warns the first sender that it may be overtaken
		if h.record(x).Outcome == deferral.Unsent {
			h.postDeferral(a, x)
		} else {
			h.end(a.Call)(fsm.Result{}, true)
		}
	})
}

func (h *workerHost) postDeferral(a protocol.Defer, x *interaction) {
	w := h.s.workers
	r := h.record(x)
	shows := showsThinking
	outcome := deferral.Unsent
	h.s.tracef("%s defers event %d, first: %t", h.ref, x.pos, a.DecidedRev != 0)
	w.judgeNotice(x, r)
	if r.IsRefusal() {
		shows = showsNotice
	} else {
		w.judgeDeferral(x, r)
	}
	if r.Type == deferral.DeferredUpdate {
		shows = showsSource
	}
	record := func(r *deferral.Record) {
		r.Outcome = max(r.Outcome, outcome)
		if outcome == deferral.Preceded && r.Rev > a.DecidedRev {
			r.Outcome = max(r.Outcome, deferral.Unclear)
		}
	}
	save := func() {
		h.save(x, record, func() {
			if outcome == deferral.Accepted {
				h.reach(deferred, w.responsible(x))
			}
			h.end(a.Call)(fsm.Result{}, true)
		})
	}
	h.pass(recorded, w.responsible(x), func() {
		h.ask(func() { outcome = w.users.callback(x, shows, r.Private) }, func() {
			if outcome == deferral.Accepted {
				w.judgeDeferredClick(x, r)
				h.pass(unsaved, w.responsible(x), save)
				return
			}
			if outcome == deferral.Expired && x.original != showsNothing {
				outcome = deferral.Unclear
			}
			save()
		})
	})
}

func (h *workerHost) withdraw(a protocol.Withdraw) {
	w := h.s.workers
	x := w.users.byID[a.Interaction.ID]
	w.judgeWithdrawal(x)
	remove := func() {
		if x.original == showsThinking || x.original == showsStub {
			x.original = showsDeleted
		}
	}
	h.pass(withdrawing, w.responsible(x), func() {
		h.ask(remove, func() {
			h.save(x, func(r *deferral.Record) { r.Deleted = true }, func() { h.end(a.Call)(fsm.Result{}, true) })
		})
	})
}

// sendNotice tells the user that the worker won't answer, if the user still sees a deferral.
func (h *workerHost) sendNotice(a protocol.SendNotice) {
	x := h.s.workers.users.byID[a.Interaction.ID]
	tell := func() {
		if x.original == showsThinking {
			x.original = showsInterruption
			h.s.stats.InterruptionNotices++
		}
	}
	markOver := func(r *deferral.Record) { r.NoticeStage = deferral.NoticeOver }
	h.ask(tell, func() {
		h.save(x, markOver, func() { h.end(a.Call)(fsm.Result{}, true) })
	})
}

// answer sends a program's first answer, which outlasts the program.
func (p *program) answer(x *interaction, back func()) {
	h := p.h
	w := h.s.workers
	in, a := p.beginAnswer(x)
	end := func(taken bool) {
		w.judgeAnswer(x, taken)
		if taken && x.asks == askMenu {
			w.users.menus = append(w.users.menus, x)
		}
		h.input(func() { h.rules.EndAnswer(in, a, taken) })
		back()
	}
	if h.record(x).Outcome == deferral.Accepted {
		p.deliver(x, end)
		return
	}
	var outcome deferral.Outcome
	h.ask(func() { outcome = w.users.callback(x, showsAnswer, false) }, func() {
		if outcome == deferral.Accepted {
			end(true)
			return
		}
		h.reload(func() {
			r := h.record(x)
			answered := outcome == deferral.Preceded || a.Reached || r.Outcome == deferral.Preceded
			answeredByEarlierRun := answered && a.Repeated
			if r.MayBeDeferred() || answeredByEarlierRun {
				p.deliver(x, end)
			} else {
				end(answered)
			}
		})
	})
}

func (p *program) beginAnswer(x *interaction) (in *protocol.Interaction, a protocol.Answer) {
	h := p.h
	kind := deferral.Message
	menu := x
	switch x.asks {
	case askClick:
		kind = deferral.Update
		menu = x.menu
	case askForm:
		kind = deferral.Modal
	}
	wall := h.moment().Wall
	h.view(func(s *fsm.State, _ *fsm.Bot) {
		in = h.rules.Interaction(s, botName, x.token())
		a = h.rules.BeginAnswer(s, in, kind, wall)
	})
	if x.asks != askPrivate {
		p.copy.WroteAnswer(in, kind, "f")
	}
	if !slices.Contains(menu.writers, p) {
		menu.writers = append(menu.writers, p)
	}
	h.stepIn(0)
	return in, a
}

// deliver turns a first answer into an edit or a follow-up.
func (p *program) deliver(x *interaction, end func(taken bool)) {
	h := p.h
	taken := false
	stub := false
	send := func() {
		taken = x.original != showsNothing && x.asks != askForm
		if !taken || x.original == showsAnswer {
			return
		}
		switch {
		case x.original == showsSource, x.original == showsThinking && x.private == (x.asks == askPrivate):
			x.original = showsAnswer
		case x.original == showsDeleted, x.original == showsInterruption:
			x.followed = true
		default:
			x.original = showsStub
			x.followed = true
			stub = true
		}
	}
	record := func(r *deferral.Record) {
		r.Answered = true
		if stub {
			r.Stub = x.id
		}
	}
	sent := func() {
		if taken {
			h.pass(delivered, p, func() { h.save(x, record, func() { end(true) }) })
		} else {
			h.save(x, func(r *deferral.Record) { r.ClaimedAt = 0 }, func() { end(false) })
		}
	}
	h.save(x, func(r *deferral.Record) { r.ClaimedAt = h.s.wall() }, func() {
		h.pass(claimed, p, func() { h.ask(send, sent) })
	})
}
