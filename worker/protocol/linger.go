package protocol

import (
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/plural"
	"github.com/botnode/botnode/worker/link"
)

// A draining copy lingers while it has conversations. It then reads on past its cut: see routing.go.

const (
	// maxLingering bounds the lingering copies of a worker.
	maxLingering = 2
	// menusLive is how long after its last menu or click a copy expects another click. No add-on sees a game whose
	// state is in a map.
	menusLive = 5 * time.Minute
	// conversationGap is how long nothing must be open. There is such a gap between an answer and the next question.
	conversationGap = 5 * time.Second
)

// lingering is a copy's life after its cut.
type lingering struct {
	lingers    bool
	lingered   bool // it does or did
	replacedAt Time
	cut        uint64 // its reports end there
	staysFor   string // what it had open last
	busyAt     Time   // when that was, or its last request
}

// beginLingering is called when the copy has got its last event.
func (c *Copy) beginLingering(v *view, me *fsm.Copy) {
	c.replacedAt = c.host.at.Now
	if c.plain || !v.mayLinger || !c.settings.Overlap || c.mustNotLinger(v, me) ||
		slices.ContainsFunc(c.links, func(l *addonLink) bool { return l.process == "" }) {
		return
	}
	c.lingers = true
	c.lingered = true
	c.cut = c.read
	for _, l := range c.links {
		c.host.emit(Send{l.conn, link.Message{Op: link.OpLinger}})
	}
}

func (c *Copy) checkLingering(v *view, me *fsm.Copy) {
	if !c.lingers {
		return
	}
	if c.mustNotLinger(v, me) {
		c.lingers = false
		c.staysFor = ""
	} else if open := c.conversations(); open != "" {
		c.staysFor, c.busyAt, c.since = open, c.host.at.Now, c.host.at.Now // the drain's time begins afterwards
	}
}

// stays reports whether a lingering copy has something open, or has yet to say.
func (c *Copy) stays() bool {
	now := c.host.at.Now
	untold := slices.ContainsFunc(c.links, func(l *addonLink) bool { return l.open.Op == "" })
	recentlyOpen := c.staysFor != "" && now-c.busyAt < conversationGap
	mayYetTell := untold && now-c.since < millis(c.settings.DrainTimeoutMS)
	return c.lingers && (recentlyOpen || mayYetTell)
}

func (c *Copy) replacedWithin(ms int64) bool { return c.host.at.Now-c.replacedAt < millis(ms) }

func (c *Copy) mustNotLinger(v *view, me *fsm.Copy) bool {
	inVoice := c.keepsVoice() && c.voiceGuilds() > 0 && c.replacedWithin(c.settings.VoiceLingerMS)
	if !c.replacedWithin(c.settings.LingerMS) && !inVoice {
		return true
	}
	if me.Dismissed || me.Leaving || c.signaled || c.draining || c.loggedOut || v.lost || c.isBlocked() {
		return true
	}
	newer := 0
	for _, o := range c.host.copies {
		if o.Ref == c.Ref && o.phase == serving && o.staysFor != "" && o.replacedAt > c.replacedAt {
			newer++
		}
	}
	if newer >= maxLingering || c.anyOther(func(o *Copy) bool { return o.plain }) {
		return true
	}
	return slices.ContainsFunc(v.consumer.Copies, func(cp fsm.Copy) bool {
		// Only a copy at this node can pass events to it. An exclusive one would wait for its end.
		servesElsewhere := cp.State == fsm.CopyActive && cp.Node != me.Node
		return servesElsewhere || cp.Exclusive
	})
}

// conversations says for people what the copy has open; "" for nothing.
func (c *Copy) conversations() string {
	var open []string
	count := func(n int, what string) {
		if n > 0 {
			open = append(open, plural.Of(n, what))
		}
	}
	waits, timers := 0, 0
	for _, l := range c.links {
		waits = waits + l.open.Waits
		timers = timers + l.open.Timers
	}
	count(waits, "open conversation")
	count(timers, "timer")
	if c.keepsVoice() {
		count(c.voiceGuilds(), "voice connection")
	}
	if c.host.at.Now < c.menusUntil {
		open = append(open, "recent buttons, menus or forms")
	}
	return strings.Join(open, ", ")
}
