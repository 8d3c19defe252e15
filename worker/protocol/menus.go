package protocol

import (
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/internal/events/origin"
)

// A click on a button has to reach the copy that wrote the button, because only that copy has the button's collector,
// the listener that waits for its clicks. So each copy remembers the menus that it has written.

const (
	// menusPerGeneration is the size of each of the two maps in menus.
	menusPerGeneration = 1 << 14
	// menusInUseFor is how long after its last menu or click a copy expects another click. The node has to go by time,
	// because an add-on can't see every conversation: a game, say, may keep its state only in a map of the program.
	menusInUseFor = 5 * time.Minute
)

// menu is something that a user can click or fill in. It is one of three things:
//   - A message with components: id is the message's.
//   - Any message that answers an interaction: id is the interaction's.
//   - A form (a modal): id is its user's, and modal is its custom id.
type menu struct {
	id    discord.Snowflake
	modal string
}

// menus are those that a copy has written. Each has the number of its last write. The host numbers the writes of all
// its copies, so the copy with the highest number has written the menu last.
type menus struct {
	// When newer is full, it replaces older. That bounds the memory, and forgets the oldest menus first.
	newer, older map[menu]uint64
	inUseUntil   Time
}

func (m *menus) noteWrite(written menu, number uint64, now Time) {
	if m.newer == nil || len(m.newer) == menusPerGeneration {
		m.older = m.newer
		m.newer = map[menu]uint64{}
	}
	m.newer[written] = number
	m.noteUse(now)
}

func (m *menus) noteUse(now Time) { m.inUseUntil = now + menusInUseFor }

func (m *menus) mayBeInUse(now Time) bool { return now < m.inUseUntil }

// lastWrite returns the number of the last write of the menu that an interaction comes from. It is 0 if the copy has
// not written that menu, or if in is nil.
func (m *menus) lastWrite(in *Interaction) uint64 {
	if in == nil {
		return 0
	}
	numberOf := func(key menu) uint64 { return max(m.newer[key], m.older[key]) }
	if in.Kind == origin.Modal {
		return numberOf(menu{id: in.User, modal: in.Name})
	}
	return max(numberOf(menu{id: in.Source}), numberOf(menu{id: in.Parent}))
}

// WroteMessage records that the copy has sent or edited a message with components.
func (c *WorkerCopy) WroteMessage(id discord.Snowflake) { c.interactions.wrote(menu{id: id}) }

// WroteAnswer records that the copy has given an interaction a first answer that has components, or is a form.
// Discord's response to a first answer may name no message, so the menu is known by the interaction. kind is the
// answer's type, and customID is that of the form.
func (c *WorkerCopy) WroteAnswer(in *Interaction, kind int, customID string) {
	c.NoteMenuUse()
	switch kind {
	case deferral.Message:
		c.interactions.wrote(menu{id: in.ID})
	case deferral.Update:
		c.interactions.wrote(menu{id: in.Source})
	case deferral.Modal:
		c.interactions.wrote(menu{id: in.User, modal: customID})
	}
}

func (r *interactionRuns) wrote(m menu) {
	if m.id != 0 {
		r.host.menuWrites++
		r.menus.noteWrite(m, r.host.menuWrites, r.now())
	}
}
