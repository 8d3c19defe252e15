package sim

import (
	"fmt"
	"slices"
	"strings"
)

// Reaction is a user's reaction to a message.
type Reaction struct {
	Channel ID `json:"channel"`
	Message ID `json:"message"`
	// User is as in Say.
	User ID `json:"user,omitempty"`
	// Emoji is a Unicode emoji, or "name:id" of a custom one.
	Emoji string `json:"emoji"`
	// Remove takes the reaction back.
	Remove bool `json:"remove,omitempty"`
}

// React lets a user add or remove a reaction, and returns how many sessions took the event. A repeat sends the
// event again, as Discord may, and counts once.
func (s *Server) React(r Reaction) (int, error) {
	w := s.world
	w.mu.Lock()
	defer w.mu.Unlock()
	a, err := w.actor(0, r.Channel, r.User, false)
	if err != nil {
		return 0, err
	}
	r.Channel = a.channel
	r.User = a.user
	h := w.history(r.Channel)
	if h.rows[r.Message] == nil {
		return 0, fmt.Errorf("%w: channel %v has no message %v", ErrUnknown, r.Channel, r.Message)
	}
	if err := a.needs(h.reactionNeeds(r), "react"); err != nil {
		return 0, err
	}
	if a.checked() && a.guild.state(a.channel).archived() {
		return 0, fmt.Errorf("%w: thread %v is archived", ErrRefused, r.Channel)
	}
	return s.react(r), nil
}

// reactionNeeds returns the permissions that a reaction needs. Joining an existing one needs no AddReactions.
func (h *history) reactionNeeds(r Reaction) Permissions {
	switch {
	case r.Remove:
		return 0
	case len(h.reactors(r.Message, r.Emoji)) > 0:
		return ReadMessageHistory
	}
	return ReadMessageHistory | AddReactions
}

// reacted is one user's one emoji on a message.
type reacted struct {
	emoji string
	user  ID
}

// reactors lists the users who have reacted with an emoji.
func (h *history) reactors(message ID, emoji string) (users []ID) {
	for _, r := range h.reactions[message] {
		if r.emoji == emoji {
			users = append(users, r.user)
		}
	}
	return users
}

// setReactions replaces a message's reactions, and the counts that the message shows.
func (h *history) setReactions(message ID, list []reacted) {
	h.reactions[message] = list
	counts := []obj{}
	seen := map[string]bool{}
	for _, r := range list {
		if seen[r.emoji] {
			continue
		}
		seen[r.emoji] = true
		users := h.reactors(message, r.emoji)
		counts = append(counts, obj{
			"emoji": emojiOf(r.emoji), "count": len(users), "me": slices.Contains(users, BotID), "me_burst": false,
			"burst_colors": []any{}, "count_details": obj{"burst": 0, "normal": len(users)},
		})
	}
	h.put(message, with(h.rows[message], obj{"reactions": counts}))
}

// react changes a reaction on a message that exists; the caller holds the world's lock.
func (s *Server) react(r Reaction) int {
	h := s.world.history(r.Channel)
	one := reacted{r.Emoji, r.User}
	list := h.reactions[r.Message]
	event := obj{
		"user_id": r.User, "channel_id": r.Channel, "message_id": r.Message, "emoji": emojiOf(r.Emoji),
		"burst": false, "type": 0,
	}
	if r.Remove {
		h.setReactions(r.Message, slices.DeleteFunc(list, func(x reacted) bool { return x == one }))
		return s.emitIn(r.Channel, "MESSAGE_REACTION_REMOVE", event)
	}
	if !slices.Contains(list, one) {
		h.setReactions(r.Message, append(list, one))
	}
	event["message_author_id"] = authorOf(h.rows[r.Message])
	if g := s.world.owner[r.Channel]; g != nil {
		event["member"], _ = g.members.get(r.User)
	}
	return s.emitIn(r.Channel, "MESSAGE_REACTION_ADD", event)
}

// emojiOf reads an emoji of a path: "name:id", or a unicode one.
func emojiOf(s string) obj {
	name, id, custom := strings.Cut(s, ":")
	if custom {
		return obj{"id": id, "name": name}
	}
	return obj{"id": nil, "name": s}
}
