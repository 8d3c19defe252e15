package shard

import (
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/origin"
	"github.com/botnode/botnode/internal/story"
)

// StoryEvent returns what names an entry in the records of its story. generation is the one in which it was read.
func StoryEvent(e *fsm.Entry, generation uint64) story.Event {
	return storyEvent(e, generation, origin.Of(e.Type, e.Raw))
}

// maxStoryName bounds the bytes of a name in a story. Only the key of a timer can be longer.
const maxStoryName = 400

func storyEvent(e *fsm.Entry, generation uint64, o origin.Origin) story.Event {
	event := story.Event{
		Bot: e.Bot, Generation: generation, Pos: e.Pos, Shard: int(e.Shard.Index), Session: e.SID, Seq: e.S,
		Type: e.Type, At: time.UnixMilli(e.At), Guild: e.Guild, Channel: o.Channel, User: o.User, Message: o.Message,
		Name: clip(o.Name, maxStoryName), Kind: o.Kind,
	}
	if e.Type == fsm.EventTimer || e.Type == fsm.EventTick {
		event.Session = ""
	}
	return event
}
