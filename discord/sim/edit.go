package sim

import (
	"cmp"
	"encoding/json"
	"maps"
	"net/http"
	"time"
)

// edit is a change of one of the bot's messages, by whatever route.
type edit struct {
	channel, id ID
	body        raw
	files       []attached
	byDefault   *allowedMentions
}

// edited is a message after an edit.
type edited struct {
	message raw
	body    messageBody
}

// edit changes a message. It checks the message as it would be afterwards, so no edit gets around a rule for new
// messages. The caller holds the world's lock.
func (s *Server) edit(e edit) (*edited, *reply) {
	h := s.world.history(e.channel)
	old, found := h.rows[e.id]
	if !found {
		return nil, refuse(http.StatusNotFound, 10008, "Unknown Message")
	}
	var patch messageBody
	if len(e.body) > 0 && json.Unmarshal(e.body, &patch) != nil {
		r := unreadableMessage()
		return nil, &r
	}
	given := decode(e.body)
	out := &edited{body: read[messageBody](old)}
	loading := out.body.Flags&flagLoading != 0
	addsPollLate := patch.Poll != nil && !loading // only the edit that ends a deferral may add a poll
	rewritesPoll := out.body.Poll != nil && len(pickFields(given, "content", "embeds")) > 0
	if addsPollLate || rewritesPoll {
		return nil, refuse(http.StatusBadRequest, 520003, "Cannot edit a poll message")
	}
	out.body.apply(&patch, given)
	files := e.attachments(old, given)
	if no := out.body.check(len(files)); no != nil {
		return nil, no
	}
	b := &out.body
	fields := obj{
		"content": b.Content, "embeds": completedEmbeds(b.Embeds), "flags": b.Flags, "attachments": files,
		"components": completedComponents(b.Components, e.id),
	}
	if patch.Poll != nil {
		fields["poll"] = patch.Poll.object()
	}
	if !loading {
		fields["edited_timestamp"] = ts(time.Now())
	}
	_, newContent := given["content"]
	newTextComponents := patch.Components != nil && b.Flags&flagComponentsV2 != 0
	if newContent || newTextComponents {
		mentioned := b.mentions(s.world, e.channel, e.byDefault)
		maps.Copy(fields, mentioned.fields(s.world, e.channel))
	}
	out.message = with(old, fields)
	h.put(e.id, out.message)
	s.echo(e.channel, "MESSAGE_UPDATE", out.message)
	return out, nil
}

// apply takes over the fields that an edit gives. Of the flags, an edit can only hide and show embeds, and turn
// components v2 on.
func (b *messageBody) apply(patch *messageBody, given obj) {
	if _, has := given["content"]; has {
		b.Content = patch.Content
	}
	if _, has := given["embeds"]; has {
		b.Embeds = patch.Embeds
	}
	if _, has := given["components"]; has {
		b.Components = patch.Components
	}
	if _, has := given["flags"]; has {
		b.Flags = b.Flags&^flagSuppressEmbeds | patch.Flags&(flagSuppressEmbeds|flagComponentsV2)
	}
	b.Flags &^= flagLoading
	b.Allowed = patch.Allowed
	b.Poll = cmp.Or(patch.Poll, b.Poll)
}

// attachments returns the message's attachments after the edit: the old attachments that the edit keeps, and its new
// files.
func (e *edit) attachments(old raw, given obj) []obj {
	keep := map[ID]bool{}
	listed, _ := given["attachments"].([]any)
	for _, a := range listed {
		if a, ok := a.(obj); ok {
			keep[idIn(a["id"])] = true
		}
	}
	_, replaces := given["attachments"]
	out := []obj{}
	for _, a := range read[struct{ Attachments []raw }](old).Attachments {
		if o := decode(a); !replaces || keep[idIn(o["id"])] {
			out = append(out, o)
		}
	}
	return append(out, attachments(e.id+ID(len(out)), e.channel, e.files)...)
}
