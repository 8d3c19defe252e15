package botnode

import (
	"encoding/json"

	dgo "github.com/disgoorg/disgo/discord"

	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/internal/author/refusal"
)

// replySnapshot is a copy of a run's replyState at one moment. It is stored with the result of a step that has answered
// the interaction. A later run that skips the step restores the snapshot. Otherwise that run would take the handler's
// next message for the first answer.
type replySnapshot struct {
	Answer         dgo.InteractionResponseType `json:"answer,omitempty"`
	AnsweredBefore bool                        `json:"answered_before,omitempty"`
	Extended       bool                        `json:"extended,omitempty"`
	Private        bool                        `json:"private,omitempty"`
	Preempted      bool                        `json:"preempted,omitempty"`
	Updates        bool                        `json:"updates,omitempty"`
	Edited         bool                        `json:"edited,omitempty"`
	Displaced      bool                        `json:"displaced,omitempty"`
	Substitute     uint64                      `json:"substitute,omitempty"`
	Firsts         int64                       `json:"firsts,omitempty"`
}

func (c *Context) snapshotReply() replySnapshot {
	r := &c.reply
	return replySnapshot{
		Answer: c.api.Answer(), AnsweredBefore: c.api.AnsweredBefore(), Extended: r.extended.Load(),
		Private: r.private.Load(), Preempted: r.preempted.Load(), Updates: r.updates.Load(), Edited: r.edited.Load(),
		Displaced: r.displaced.Load(), Substitute: r.substitute.Load(), Firsts: r.firsts.Load(),
	}
}

func (c *Context) restoreReply(s replySnapshot) {
	c.api.SetAnswer(s.Answer, s.AnsweredBefore)
	c.reply.private.Store(s.Private)
	c.reply.preempted.Store(s.Preempted)
	c.reply.updates.Store(s.Updates)
	c.reply.edited.Store(s.Edited)
	c.reply.displaced.Store(s.Displaced)
	c.reply.substitute.Store(s.Substitute)
	c.reply.firsts.Store(s.Firsts)
	if s.Extended {
		c.api.OnDeferred()
	}
}

// progress returns a number that grows as an interaction goes from no answer to a deferral, and then with each message.
func (s replySnapshot) progress() int64 {
	switch {
	case s.Answer == 0:
		return 0
	case s.Answer == dgo.InteractionResponseTypeDeferredCreateMessage && !s.Edited:
		return 1
	}
	return 2 + s.Firsts
}

// catchUpReply restores the snapshot of a step's answers, unless the run has already got further. That can happen
// because steps in goroutines end in any order.
func (c *Context) catchUpReply(s replySnapshot) {
	c.steps.mu.Lock()
	defer c.steps.mu.Unlock()
	if s.Answer != 0 && s.progress() >= c.snapshotReply().progress() {
		c.restoreReply(s)
		c.noteReply()
	}
}

// noteReply records that the calling goroutine has answered the interaction, for the steps that it is in.
func (c *Context) noteReply() {
	if call := c.steps.current.Get(); call != nil {
		for s := call.step; s != nil; s = s.outer {
			s.replied.Store(true)
		}
	}
}

// replyRecord returns what is stored with the step's result; nil if its function hasn't answered.
func (s *step) replyRecord() []byte {
	if !s.replied.Load() {
		return nil
	}
	raw, _ := json.Marshal(s.c.snapshotReply()) // only numbers and booleans
	return raw
}

// adoptReply continues the run from the answers in a record that replyRecord has returned.
func (s *step) adoptReply(record []byte) {
	var stored replySnapshot
	if json.Unmarshal(record, &stored) == nil && stored.Answer != 0 {
		s.c.cancelDeferral()
		s.c.catchUpReply(stored)
	}
}

// failedReply holds the run's replyState before and after a step that answered the interaction and then failed.
type failedReply struct{ before, after replySnapshot }

// repeatReplies is called before a step's function. If the step has answered and failed earlier in this run, the
// replyState is set back to before that call. The function then repeats its answers as a later run would, and they
// aren't shown twice. The caller calls end when the function has returned.
func (s *step) repeatReplies() (end func()) {
	c := s.c
	earlier := s.failedReply
	unchangedSinceFailure := earlier.after.Answer != 0 && earlier.after == c.snapshotReply()
	if unchangedSinceFailure { // otherwise the handler has sent further answers that build on the step's
		c.restoreReply(earlier.before)
	}
	before := c.snapshotReply()
	return func() {
		if c.snapshotReply().progress() < earlier.after.progress() { // this call got less far than the failed one
			c.catchUpReply(earlier.after)
		}
		if s.replied.Load() {
			s.failedReply = failedReply{before, c.snapshotReply()}
		}
	}
}

// findReply asks Discord whether an interrupted step has answered the interaction. Such a step isn't called again, and
// has stored nothing. The finding is stored, because a later run couldn't tell the step's answer from the handler's
// next answer.
func (s *step) findReply(steps *rest.RoundTripper) error {
	c := s.c
	if c.handler != InteractionsHandler {
		return nil
	}
	find := func() ([]byte, error) {
		if s.replied.Load() {
			return s.replyRecord(), nil
		}
		if !c.api.Answered() || c.loading() {
			return c.shownReply()
		}
		return s.replyRecord(), nil
	}
	key := c.stepKey(s.name, "found reply")
	record, err := steps.Step(c, rest.Step{Event: c.entry.Pos, Name: key, Title: s.name, Call: find})
	s.adoptReply(record)
	return err
}

// shownReply returns a replyRecord if the interaction's first answer is a message by now.
func (c *Context) shownReply() ([]byte, error) {
	client, err := c.REST()
	if err != nil {
		return nil, err
	}
	a := c.toUser(dgo.MessageCreate{})
	first, err := a.original(client)
	if err != nil && !isUnanswered(err) && refusal.Of(err) == refusal.Temporary {
		return nil, err
	}
	if first == nil || first.ID == a.Source || isLoading(first) || isStub(first) {
		return nil, nil
	}
	shown := c.snapshotReply()
	shown.Answer = dgo.InteractionResponseTypeCreateMessage
	shown.Firsts++
	return json.Marshal(shown)
}
