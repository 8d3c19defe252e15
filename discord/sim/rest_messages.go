package sim

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"strconv"
	"time"
)

func messageRoutes() []route {
	const one = "/channels/{channel}/messages/{message}"
	return []route{
		on("POST", "/channels/{channel}/messages", "messages.create", createMessage).needs(SendMessages),
		on("GET", "/channels/{channel}/messages", "messages.list", listMessages),
		on("GET", "/channels/{channel}/messages/pins", "pins.list", listPins),
		on("GET", "/channels/{channel}/pins", "pins.list", listOldPins),
		on("GET", one, "messages.get", getMessage).needs(ReadMessageHistory),
		on("PATCH", one, "messages.edit", editMessage).checks(mayEditMessage),
		on("DELETE", one, "messages.delete", deleteMessage).checks(mayDeleteMessage),
		on("POST", "/channels/{channel}/messages/bulk-delete", "messages.bulk", bulkDelete).needs(ManageMessages),
		on("POST", one+"/crosspost", "messages.crosspost", getMessage),
		on("PUT", one+"/reactions/{emoji}/@me", "reactions.modify", addReaction).checks(inActiveThread),
		on("DELETE", one+"/reactions/{emoji}/{user}", "reactions.modify", removeReaction).checks(mayRemoveReaction),
		on("GET", one+"/reactions/{emoji}", "reactions.list", listReactions),
		on("DELETE", one+"/reactions/{emoji}", "reactions.modify", clearReactions).needs(ManageMessages),
		on("DELETE", one+"/reactions", "reactions.modify", clearReactions).needs(ManageMessages),
		on("PUT", "/channels/{channel}/messages/pins/{message}", "pins.modify", pinMessage).needs(PinMessages),
		on("DELETE", "/channels/{channel}/messages/pins/{message}", "pins.modify", pinMessage).needs(PinMessages),
		on("PUT", "/channels/{channel}/pins/{message}", "pins.modify", pinMessage).needs(PinMessages),
		on("DELETE", "/channels/{channel}/pins/{message}", "pins.modify", pinMessage).needs(PinMessages),
		on("POST", "/channels/{channel}/typing", "typing", startTyping).needs(SendMessages),
	}
}

// createMessage is Create Message with nonce and enforce_nonce.
func createMessage(c *call) reply {
	var b messageBody
	if !c.json(&b) {
		return unreadableMessage()
	}
	w := c.srv.world
	w.mu.Lock()
	defer w.mu.Unlock()
	channel := c.id(0)
	g := w.owner[channel]
	if g == nil && w.dms[channel] == 0 {
		return unknown(10003, "Channel")
	}
	b.Flags &^= flagEphemeral | flagLoading // only interactions have them
	if no := cmp.Or(b.check(len(c.files)), c.mayPost(&b)); no != nil {
		return *no
	}
	if rep, known := c.srv.dedupe(c, channel, &b); known {
		return rep
	}
	if w.history(channel).gone[b.replyTo()] {
		if must := b.Reference.MustExist; must == nil || *must {
			return invalidForm("message_reference", "MESSAGE_REFERENCE_UNKNOWN_MESSAGE", "Unknown message")
		}
		b.Reference = nil
	}
	if g != nil {
		if wait := g.slowMode(BotID, channel); wait > 0 {
			return slowedDown(wait)
		}
	}
	c.srv.changes.unarchive(g, channel)
	return ok(c.post(w.ids.next(), channel, &b))
}

// post creates a message of the bot that has passed all checks. The caller holds the world's lock.
func (c *call) post(id, channel ID, b *messageBody) raw {
	w := c.srv.world
	m := b.mentions(w, channel, channelMentions)
	r := c.srv.botMessage(id, channel, b, c.files, m.fields(w, channel))
	w.history(channel).add(id, r)
	c.srv.nonces.keep(channel, b.nonce(), id, r)
	c.record(Posted{ID: id, Channel: channel, Pinged: m.pinged(w, channel)}, b)
	c.srv.echo(channel, "MESSAGE_CREATE", r)
	return r
}

