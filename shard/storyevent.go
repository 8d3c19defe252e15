package shard

import (
	"cmp"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/story"
	"github.com/botnode/botnode/internal/events/origin"
)

// StoryEvent returns the description by which the records of a story name an entry. generation is the generation in
// which the entry was read.
func StoryEvent(e *fsm.Entry, generation uint64) story.Event {
	event := eventOf(e, generation)
	describe(&event, e.Raw)
	return event
}

// eventOf is like StoryEvent, but leaves out the fields that come from the payload.
func eventOf(e *fsm.Entry, generation uint64) story.Event {
	event := story.Event{
		Bot: e.Bot, Generation: generation, Pos: e.Pos, Shard: int(e.Shard.Index), Session: e.SID, Seq: e.S,
		Type: e.Type, At: time.UnixMilli(e.At), Guild: e.Guild,
	}
	if timed(e) {
		event.Session = ""
	}
	return event
}

// timed reports whether an entry is that of a timer or a schedule.
func timed(e *fsm.Entry) bool { return e.Type == fsm.EventTimer || e.Type == fsm.EventTick }

// maxStoryName bounds the bytes of a name in a story. Only the key of a timer can be longer.
const maxStoryName = 400

// describe completes an event from its payload, and returns a message's text as a JSON string.
func describe(event *story.Event, raw []byte) (content []byte) {
	o := origin.Of(event.Type, raw)
	event.Channel = o.Channel
	event.Message = o.Message
	// If the event is one of botnode's own timers for a direct message, its user is the message's recipient.
	event.User = cmp.Or(origin.Recipient(event.Type, raw), o.User)
	event.Name = truncate(o.Name, maxStoryName)
	event.Kind = o.Kind
	return o.Content
}

// StoryTimer returns the timer that a write to the store sets, and false if the write sets none. The timer's name is
// the one that its event will have when it fires.
func StoryTimer(w fsm.KVChange) (story.Timer, bool) {
	if w.Delete || !fsm.IsTimer(w.Key) {
		return story.Timer{}, false
	}
	name := w.Key[len(fsm.TimerKey("", ""))-len("/"):]
	due := max(w.Expires, -w.Expires) // Expires is negative if the timer fires at once
	return story.Timer{Name: truncate(name, maxStoryName), Due: time.UnixMilli(due)}, true
}
