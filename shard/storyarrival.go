package shard

import (
	"slices"
	"strings"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/story"
)

// arrival is a committed event that is to be recorded for its story.
type arrival struct {
	event    story.Event // without what describe adds
	raw      []byte
	wanted   []string // the handlers and consumers that get the event
	filtered []string // the handlers whose filters have rejected it
	// noIntent says that the session lacks the intent MESSAGE_CONTENT.
	noIntent bool
}

// causedByUser reports whether a person causes events of a type, and so may ask why the bot didn't answer. Such events
// are recorded even if no handler wants them.
func causedByUser(event string) bool {
	switch event {
	case discord.EventInteractionCreate, discord.EventVoiceStateUpdate,
		discord.EventGuildMemberAdd, discord.EventGuildMemberUpdate, discord.EventGuildMemberRemove:
		return true
	}
	return strings.HasPrefix(event, "MESSAGE_")
}

// arrived queues the events of this node's shards. The state is locked meanwhile, so no payload is looked at here.
func (s *stories) arrived(intakes []fsm.Intake) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range intakes {
		in := &intakes[i]
		if in.Shard.Owner != s.o.Self || in.Type == fsm.EventRepair {
			continue
		}
		intents := discord.Intents(in.Shard.Intents)
		a := arrival{wanted: recipients(in), filtered: in.Skips}
		a.noIntent = intents != 0 && !intents.Has(discord.IntentMessageContent)
		switch {
		case len(a.wanted) == 0 && !causedByUser(in.Type):
			continue
		case in.Entry != nil:
			a.event = eventOf(in.Entry, in.Generation)
			a.raw = in.Entry.Raw
		default:
			e := fsm.Entry{
				Bot: in.Bot.Name, Shard: in.Shard.Key, SID: in.SID, S: in.S, Type: in.Type, Guild: in.Guild, At: in.At,
			}
			a.event = eventOf(&e, in.Generation)
			a.raw = s.queued.keep(in.Raw)
		}
		s.queued.arrivals = append(s.queued.arrivals, a)
		s.wakeUp()
	}
}

// recipients returns the handlers and the consumers that are to get an event.
func recipients(in *fsm.Intake) []string {
	if in.Entry == nil {
		return nil
	}
	if readers := in.Bot.Readers(in.Type); len(readers) > 0 {
		return slices.Concat(in.Entry.Handlers, readers)
	}
	return slices.Clip(in.Entry.Handlers)
}

// fired queues the entry of a timer or a schedule.
func (s *stories) fired(e *fsm.Entry, generation uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	a := arrival{event: eventOf(e, generation), raw: e.Raw, wanted: slices.Clip(e.Handlers)}
	s.queued.arrivals = append(s.queued.arrivals, a)
	s.wakeUp()
}

// noHandler is the list of skips for an event that no handler listens to.
var noHandler = []story.Skip{{Reason: story.NoHandler}}

// skipped returns the handlers that didn't get the event, with the reason. To save an allocation it returns previous,
// the list of the event before, if that is the same, as it mostly is.
func (a *arrival) skipped(previous []story.Skip) []story.Skip {
	same := func(name string, s story.Skip) bool { return s == story.Skip{Handler: name, Reason: story.Filtered} }
	switch {
	case len(a.filtered) == 0 && len(a.wanted) == 0:
		return noHandler
	case len(a.filtered) == 0:
		return nil
	case slices.EqualFunc(a.filtered, previous, same):
		return previous
	}
	skips := make([]story.Skip, len(a.filtered))
	for i, name := range a.filtered {
		skips[i] = story.Skip{Handler: name, Reason: story.Filtered}
	}
	return skips
}
