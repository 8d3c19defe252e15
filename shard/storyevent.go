package shard

import (
	"cmp"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/origin"
	"github.com/botnode/botnode/internal/story"
)

// StoryEvent returns what names an entry in the records of its story. generation is the one in which it was read.
func StoryEvent(e *fsm.Entry, generation uint64) story.Event {
	event := eventOf(e, generation)
	describe(&event, e.Raw)
	return event
}

// eventOf is StoryEvent without what only the payload tells.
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
	event.User = cmp.Or(origin.Recipient(event.Type, raw), o.User) // an error names the recipient
	event.Name = truncate(o.Name, maxStoryName)
	event.Kind = o.Kind
	return o.Content
}

// StoryTimer returns the timer that a write sets, if it does. Its name is that of the timer's own event.
func StoryTimer(w fsm.KVChange) (story.Timer, bool) {
	if w.Delete || !fsm.IsTimer(w.Key) {
		return story.Timer{}, false
	}
	name := w.Key[len(fsm.TimerKey("", ""))-len("/"):]
	due := max(w.Expires, -w.Expires) // negative if it fires at once
	return story.Timer{Name: truncate(name, maxStoryName), Due: time.UnixMilli(due)}, true
}
