package fsm

import (
	"slices"
	"strings"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// The default and the maximum of how many milliseconds an event may wait for other events, so that they share an entry
// of the log.
const (
	DefaultEventDelayMS = 100
	MaxEventDelayMS     = 1000
)

// EventDelayMS returns how long a bot's events may wait for other events. Under older rules no event waits, because the
// configuration couldn't switch the wait off.
func (s *State) EventDelayMS(b *Bot) int64 {
	switch ms := b.Config.EventDelayMS; {
	case !s.hasRules(RulesEventDelay):
		return 0
	case ms != nil:
		return *ms
	}
	return DefaultEventDelayMS
}

// Audience tells a shard's owner which events anybody wants, so that the owner can treat the others as less urgent. It
// may be used without the state's lock. The zero value wants all events.
type Audience struct {
	known               bool
	handlers, interests handlerTable // never changed in place
	clients             discord.Intents
	presences           bool // the cache keeps presences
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

// Blank returns the part of an event that has to go into the log. That is the whole event, except for a PRESENCE_UPDATE
// that would change nothing. Such an event keeps only its number, its type, and its guild, which package silence needs.
func (a *Audience) Blank(e *Event) Event {
	if e.Type != discord.EventPresenceUpdate || a.presences || e.Deep || !a.Ignores(e) {
		return *e
	}
	// Discord sends more of the user than its id only if the user has changed. Such an event is kept whole.
	if user := jsonscan.Get(e.Raw, "user"); slices.Contains(user, ',') {
		return *e
	}
	return Event{S: e.S, Type: e.Type, Guild: e.Guild}
}

// blank reports whether the owner has left an event's data out.
func (s *State) blank(e *Event) bool {
	return len(e.Raw) == 0 && e.Type == discord.EventPresenceUpdate && s.hasRules(RulesEventDelay)
}
