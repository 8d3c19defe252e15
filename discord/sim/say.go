package sim

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// ErrUnknown is returned for a guild, channel or user that isn't there.
var ErrUnknown = errors.New("sim: unknown guild, channel or user")

// ErrRefused is returned for what Discord doesn't let a user do.
var ErrRefused = errors.New("sim: Discord would reject this")

// Say is a message that a user writes.
type Say struct {
	// Guild is the guild; 0 is the first.
	Guild ID `json:"guild,omitempty"`
	// Channel is the channel or thread; 0 is the guild's first text channel.
	Channel ID `json:"channel,omitempty"`
	// User is the author, a member; 0 is the guild's first member, its owner.
	User ID `json:"user,omitempty"`
	// Content is the text.
	Content string `json:"content"`
	// DM sends it to the bot as a direct message.
	DM bool `json:"dm,omitempty"`
	// ReplyTo is the message that it replies to, whose author it mentions.
	ReplyTo ID `json:"reply_to,omitempty"`
}

// Said is a message that was said, and a way to wait for the answer.
type Said struct {
	// ID and Channel are those of the message.
	ID      ID `json:"id"`
	Channel ID `json:"channel"`
	// Delivered is the number of sessions that took it; 0 in a channel that the bot can't view.
	Delivered int `json:"delivered"`

	ledger *Ledger
	from   int
}

// Answer waits for the first message that the bot creates in the same channel
// after this one was said.
func (m *Said) Answer(ctx context.Context) (Posted, error) {
	return m.ledger.WaitPosted(ctx, m.from, func(p Posted) bool { return p.Channel == m.Channel && !p.Deduped })
}

// actor is a user who acts in a channel.
type actor struct {
	guild         *guild // nil in direct messages, and in a foreign channel
	channel, user ID
}

// actor fills in the defaults of Say and Interact.
func (w *world) actor(guildID, channel, user ID, dm bool) (actor, error) {
	recipient := w.dms[channel]
	byRecipient := user == 0 || user == recipient
	if recipient != 0 && byRecipient {
		return actor{channel: channel, user: recipient}, nil
	}
	g := w.at(0)
	if channel != 0 && !IsForeign(channel) {
		g = w.owner[channel]
	} else if guildID != 0 {
		g = w.guildOf(guildID)
	}
	if user == 0 && g != nil {
		user = g.members.author(0)
	}
	_, known := w.user(user)
	if IsForeign(channel) && known && user != BotID {
		return actor{channel: channel, user: user}, nil
	}
	if dm && known && user != BotID {
		return actor{channel: w.dmWith(user), user: user}, nil
	}
	if channel == 0 && g != nil && len(g.text) > 0 {
		channel = g.text[0]
	}
	if dm || g == nil || channel == 0 || !g.members.has(user) {
		return actor{}, ErrUnknown
	}
	return actor{g, channel, user}, nil
}

// checked reports whether the user's permissions are checked.
func (a actor) checked() bool { return a.guild != nil && !a.guild.lenient }

// needs returns an error unless the user has the permissions. what is the action, for the error.
func (a actor) needs(p Permissions, what string) error {
	if a.checked() && !a.guild.permissions(a.guild.rightsOf(a.user), a.channel).has(p|ViewChannel) {
		return fmt.Errorf("%w: user %v lacks the permission to %s in channel %v", ErrRefused, a.user, what, a.channel)
	}
	return nil
}

// mayWrite checks a user's new message, and counts it for the slow mode.
func (a actor) mayWrite() error {
	if !a.checked() {
		return nil
	}
	if err := a.needs(SendMessages, "write"); err != nil {
		return err
	}
	if a.guild.state(a.channel).locked() {
		if err := a.needs(ManageThreads, "write in a locked thread"); err != nil {
			return err
		}
	}
	if wait := a.guild.slowMode(a.user, a.channel); wait > 0 {
		return fmt.Errorf("%w: slow mode is on, user %v must wait another %v",
			ErrRefused, a.user, wait.Round(time.Second))
	}
	return nil
}

// Say lets a user write a message. It returns ErrRefused if the user may not write there now.
func (s *Server) Say(m Say) (*Said, error) {
	w := s.world
	w.mu.Lock()
	defer w.mu.Unlock()
	a, err := w.actor(m.Guild, m.Channel, m.User, m.DM)
	if err != nil {
		return nil, err
	}
	h := w.history(a.channel)
	if m.ReplyTo != 0 && h.rows[m.ReplyTo] == nil {
		return nil, fmt.Errorf("%w: channel %v has no message %v", ErrUnknown, a.channel, m.ReplyTo)
	}
	if err := a.mayWrite(); err != nil {
		return nil, err
	}
	s.changes.unarchive(a.guild, a.channel)
	said := &Said{ID: w.ids.next(), Channel: a.channel, ledger: s.ledger}
	r := s.userMessage(said.ID, a, &m)
	h.add(said.ID, r)
	s.ledger.mu.Lock()
	said.from = len(s.ledger.posted)
	s.ledger.mu.Unlock()
	said.Delivered = s.emitMessage(a.guild, a.channel, "MESSAGE_CREATE", r)
	return said, nil
}

// userMessage renders a user's message as its event has it.
func (s *Server) userMessage(id ID, a actor, m *Say) (r raw) {
	w := s.world
	if a.guild == nil {
		user, _ := w.user(a.user)
		more := obj{"author": user, "channel_type": channelDM}
		r = s.botMessage(id, a.channel, &messageBody{Content: m.Content}, nil, more)
	} else {
		content := encode(m.Content)
		t := newTemplate(a.guild, a.channel, a.user, s.opts.PadMessages)
		r = t.render(id, time.Now(), string(content[1:len(content)-1]))
	}
	if found := w.mentionsIn(m.Content, a.user, a.channel, m.ReplyTo, channelMentions); !found.empty() {
		r = with(r, found.fields(w, a.channel))
	}
	if m.ReplyTo != 0 {
		r = with(r, w.replyFields(a.channel, m.ReplyTo))
	}
	return r
}

// Edit is a user's change of a message that was said.
type Edit struct {
	Channel ID     `json:"channel"`
	Message ID     `json:"message"`
	Content string `json:"content"`
}

// Edit lets the author of a message change its text. It returns how many sessions took the MESSAGE_UPDATE.
func (s *Server) Edit(e Edit) (int, error) {
	w := s.world
	w.mu.Lock()
	defer w.mu.Unlock()
	r := w.history(e.Channel).rows[e.Message]
	g := w.owner[e.Channel]
	author := authorOf(r)
	switch {
	case !w.exists(e.Channel) || author == 0 || author == BotID:
		return 0, fmt.Errorf("%w: channel %v has no user message %v", ErrUnknown, e.Channel, e.Message)
	case g != nil && g.state(e.Channel).archived():
		return 0, fmt.Errorf("%w: thread %v is archived", ErrRefused, e.Channel)
	}
	b := read[messageBody](r)
	found := w.mentionsIn(e.Content, author, e.Channel, b.replyTo(), channelMentions)
	fields := found.fields(w, e.Channel)
	fields["content"] = e.Content
	fields["edited_timestamp"] = ts(time.Now())
	r = with(r, fields)
	w.history(e.Channel).put(e.Message, r)
	return s.emitMessage(g, e.Channel, "MESSAGE_UPDATE", r), nil
}