// record adds a posted message to the ledger, with what the request and its body tell.
func (c *call) record(p Posted, b *messageBody) {
	p.Remote = c.r.RemoteAddr
	p.UserAgent = c.r.UserAgent()
	p.Content = b.Content
	p.Nonce = b.nonce()
	p.Flags = b.Flags
	if !p.Deduped {
		c.showPosted(&p)
	}
	c.srv.ledger.post(p)
}

// echo dispatches the event for the bot's own message, which keeps its content regardless of
// intents.
func (s *Server) echo(channel ID, kind string, r raw) {
	if s.opts.NoEcho && kind == "MESSAGE_CREATE" {
		return
	}
	switch g := s.world.owner[channel]; {
	case s.world.dms[channel] != 0:
		s.hub.deliver(0, kind, splice(r, "channel_type", encode(channelDM)), nil, true)
	case g != nil && g.sees(channel):
		if member := g.partialMember(BotID); member != nil {
			r = splice(r, "member", member)
		}
		s.hub.emit(g.id, kind, g.in(splice(r, "channel_type", encode(g.state(channel).Type))))
	}
}

// emitUpdate dispatches MESSAGE_UPDATE for a message of any author.
func (s *Server) emitUpdate(channel ID, r raw) {
	if authorOf(r) == BotID {
		s.echo(channel, "MESSAGE_UPDATE", r)
		return
	}
	s.emitMessage(s.world.owner[channel], channel, "MESSAGE_UPDATE", r)
}

// botMessage renders a message of the bot (resources/message.mdx, "Message Object").
func (s *Server) botMessage(id, channel ID, b *messageBody, files []attached, more obj) raw {
	o := obj{
		"id": id, "type": 0, "channel_id": channel, "content": b.Content, "author": botUser,
		"timestamp": ts(time.Now()), "edited_timestamp": nil, "tts": b.TTS, "mention_everyone": false,
		"mentions": []any{}, "mention_roles": []any{}, "attachments": attachments(id, channel, files),
		"embeds": completedEmbeds(b.Embeds), "components": completedComponents(b.Components, id), "pinned": false,
		"flags": b.Flags,
	}
	if len(b.Nonce) > 0 {
		o["nonce"] = b.Nonce
	}
	if b.Poll != nil {
		o["poll"] = b.Poll.object()
	}
	if b.replyTo() != 0 {
		maps.Copy(o, s.world.replyFields(channel, b.replyTo()))
	}
	maps.Copy(o, more)
	return encode(o)
}

// replyFields returns the fields that make a message a reply.
func (w *world) replyFields(channel, to ID) obj {
	referenced := w.history(channel).rows[to]
	if bytes.Contains(referenced, []byte(`"referenced_message"`)) { // a chain of replies doesn't nest
		o := decode(referenced)
		delete(o, "referenced_message")
		referenced = encode(o)
	}
	reference := obj{"type": 0, "message_id": to, "channel_id": channel}
	if g := w.owner[channel]; g != nil {
		reference["guild_id"] = g.id
	}
	return obj{"type": 19, "referenced_message": referenced, "message_reference": reference}
}

func attachments(id, channel ID, files []attached) []obj {
	out := []obj{}
	for i, f := range files {
		link := fmt.Sprintf("https://cdn.invalid/attachments/%d/%d/%s", channel, id, f.name)
		out = append(out, obj{
			"id": id + ID(i) + 1, "filename": f.name, "size": len(f.data),
			"url": link, "proxy_url": link, "content_type": f.kind,
		})
	}
	return out
}

// message finds the message of the request's path. It doesn't find an ephemeral message, which can only be reached with
// its interaction's token. The caller holds the world's lock.
func (c *call) message() (raw, ID, ID, bool) {
	channel := c.id(0)
	id := c.id(1)
	h := c.srv.world.msgs[channel]
	if h == nil {
		return nil, channel, id, false
	}
	r, found := h.rows[id]
	return r, channel, id, found && flagsOf(r)&flagEphemeral == 0
}

func getMessage(c *call) reply {
	c.srv.world.mu.Lock()
	defer c.srv.world.mu.Unlock()
	if r, _, _, found := c.message(); found {
		return ok(r)
	}
	return unknown(10008, "Message")
}

