package proxy

import (
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/worker/protocol"
)

// sendEvents sends a page of the session's pending events, and returns a channel to wait on.
func (c *conn) sendEvents() <-chan struct{} {
	s := c.sess
	if s.stream != nil {
		return c.sendStream()
	}
	if s.replay && s.next > s.upTo {
		if s.seqAhead() {
			c.end(badSeq())
			return always
		}
		s.replay = false
		if !s.counted {
			s.lastS = max(s.lastS, s.seq(s.next-1))
		}
		c.dispatch(discord.EventResumed, s.lastS, &body{d: []byte(`{"_trace":["botnode"]}`)})
	}
	items, wake, lost := s.feed.after(&s.follower, s.next)
	if e := s.ended.Load(); e != nil {
		c.end(e)
		return always
	}
	if lost {
		c.end(invalid())
		return always
	}
	if len(items) == 0 {
		return wake
	}
	c.batch(func() {
		n := 0 // heartbeats are answered between two batches
		for _, it := range items {
			if c.over != nil || s.replay && it.Pos > s.upTo || n >= burstSize {
				return
			}
			s.next = it.Pos + 1
			s.passed += it.Weight()
			c.sendEvent(it)
			n += len(it.Raw)
		}
	})
	c.reportPosition(s)
	return always
}

// eventForgotten is sent in place of a blanked event, so that the session's numbers have no gap. Libraries ignore a
// type that they don't know, and would fail at a known one without its fields.
const eventForgotten = "BOTNODE_FORGOTTEN"

// sendEvent sends an event, if the session gets it.
func (c *conn) sendEvent(it *item) {
	s := c.sess
	event, b := it.Type, body{d: it.Raw, shared: &it.deflation}
	switch {
	case protocol.ForRequester(it.Type):
		d, mine := c.asked.answer(it.Type, it.Raw)
		if !mine {
			return
		}
		b = body{d: d}
		s.answered(it.Pos)
	case !s.passes(it.Entry), !s.number(it.Pos):
		return
	case it.Blanked():
		event, b = eventForgotten, body{d: []byte("{}")}
	default:
		if d, same := s.content(it.Entry); !same {
			b = body{d: d}
		}
	}
	c.dispatch(event, s.lastS, &b)
}
