package model

import (
	"fmt"
	"slices"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/worker/protocol"
)

// These checks are about interactions that a node defers because the program is slow. W12 to W14 and I9 are invariants
// of docs/design/model.md. x.asks says how the simulated program will answer an interaction, and x.original what its
// user sees now: nothing, "thinking", the answer, the message that was clicked (showsSource), or a stub, which is the
// text that a deferral leaves behind when the answer becomes a follow-up.

// responsible returns the program that runs an interaction, or else the newest one.
func (w *workerJudge) responsible(x *interaction) *program {
	if p := w.runner[eventKey{w.generation, x.pos}]; p != nil && p.lives() {
		return p
	}
	return w.programs[len(w.programs)-1]
}

// judgeDeferral checks that a deferral is committed before it is sent, and that its "thinking" is private (W12).
func (w *workerJudge) judgeDeferral(x *interaction, r deferral.Record) {
	uncommitted := r.Type == 0
	// Clicks, and only clicks, get a deferred update.
	wrongType := (r.Type == deferral.DeferredUpdate) != (x.asks == askClick)
	wronglyPublic := r.Type == deferral.Deferred && !r.Private
	if uncommitted || wrongType || wronglyPublic {
		w.s.fail("W12", "event %d, which asks for %q, is deferred as %+v", x.pos, x.asks, r)
	}
}

// judgeAnswer checks that an answer reaches its user, unless the interaction has expired, or the answer is a form,
// which can't follow a deferral (W13).
func (w *workerJudge) judgeAnswer(x *interaction, taken bool) {
	reachedUser := x.original == showsAnswer || x.followed
	expired := !taken && x.original == showsNothing
	if x.asks != askForm && !reachedUser && !expired {
		w.s.fail("W13", "the answer to event %d is lost: %+v", x.pos, *x)
	}
}

// judgeSkipped checks that a deferred interaction isn't left out as too old, even by a node that lags (W13).
func (w *workerJudge) judgeSkipped(a protocol.Skipped) {
	if w.fenced(w.byID[a.Copy]) { // the state refuses its reports, so the event stays for another copy
		return
	}
	x := w.users.of(a.Entry)
	w.handled[eventKey{w.generation, x.pos}] = true
	var committed deferral.Record
	w.s.oracle.m.View(func(_ uint64, s *fsm.State) { committed = s.Bot(botName).Deferral(fsm.DeferralName(x.token())) })
	showsDeferral := x.original == showsThinking || x.original == showsSource
	if showsDeferral && committed.Type != 0 {
		w.s.fail("W13", "copy %d leaves out event %d, which is deferred: %+v", a.Copy, x.pos, committed)
	}
}

// judgeWithdrawal checks that a deferral stays while its event is unfinished (W13).
func (w *workerJudge) judgeWithdrawal(x *interaction) {
	if x.original == showsThinking && !w.consumer.Finished(x.pos) {
		w.s.fail("W13", "the deferral of event %d is withdrawn before that is finished", x.pos)
	}
}

// expectAnswer checks that an interaction gets a first answer in time, whatever the programs do, as long as the cluster
// works (W14).
func (w *workerJudge) expectAnswer(e *fsm.Entry) {
	s := w.s
	x := w.users.of(e)
	if x == nil {
		return
	}
	x.pos = e.Pos
	// Expect nothing if messages may be lost or late in this history, if the interaction can't be deferred or needs no
	// answer, or if it has reached the journal late.
	mayGoUnanswered := x.asks == askForm || x.asks == askNothing || (x.asks == askClick && s.knobs.Absences)
	if x.cameDuringStop {
		mayGoUnanswered = false
	}
	if !s.knobs.Calm || mayGoUnanswered || s.now-x.at > 100*time.Millisecond {
		return
	}
	s.after(deferral.After/2, func() {
		kills := s.stats.Kills
		works := s.raft.leads(s.raft.leader)
		s.after(x.at+answerWindow-s.now, func() {
			// The cluster had a leader before the deferral was due, and no node was killed since. The worker has wanted
			// deferrals all the time, and the event wasn't given up.
			needsDeferral := w.undeferredAt < x.at && !w.givenUp[x.pos]
			needsAnswer := needsDeferral || x.cameDuringStop
			expected := works && s.stats.Kills == kills && needsAnswer
			if expected && x.original == showsNothing {
				s.fail("W14", "event %d has had no first answer in time", x.pos)
			}
		})
	})
}

// leftOver says which deferral or stub a user still sees (I9).
func (w *workerJudge) leftOver() string {
	i := slices.IndexFunc(w.users.all, func(x *interaction) bool {
		return x.original == showsThinking || x.original == showsStub
	})
	if i < 0 {
		return ""
	}
	x := w.users.all[i]
	return fmt.Sprintf("a deferral is left over: %+v, %+v", *x, w.s.nodes[0].host.record(x))
}
