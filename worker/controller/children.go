package controller

import (
	"context"
	"crypto/sha256"
	"strings"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/bundle"
	"github.com/botnode/botnode/worker/link"
	"github.com/botnode/botnode/worker/protocol"
)

// A child is a process that a worker's program has started for some of its shards. It opens its link with its parent's
// key, and then becomes a copy with a key of its own.

// copyFor returns the copy to which the process of a hello belongs: c itself, or a new child of c. It returns nil if
// the process has to end. authorization is the header with which the process has opened its link.
func (c *Copy) copyFor(hello link.Message, authorization string) *Copy {
	h := c.host
	var offer *fsm.Offer
	h.locked(func() { offer = c.worker.OfferChild(hello) })
	if offer == nil {
		return c
	}
	result, err := h.commit(c.serving, offer)
	if err != nil { // the parent has begun to stop
		result.Code = fsm.Old
	}
	if result.Code == fsm.Old {
		// The parent drains. If the process ended now, its manager would start another one, again and again.
		<-c.serving.Done()
	}
	var child *Copy
	h.input(func() {
		if decisions := c.worker.StartChild(offer, result); decisions != nil {
			_, parentKey, _ := strings.Cut(authorization, " ")
			key := link.ChildKey(parentKey, decisions.ID)
			child = h.addWorker(decisions, c.supervisor, key, sha256.Sum256([]byte(key)))
			child.hideKey = c.hideKey // the child has the parent's key too, and its own begins with that
			child.parent = c.id
			child.explanation = make(chan string, 1)
		}
	})
	return child
}

// explainTimeout is how long the end of a child waits for its supervisor's answer.
const explainTimeout = 500 * time.Millisecond

// askWhyChildEnded returns the reason for the end of a child that has lacked memory, and "" for any other copy. Such a
// process can't say that itself, and the evidence is with its parent's supervisor.
func (c *Copy) askWhyChildEnded() string {
	if c.parent == 0 {
		return ""
	}
	c.supervisor.send(link.Message{Op: link.OpExplain, Copy: c.parent, Child: c.id})
	select {
	case why := <-c.explanation:
		return why
	case <-c.supervisor.closed:
	case <-time.After(explainTimeout):
	}
	return ""
}

// noteExplanation takes a supervisor's answer to link.OpExplain.
func (h *Host) noteExplanation(from *peer, m link.Message) {
	h.locked(func() {
		if c := h.copies[m.Child]; c != nil && c.supervisor == from {
			select {
			case c.explanation <- m.Why:
			default:
			}
		}
	})
}

// hideSecrets removes secrets from what a child says about its own end, as errorText does for a listener's error. A
// supervisor does that for any other copy.
func (c *Copy) hideSecrets(m *link.Message) {
	m.Why = c.hideKey(m.Why)
	if hide := c.host.o.Hide; hide != nil {
		m.Why = hide(m.Why)
	}
	m.Why = string(bundle.Redact([]byte(m.Why), nil))
}

func (h *Host) logPartsGivenUp(a protocol.PartsGivenUp) {
	h.o.Logger.Warn("the worker's processes can't be run as separate parts, so the worker is restarted, "+
		"and from now on a crash of one process restarts all of them",
		zap.String("code", "worker_parts_given_up"), zap.String("bot", h.copies[a.Copy].ref.Bot),
		zap.String("why", a.Why))
}

// syncTo returns when this node has applied the event at a position, or when ctx has ended.
func (h *Host) syncTo(ctx context.Context, bot string, pos uint64) {
	isBehind := false
	h.o.Backend.View(func(s *fsm.State) { isBehind = s.Bot(bot) != nil && s.Bot(bot).LastPos < pos })
	if isBehind {
		_ = retry(ctx, h.o.Backend.Sync) // if ctx has ended, the request fails anyway
	}
}