func listMessages(c *call) reply {
	w := c.srv.world
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.owner[c.id(0)] == nil && w.dms[c.id(0)] == 0 {
		return unknown(10003, "Channel")
	}
	if !c.botMay().has(ReadMessageHistory) {
		return emptyList(c)
	}
	q := c.r.URL.Query()
	limit, err := strconv.Atoi(q.Get("limit"))
	if err != nil {
		limit = 50
	}
	before := ParseID(q.Get("before"))
	after := ParseID(q.Get("after"))
	h := w.history(c.id(0))
	out := []raw{}
	for i := len(h.keys) - 1; i >= 0 && len(out) < min(limit, 100); i-- {
		k := h.keys[i]
		oldEnough := before == 0 || k < before
		if oldEnough && k > after && flagsOf(h.rows[k])&flagEphemeral == 0 {
			out = append(out, h.rows[k])
		}
	}
	return ok(joinArray(out))
}

func editMessage(c *call) reply {
	w := c.srv.world
	w.mu.Lock()
	defer w.mu.Unlock()
	r, channel, id, found := c.message()
	if !found {
		return unknown(10008, "Message")
	}
	if authorOf(r) != BotID {
		return c.editOthers(r)
	}
	e, no := c.srv.edit(edit{channel, id, c.body, c.files, channelMentions})
	if no != nil {
		return *no
	}
	c.show(Shown{Kind: ShownEdit, Channel: channel, Message: id})
	return ok(e.message)
}

// editOthers edits a user's message, of which the bot can only hide and show the embeds.
func (c *call) editOthers(r raw) reply {
	if len(pickFields(c.fields(), "content", "embeds", "components", "attachments")) > 0 {
		return apiError(http.StatusForbidden, 50005, "Cannot edit a message authored by another user")
	}
	if no := require(c.botMay(), ManageMessages); no != nil {
		return *no
	}
	r = with(r, obj{"flags": flagsOf(c.body) & flagSuppressEmbeds})
	c.srv.world.history(c.id(0)).put(c.id(1), r)
	c.srv.emitUpdate(c.id(0), r)
	return ok(r)
}

// pickFields keeps the fields that a route lets a client change.
func pickFields(o obj, names ...string) obj {
	out := obj{}
	for _, n := range names {
		if v, has := o[n]; has {
			out[n] = v
		}
	}
	return out
}

func deleteMessage(c *call) reply {
	w := c.srv.world
	w.mu.Lock()
	defer w.mu.Unlock()
	_, channel, id, found := c.message()
	if !found {
		return unknown(10008, "Message")
	}
	w.history(channel).remove(id)
	c.srv.emitIn(channel, "MESSAGE_DELETE", obj{"id": id, "channel_id": channel})
	return noContent()
}

// emitIn dispatches an event of a channel that the bot can view, and returns how many sessions took it. The
// caller holds the world's lock.
func (s *Server) emitIn(channel ID, kind string, o obj) int {
	if s.world.dms[channel] != 0 {
		return s.hub.deliver(0, kind, encode(o), nil, true)
	}
	g := s.world.owner[channel]
	if g == nil || !g.sees(channel) {
		return 0
	}
	o["guild_id"] = g.id
	return s.hub.emit(g.id, kind, encode(o))
}

func bulkDelete(c *call) reply {
	var b struct {
		Messages []ID `json:"messages"`
	}
	if !c.json(&b) || len(b.Messages) < 2 || len(b.Messages) > 100 {
		return apiError(http.StatusBadRequest, 50016, "Provided too few or too many messages to delete.")
	}
	w := c.srv.world
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, id := range b.Messages {
		w.history(c.id(0)).remove(id)
	}
	c.srv.emitIn(c.id(0), "MESSAGE_DELETE_BULK", obj{"ids": b.Messages, "channel_id": c.id(0)})
	return noContent()
}

func startTyping(c *call) reply {
	w := c.srv.world
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.owner[c.id(0)] == nil && w.dms[c.id(0)] == 0 {
		return unknown(10003, "Channel")
	}
	event := obj{"channel_id": c.id(0), "user_id": BotID, "timestamp": time.Now().Unix()}
	if g := w.owner[c.id(0)]; g != nil {
		event["member"], _ = g.members.get(BotID)
	}
	c.srv.emitIn(c.id(0), "TYPING_START", event)
	return noContent()
}
