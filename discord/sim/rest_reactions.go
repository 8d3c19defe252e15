package sim

import (
	"net/http"
	"slices"
	"time"
)

func addReaction(c *call) reply { return c.react(Reaction{User: BotID}) }

func removeReaction(c *call) reply { return c.react(Reaction{User: c.user(3), Remove: true}) }

func (c *call) react(r Reaction) reply {
	w := c.srv.world
	w.mu.Lock()
	defer w.mu.Unlock()
	_, channel, id, found := c.message()
	if !found {
		return unknown(10008, "Message")
	}
	r.Channel = channel
	r.Message = id
	r.Emoji = c.p[2]
	if no := require(c.botMay(), w.history(channel).reactionNeeds(r)); no != nil {
		return *no
	}
	c.srv.react(r)
	return noContent()
}

// listReactions pages by user id.
func listReactions(c *call) reply {
	w := c.srv.world
	w.mu.Lock()
	defer w.mu.Unlock()
	_, channel, id, found := c.message()
	if !found {
		return unknown(10008, "Message")
	}
	after := ParseID(c.r.URL.Query().Get("after"))
	limit := c.limit(25, 100)
	out := []raw{}
	for _, user := range slices.Sorted(slices.Values(w.history(channel).reactors(id, c.p[2]))) {
		if r, _ := w.user(user); user > after && len(out) < limit {
			out = append(out, r)
		}
	}
	return ok(out)
}

func clearReactions(c *call) reply {
	w := c.srv.world
	w.mu.Lock()
	defer w.mu.Unlock()
	_, channel, id, found := c.message()
	if !found {
		return unknown(10008, "Message")
	}
	h := w.history(channel)
	o := obj{"channel_id": channel, "message_id": id}
	if len(c.p) == 3 {
		o["emoji"] = emojiOf(c.p[2])
		h.setReactions(id, slices.DeleteFunc(h.reactions[id], func(r reacted) bool { return r.emoji == c.p[2] }))
		c.srv.emitIn(channel, "MESSAGE_REACTION_REMOVE_EMOJI", o)
		return noContent()
	}
	h.setReactions(id, nil)
	c.srv.emitIn(channel, "MESSAGE_REACTION_REMOVE_ALL", o)
	return noContent()
}

// pinMessage pins with PUT and unpins with DELETE.
func pinMessage(c *call) reply {
	w := c.srv.world
	w.mu.Lock()
	defer w.mu.Unlock()
	r, channel, id, found := c.message()
	if !found {
		return unknown(10008, "Message")
	}
	pinned := c.r.Method == http.MethodPut
	r = with(r, obj{"pinned": pinned})
	w.history(channel).put(id, r)
	c.srv.emitIn(channel, "CHANNEL_PINS_UPDATE", obj{"channel_id": channel, "last_pin_timestamp": ts(time.Now())})
	c.srv.emitUpdate(channel, r)
	return noContent()
}

func (c *call) pinned() []raw {
	h := c.srv.world.history(c.id(0))
	out := []raw{}
	for _, k := range h.keys {
		if p, _ := decode(h.rows[k])["pinned"].(bool); p {
			out = append(out, h.rows[k])
		}
	}
	return out
}

func listPins(c *call) reply {
	c.srv.world.mu.Lock()
	defer c.srv.world.mu.Unlock()
	items := []obj{}
	for _, r := range c.pinned() {
		items = append(items, obj{"pinned_at": ts(time.Now()), "message": r})
	}
	return ok(obj{"items": items, "has_more": false})
}

func listOldPins(c *call) reply {
	c.srv.world.mu.Lock()
	defer c.srv.world.mu.Unlock()
	return ok(c.pinned())
}
