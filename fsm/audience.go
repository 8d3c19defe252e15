package fsm

import (
	"slices"
	"strings"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/jsonscan"
)

// The milliseconds that an event may wait for others, so that they share an entry of the log.
const (
	DefaultEventDelayMS = 100
	MaxEventDelayMS     = 1000
)

// EventDelayMS returns how long a bot's events may wait for others. Under older rules none waits, since the
// configuration couldn't switch it off.
func (s *State) EventDelayMS(b *Bot) int64 {
	switch ms := b.Config.EventDelayMS; {
	case !s.hasRules(RulesEventDelay):
		return 0
	case ms != nil:
		return *ms
	}
	return DefaultEventDelayMS
}

// Audience tells a shard's owner which events anybody wants. It needs no lock. The zero value wants all.
type Audience struct {
	known               bool
	handlers, interests handlerTable // never changed in place
	clients             discord.Intents
	presences           bool // the cache keeps them
}

// Audience returns who wants the events of a shard.
func (s *State) Audience(b *Bot, sh *Shard) Audience {
	if !s.hasRules(RulesEventDelay) || len(b.consumers.checkpoints) > 0 {
		return Audience{}
	}
	return Audience{
		known: true, handlers: s.handlersOf(sh.Owner, b), interests: b.interests, clients: b.clients.intents,
		presences: b.cache.Policies()[cache.Presences].Mode != cache.Off,
	}
}

// Ignores reports whether an event won't enter the journal, and is of a kind that no check of permissions relies on.
func (a *Audience) Ignores(e *Event) bool {
	chatter := e.Type == discord.EventTypingStart || e.Type == discord.EventPresenceUpdate ||
		strings.HasPrefix(e.Type, "MESSAGE_")
	if !a.known || !chatter || a.clients.BringsAny(e.Type) {
		return false
	}
	if _, followed := a.interests[e.Type]; followed {
		return false
	}
	return !slices.ContainsFunc(a.handlers[e.Type], func(name string) bool { return !slices.Contains(e.Skips, name) })
}

// Blank returns what the log needs of an event. Of a presence that would change nothing, that is its number, and its
// guild for package silence.
func (a *Audience) Blank(e *Event) Event {
	if e.Type != discord.EventPresenceUpdate || a.presences || e.Deep || !a.Ignores(e) {
		return *e
	}
	if user := jsonscan.Get(e.Raw, "user"); slices.Contains(user, ',') { // more than its id: the user has changed
		return *e
	}
	return Event{S: e.S, Type: e.Type, Guild: e.Guild}
}

// blank reports whether the owner has left an event's data out.
func (s *State) blank(e *Event) bool {
	return len(e.Raw) == 0 && e.Type == discord.EventPresenceUpdate && s.hasRules(RulesEventDelay)
}
