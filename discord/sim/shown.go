package sim

import (
	"encoding/json"
	"slices"
	"time"
)

// Kinds of Shown.
const (
	ShownMessage = "message"
	ShownEdit    = "edit"
	ShownModal   = "modal"
	ShownChoices = "choices"
)

// Shown is something that the bot has shown to users. The ledger keeps these with Options.KeepShown.
type Shown struct {
	At time.Time
	// Kind is one of the Shown constants. The edit that ends a deferral is a message.
	Kind             string
	Channel, Message ID
	// Interaction is the interaction that it answers, if any.
	Interaction ID
	// Recipient is the user of a channel of direct messages.
	Recipient ID
	// Data is the message as it was then, the modal, or the choices.
	Data json.RawMessage
	// Files has the content of the files that came with the request, by name.
	Files map[string][]byte
	// Pinged is as in Posted.
	Pinged string
	// Posted says that Ledger.Posted lists it, too.
	Posted bool
}

// show completes a record and adds it to the ledger. The caller holds the world's lock.
func (c *call) show(s Shown) {
	if !c.srv.opts.KeepShown {
		return
	}
	w := c.srv.world
	l := c.srv.ledger
	if s.Data == nil {
		s.Data = w.history(s.Channel).rows[s.Message]
	}
	s.At = time.Now()
	s.Recipient = w.dms[s.Channel]
	s.Files = map[string][]byte{}
	for _, f := range c.files {
		s.Files[f.name] = f.data
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.shown = append(l.shown, s)
	l.wakeLocked()
}

// showPosted records a posted message.
func (c *call) showPosted(p *Posted) {
	s := Shown{
		Kind: ShownMessage, Channel: p.Channel, Message: p.ID, Interaction: p.Interaction, Pinged: p.Pinged,
		Posted: true,
	}
	if p.Edited {
		s.Kind = ShownEdit
	}
	c.show(s)
}

// ShownFrom returns what the bot has shown, without the first n records.
func (l *Ledger) ShownFrom(n int) []Shown {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.shown[min(n, len(l.shown)):])
}
