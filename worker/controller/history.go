package controller

import (
	"slices"
	"strings"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/jsonscan"
	"github.com/botnode/botnode/worker/protocol"
)

// A library calls the listeners for an edit, a deletion or a reaction only if it has the message in its cache, and a
// new copy of a worker begins with an empty cache. So the copy first gets the journal's recent message events, with its
// listeners muted. This file chooses those events, and replay.go prepares them.

// These limits choose the messages that a new copy is told of.
const (
	// newestMessages is how many messages discord.py caches by default, of all channels together.
	newestMessages = 1000
	// messagesPerChannel is how many messages of each channel discord.js caches by default.
	messagesPerChannel = 200
	// maxMessages bounds the total.
	maxMessages = 10_000
	// promptHistory is how many events of the history a copy gets while new chat waits for it. Each takes up to half a
	// millisecond, and chat that comes late comes in a burst, which a spam filter punishes.
	promptHistory = 100
)

// eventsPerView is how many events of the journal messageEvents reads in one view of the state.
const eventsPerView = 16 * protocol.PageSize

// history returns the journal's events up to the position upTo that put messages into a library's cache, or change them
// there. guilds is the cache at that position, and intents are the copy's. isPrompt means that new events wait for it.
func (c *Copy) history(guilds *cache.Cache, upTo uint64, intents discord.Intents, isPrompt bool) []*fsm.Entry {
	var cacheSize int
	c.host.locked(func() { cacheSize = c.worker.MaxMessages() })
	entries := c.messageEvents(upTo)
	if isPrompt {
		entries = entries[max(len(entries)-promptHistory, 0):]
	}
	entries = chooseHistory(entries, guilds, cacheSize)
	for i, e := range entries {
		r := replay{guilds: guilds, guild: e.Guild, followsMembers: intents.Has(discord.IntentGuildMembers)}
		entries[i] = &fsm.Entry{Type: e.Type, Guild: e.Guild, Raw: r.rewrite(e.Raw)}
	}
	return entries
}

// chooseHistory returns those of the events whose messages a library would still have in its cache. It leaves out the
// channels that the copy isn't told of, since a library may make up a channel for a message.
func chooseHistory(entries []*fsm.Entry, guilds *cache.Cache, cacheSize int) []*fsm.Entry {
	entries = slices.DeleteFunc(entries, func(e *fsm.Entry) bool {
		guild, _ := guilds.ChannelGuild(discord.Snowflake(jsonscan.ID(jsonscan.Get(e.Raw, "channel_id"))))
		isUnavailable, _ := guilds.Home(e.Guild)
		return e.Guild != 0 && (guild != e.Guild || isUnavailable)
	})
	cached := cachedMessages(entries, cacheSize)
	var chosen []*fsm.Entry
	for _, e := range entries {
		id := jsonscan.Get(e.Raw, "message_id")
		if id == nil {
			id = jsonscan.Get(e.Raw, "id")
		}
		// A bulk deletion has no single id, and is always kept.
		if e.Type != discord.EventMessageDeleteBulk && !cached[jsonscan.ID(id)] {
			continue
		}
		chosen = append(chosen, e)
		// discord.js also caches the message that this one replies to or forwards, so it needs its later events.
		if reference := jsonscan.Get(e.Raw, "message_reference"); reference != nil {
			cached[jsonscan.ID(jsonscan.Get(reference, "message_id"))] = true
		}
	}
	return chosen
}

// messageEvents returns the journal's events about messages, up to the position upTo. It reads the journal in several
// short views, because the node can't apply the log during a view.
func (c *Copy) messageEvents(upTo uint64) (entries []*fsm.Entry) {
	var next uint64 // the position at which the next view begins
	for more := true; more; {
		more = false
		c.host.o.Backend.View(func(s *fsm.State) {
			b := s.Bot(c.ref.Bot)
			if b == nil {
				return
			}
			read := 0
			for e := range b.RetainedFrom(next) {
				if read == eventsPerView {
					more = true
					return
				}
				if e.Pos > upTo {
					return
				}
				read++
				next = e.Pos + 1
				if isHistoryOf(c.worker.Shards, e) {
					entries = append(entries, e)
				}
			}
		})
	}
	return entries
}

// isHistoryOf reports whether an event is about a message of a part's guilds, and its data wasn't erased. The messages
// of other parts would use up the part's limits, and cost time at each start.
func isHistoryOf(part fsm.ShardList, e *fsm.Entry) bool {
	return strings.HasPrefix(e.Type, "MESSAGE_") && part.HasGuild(e.Guild) && !e.Blanked()
}

// cachedMessages returns the ids of the messages that a library would still have in its cache after these events.
// cacheSize is the library's limit for all channels together, or 0. Each further message would only delay the start.
func cachedMessages(entries []*fsm.Entry, cacheSize int) map[uint64]bool {
	cached := map[uint64]bool{}
	inChannel := map[uint64]int{}
	deleted := 0 // each deletion lets an older message stay in the cache
	for _, e := range slices.Backward(entries) {
		deleted += countDeleted(e)
		if e.Type != discord.EventMessageCreate || len(cached) == maxMessages {
			continue
		}
		channel := jsonscan.ID(jsonscan.Get(e.Raw, "channel_id"))
		inChannel[channel]++
		isCached := inChannel[channel] <= messagesPerChannel || len(cached) < newestMessages
		if cacheSize > 0 {
			isCached = len(cached)-deleted < cacheSize
		}
		if isCached {
			cached[jsonscan.ID(jsonscan.Get(e.Raw, "id"))] = true
		}
	}
	return cached
}

// countDeleted returns how many messages an event deletes.
func countDeleted(e *fsm.Entry) (count int) {
	switch e.Type {
	case discord.EventMessageDelete:
		return 1
	case discord.EventMessageDeleteBulk:
		_ = jsonscan.Elements(jsonscan.Get(e.Raw, "ids"), func([]byte) bool {
			count++
			return true
		})
	}
	return count
}
