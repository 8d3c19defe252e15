package cache

import (
	"slices"
	"strconv"

	"github.com/botnode/botnode/internal/events/jsonscan"
)

// This file keeps the reactions of cached messages current, by editing the messages' raw JSON.

// reactionAdd counts a reaction of a cached message.
func (c *applier) reactionAdd(e *event) {
	if c.inGuild(e.guild) {
		c.memberSeen(e)
	}
	c.react(e, 1)
}

// reactionRemove takes a reaction back.
func (c *applier) reactionRemove(e *event) { c.react(e, -1) }

// reactionRemoveAll takes all reactions of a message away.
func (c *applier) reactionRemoveAll(e *event) {
	c.store(Messages, key{e.channel, e.message}, []byte(`{"reactions":[]}`), amend, noFields)
}

// reactionRemoveEmoji takes all reactions with one emoji away.
func (c *applier) reactionRemoveEmoji(e *event) {
	c.editReactions(e, func([]byte) []byte { return nil }, nil)
}

// react changes the count of one emoji of a message, and whether the bot itself
// is among those who reacted (developers/resources/message.mdx, "Reaction Object").
func (c *applier) react(e *event, by int64) {
	burst, _ := jsonscan.Bool(e.burst)
	self := idOf(c.Self())
	me := e.userID != 0 && e.userID == self
	blank := jsonscan.Merge(nil,
		[]byte(`{"count":0,"count_details":{"burst":0,"normal":0},"me":false,"me_burst":false}`),
		object("emoji", e.emoji), nil)
	change := func(reaction []byte) []byte { return counted(reaction, by, burst, me) }
	if by < 0 {
		blank = nil
	}
	c.editReactions(e, change, blank)
}

// counted returns a reaction with one user more or less, or nil if none is left.
func counted(reaction []byte, by int64, burst, me bool) []byte {
	count, _ := jsonscan.Int(jsonscan.Get(reaction, "count"))
	count += by
	if count <= 0 {
		return nil
	}
	countField := "normal"
	meField := "me"
	if burst {
		countField = "burst"
		meField = "me_burst"
	}
	details := jsonscan.Get(reaction, "count_details")
	part, _ := jsonscan.Int(jsonscan.Get(details, countField))
	details = jsonscan.Merge(nil, details, number(countField, max(0, part+by)), nil)
	out := jsonscan.Merge(nil, reaction, number("count", count), nil)
	out = jsonscan.Merge(nil, out, object("count_details", details), nil)
	if me {
		out = jsonscan.Merge(nil, out, object(meField, strconv.AppendBool(nil, by > 0)), nil)
	}
	return out
}

// editReactions applies change to the message's reaction with the event's emoji. If change returns nil, the reaction is
// removed. If the message has no such reaction and blank isn't nil, change(blank) is added.
func (c *applier) editReactions(e *event, change func([]byte) []byte, blank []byte) {
	k := key{e.channel, e.message}
	r, ok := c.tables[Messages].recs.get(k)
	name := emojiName(e.emoji)
	if !ok || name == "" {
		return
	}
	list := []byte{'['}
	add := func(reaction []byte) {
		if reaction == nil {
			return
		}
		if len(list) > 1 {
			list = append(list, ',')
		}
		list = append(list, reaction...)
	}
	found := false
	_ = jsonscan.Elements(jsonscan.Get(r.json(), "reactions"), func(reaction []byte) bool {
		if !found && emojiName(jsonscan.Get(reaction, "emoji")) == name {
			found = true
			reaction = change(reaction)
		}
		add(reaction)
		return true
	})
	if !found && blank != nil {
		add(change(blank))
	}
	if found || blank != nil {
		c.store(Messages, k, object("reactions", append(list, ']')), amend, noFields)
	}
}

// emojiName identifies an emoji: a custom one by its id, any other by its character.
func emojiName(emoji []byte) string {
	if id := idOf(emoji); id != 0 {
		return strconv.FormatUint(id, 10)
	}
	return jsonscan.String(jsonscan.Get(emoji, "name"))
}

// object returns a JSON object with one field.
func object(name string, val []byte) []byte {
	return slices.Concat([]byte(`{"`+name+`":`), val, []byte("}"))
}

// number returns a JSON object with one field, which holds a number.
func number(name string, n int64) []byte { return object(name, strconv.AppendInt(nil, n, 10)) }
