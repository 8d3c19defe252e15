package protocol

import (
	"slices"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/deferral"
	"github.com/botnode/botnode/internal/origin"
)

// An event's owner may delegate it to a lingering copy at its node. It holds the event meanwhile and reports on it, so
// the replicated state needn't know. A lingering copy reads an event only when its owner has decided.

// maxMenus is half of the menus that a copy remembers at most.
const maxMenus = 1 << 14

// menu is what an interaction can come from: a message, the messages of an interaction, or a user's modal.
type menu struct {
	id    discord.Snowflake
	modal string
}

// menus are those that a copy has written, each with the host's count of such writes.
type menus struct {
	newer, older map[menu]uint64
	menusUntil   Time
}

// delegation is part of an event in its owner.
type delegation struct {
	delegate *Copy
	run      *Event // the delegate's, once it has begun
}

// fed is the tag of an event that only a lingering copy's collectors get.
var fed = []byte(`{"mode":"feed"}`)

// WroteMessage records that the copy has sent or edited a message with components.
func (c *Copy) WroteMessage(id discord.Snowflake) { c.wrote(menu{id: id}) }

// WroteAnswer does so for a first answer of a type, whose response may name no message. customID is a modal's.
func (c *Copy) WroteAnswer(in *Interaction, kind int, customID string) {
	c.NoteUse()
	switch kind {
	case deferral.Message:
		c.wrote(menu{id: in.ID})
	case deferral.Update:
		c.wrote(menu{id: in.Source})
	case deferral.Modal:
		c.wrote(menu{in.User, customID})
	}
}

func (c *Copy) wrote(m menu) {
	if m.id == 0 {
		return
	}
	if c.newer == nil || len(c.newer) == maxMenus {
		c.newer, c.older = map[menu]uint64{}, c.newer
	}
	c.host.writes++
	c.newer[m] = c.host.writes
	c.menusUntil = c.host.at.Now + menusLive
}

// lastWrite returns when the copy last wrote what an interaction comes from; 0 if it never has.
func (c *Copy) lastWrite(in *Interaction) uint64 {
	of := func(m menu) uint64 { return max(c.newer[m], c.older[m]) }
	switch {
	case in == nil:
		return 0
	case in.Kind == origin.Modal:
		return of(menu{in.User, in.Name})
	}
	return max(of(menu{id: in.Source}), of(menu{id: in.Parent}))
}

// delegates reports whether a lingering copy is to run one of this copy's events.
func (c *Copy) delegates(e *Event) bool {
	writer := c
	for _, o := range c.host.copies {
		if o == c || o.Ref != c.Ref || !o.lingers || o.phase != serving || o.read >= e.Pos ||
			o.streamOf(e.Entry) == nil {
			continue
		}
		if o.hasVoice(e.Guild) {
			writer = o
			break
		}
		in := c.interaction(e.Entry)
		if o.replacedWithin(o.settings.LingerMS) && o.lastWrite(in) > writer.lastWrite(in) {
			writer = o
		}
	}
	if writer != c {
		e.delegate = writer
	}
	return writer != c
}

// takeLingering is take for an entry after a lingering copy's cut.
func (c *Copy) takeLingering(v *view, entry *fsm.Entry) bool {
	e := &Event{Entry: entry, stream: c.streamOf(entry)}
	held, decided := c.decision(v, e.Pos)
	switch {
	case !decided:
		return false
	case held != nil && held.delegate == c:
		e.Again = held.Again || e.Pos <= held.stream.copy.takeover
		if !c.begin(v, e) {
			return false
		}
		held.run = e
		c.open = append(c.open, e)
		c.send(e, c.tag(e.Pos, "run"))
	case e.stream == nil, e.Type == discord.EventInteractionCreate, e.Blanked():
	case v.deletesStub(entry):
		c.send(e, muted)
	default:
		c.send(e, fed)
	}
	return true
}

// decision reports whether it is settled who runs an event. held is the event in its owner, if it is open there.
func (c *Copy) decision(v *view, pos uint64) (held *Event, decided bool) {
	if v.consumer.Finished(pos) {
		return nil, true
	}
	i := slices.IndexFunc(c.host.copies, func(o *Copy) bool { return o.ID == v.consumer.Owner(pos) })
	if i < 0 {
		return nil, false
	}
	owner := c.host.copies[i]
	if owner.phase != serving || owner.loggedOut || !owner.following || owner.ownRead() < pos {
		return nil, false
	}
	held = owner.opened(pos)
	return held, held == nil || held.running || held.delegate != nil
}

// ownRead is the last position that the copy has read as a possible owner.
func (c *Copy) ownRead() uint64 {
	if c.lingered {
		return min(c.cut, c.read) // a new login reads again
	}
	return c.read
}

// settleDelegated reports whether a delegate has finished an event. It takes back one that the delegate won't finish.
func (c *Copy) settleDelegated(e *Event) (finished bool) {
	switch d := e.delegate; {
	case d == nil:
	case e.run != nil && (e.run.finished || d.isLastRun(e.run)):
		c.dirty = true
		c.urgent = c.urgent || e.run.early
		return true
	case d.phase > remembering, e.run == nil && !d.lingers:
		e.Again = e.Again || e.run != nil
		e.delegation = delegation{}
	}
	return false
}

// leavesToDelegate reports whether a copy that stops reports an event as finished, since another copy runs it.
func (c *Copy) leavesToDelegate(e *Event) bool {
	if e.run == nil || c.phase == serving && !c.loggedOut {
		return false
	}
	return e.delegate.phase == serving || e.run.finished || e.delegate.isLastRun(e.run)
}

func (c *Copy) hasDelegated() bool {
	return slices.ContainsFunc(c.open, func(e *Event) bool { return e.delegate != nil })
}
