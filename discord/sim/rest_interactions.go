package sim

import (
	"net/http"
	"time"
)

func interactionRoutes() []route {
	const hook = "/webhooks/{app}/{token}"
	list := []route{
		on("POST", "/interactions/{id}/{token}/callback", "interactions.callback", callback),
		on("POST", hook, "webhooks.execute", followUp),
		on("GET", hook+"/messages/{message}", "webhooks.get", getFollowUp),
		on("PATCH", hook+"/messages/{message}", "webhooks.edit", editFollowUp),
		on("DELETE", hook+"/messages/{message}", "webhooks.delete", dropFollowUp),
	}
	for i := range list {
		list[i].open = true
		list[i].exempt = true
	}
	return list
}

// postFor creates a message of an interaction. It has no nonce, and needs no permission in the channel.
func (c *call) postFor(x *interaction, b *messageBody) raw {
	w := c.srv.world
	id := w.ids.next()
	m := b.mentions(w, x.channel, interactionMentions)
	more := m.fields(w, x.channel)
	more["type"] = 20
	more["application_id"] = BotID
	more["webhook_id"] = BotID
	c.describeCause(more, x)
	if x.onlyPrivate {
		b.Flags |= flagEphemeral
	}
	r := c.srv.botMessage(id, x.channel, b, c.files, more)
	w.history(x.channel).add(id, r)
	if x.original == 0 {
		x.original = id
	}
	if b.Flags&flagLoading == 0 {
		c.recordFor(x, Posted{ID: id}, b, m)
	}
	c.srv.echo(x.channel, "MESSAGE_CREATE", r)
	return r
}

// describeCause adds the fields that name the interaction to a new message of it.
func (c *call) describeCause(message obj, x *interaction) {
	metadata := c.metadataOf(x)
	message["interaction_metadata"] = metadata
	switch {
	case x.original != 0: // a follow-up lacks the older field (discord.js#6467)
		metadata["original_response_message_id"] = x.original
	case x.kind == interactionCommand: // deprecated, but older libraries find a message's buttons by it
		message["interaction"] = obj{"id": x.id, "type": x.kind, "name": x.name, "user": metadata["user"]}
	}
}

// metadataOf returns the interaction_metadata for the messages of an interaction (resources/message.mdx).
func (c *call) metadataOf(x *interaction) obj {
	user, _ := c.srv.world.user(x.user)
	metadata := obj{"id": x.id, "type": x.kind, "user": user, "authorizing_integration_owners": x.owners()}
	switch {
	case x.kind == interactionCommand && !c.srv.opts.UnnamedMetadata:
		metadata["name"] = x.name
	case x.kind == interactionComponent:
		metadata["interacted_message_id"] = x.message
	case x.kind == interactionModal && x.opener != nil:
		metadata["triggering_interaction_metadata"] = c.metadataOf(x.opener)
	}
	return metadata
}

// recordFor adds an answer to an interaction to the ledger.
func (c *call) recordFor(x *interaction, p Posted, b *messageBody, m mentions) {
	if b.Flags&flagEphemeral != 0 {
		m = m.onlyFor(x.user)
	}
	x.posted = true
	p.Channel = x.channel
	p.Interaction = x.id
	p.Pinged = m.pinged(c.srv.world, x.channel)
	c.record(p, b)
}

// editFor edits a message with an interaction's token. The edit that ends a deferral is the interaction's
// answer, so the ledger gets it. Even that edit notifies nobody (api-docs#5497).
func (c *call) editFor(x *interaction, id ID) reply {
	loading := c.loading(x)
	isStub := c.srv.opts.IsStub
	e, no := c.srv.edit(edit{x.channel, id, c.body, c.files, interactionMentions})
	if no != nil {
		return *no
	}
	endsDeferral := id == x.original && loading
	if endsDeferral && isStub != nil && isStub(e.body.Content, e.body.Flags) {
		return ok(e.message) // see Options.IsStub
	}
	firstAnswer := id == x.original && !x.posted
	if endsDeferral || firstAnswer {
		c.recordFor(x, Posted{ID: id, Edited: !loading}, &e.body, mentions{})
	} else {
		c.show(Shown{Kind: ShownEdit, Channel: x.channel, Message: id, Interaction: x.id})
	}
	return ok(e.message)
}

// loading reports whether the user still sees that the bot is thinking.
func (c *call) loading(x *interaction) bool {
	return flagsOf(c.srv.world.history(x.channel).rows[x.original])&flagLoading != 0
}

func flagsOf(message raw) int { return read[struct{ Flags int }](message).Flags }

// withToken runs f for the interaction of a webhook path, whose token lives 15 minutes.
func (c *call) withToken(f func(*interaction) reply) reply {
	w := c.srv.world
	w.mu.Lock()
	defer w.mu.Unlock()
	a := c.srv.acts
	a.mu.Lock()
	defer a.mu.Unlock()
	x := a.byTok[c.p[1]]
	switch {
	case x == nil:
		return unknown(10015, "Webhook")
	case time.Since(x.at) > c.srv.opts.TokenWindow:
		return apiError(http.StatusUnauthorized, 50027, "Invalid Webhook Token")
	case !x.acked:
		return unknown(10015, "Webhook")
	case !w.exists(x.channel):
		return unknown(10003, "Channel")
	}
	return f(x)
}

// followUp posts a follow-up message. Right after a deferred answer it edits that answer instead, and fails
// if that has been deleted (api-docs#2739, #3087).
func followUp(c *call) reply {
	return c.withToken(func(x *interaction) reply {
		if c.loading(x) || c.srv.world.history(x.channel).deletedLoading[x.original] {
			return c.editFor(x, x.original)
		}
		if IsForeign(x.channel) && x.followUps == maxUserInstallFollowUps {
			return apiError(http.StatusBadRequest, 40094,
				"This interaction has hit the maximum number of follow up messages")
		}
		r := c.postBody(x)
		if r.status == http.StatusOK {
			x.followUps++
		}
		return r
	})
}

// postBody creates a message of an interaction from the request's body.
func (c *call) postBody(x *interaction) reply {
	var b messageBody
	if !c.json(&b) {
		return unreadableMessage()
	}
	if no := b.check(len(c.files)); no != nil {
		return *no
	}
	b.Flags &^= flagLoading
	return ok(c.postFor(x, &b))
}

// target is the message of a webhook path, where "@original" is the answer. An interaction whose deferral was deleted
// has no follow-ups, so its token finds no other message.
func (c *call) target(x *interaction) ID {
	if c.p[2] == "@original" || c.srv.world.history(x.channel).deletedLoading[x.original] {
		return x.original
	}
	return c.id(2)
}

func getFollowUp(c *call) reply {
	return c.withToken(func(x *interaction) reply {
		if r, has := c.srv.world.history(x.channel).rows[c.target(x)]; has {
			return ok(r)
		}
		return unknown(10008, "Message")
	})
}

func editFollowUp(c *call) reply {
	return c.withToken(func(x *interaction) reply {
		if c.target(x) == 0 && x.updatable { // the test named no message for its component
			return c.postBody(x)
		}
		return c.editFor(x, c.target(x))
	})
}

func dropFollowUp(c *call) reply {
	return c.withToken(func(x *interaction) reply {
		h := c.srv.world.history(x.channel)
		id := c.target(x)
		if _, has := h.rows[id]; !has {
			return unknown(10008, "Message")
		}
		h.remove(id)
		c.srv.emitIn(x.channel, "MESSAGE_DELETE", obj{"id": id, "channel_id": x.channel})
		return noContent()
	})
}
