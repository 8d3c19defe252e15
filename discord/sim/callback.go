package sim

import (
	"cmp"
	"encoding/json"
	"net/http"
	"strconv"
	"time"
)

// Types of an interaction's first answer (interactions/receiving-and-responding.mdx, "Interaction Callback Type").
const (
	CallbackMessage        = 4
	CallbackDeferred       = 5
	CallbackDeferredUpdate = 6
	CallbackUpdate         = 7
	CallbackChoices        = 8
	CallbackModal          = 9

	callbackPremium  = 10
	callbackActivity = 12
)

// Types of interactions.
const (
	interactionCommand      = 2
	interactionComponent    = 3
	interactionAutocomplete = 4
	interactionModal        = 5
)

// callbacks maps each type of first answer to the function that carries it out, given the answer's data. The function
// returns nil if Discord accepts the answer.
var callbacks = map[int]func(*call, *interaction, raw) *reply{
	CallbackMessage:        answerWithMessage,
	CallbackDeferred:       answerLater,
	CallbackDeferredUpdate: updateLater,
	CallbackUpdate:         updateNow,
	CallbackChoices:        offerChoices,
	CallbackModal:          showModal,
}

// callbackTypes lists the answers that the interaction can have.
func (x *interaction) callbackTypes() []int {
	if x.kind == interactionAutocomplete {
		return []int{CallbackChoices}
	}
	types := []int{CallbackMessage, CallbackDeferred, callbackPremium, callbackActivity}
	if x.updatable {
		types = append(types, CallbackDeferredUpdate, CallbackUpdate)
	}
	if x.kind != interactionModal {
		types = append(types, CallbackModal)
	}
	return types
}

// callback handles the first answer to an interaction, which is accepted once and within 3 s.
func callback(c *call) reply {
	var b struct {
		Type int `json:"type"`
		Data raw `json:"data"`
	}
	if !c.json(&b) || b.Type < 1 {
		return invalidForm("type", "BASE_TYPE_REQUIRED", "This field is required")
	}
	w := c.srv.world
	w.mu.Lock()
	defer w.mu.Unlock()
	a := c.srv.acts
	a.mu.Lock()
	defer a.mu.Unlock()
	x := a.byID[c.id(0)]
	switch {
	case x == nil, x.token != c.p[1]:
		c.srv.ledger.ack(0, b.Type, 10062)
		return unknown(10062, "interaction")
	case !x.acked && c.srv.expired(x):
		c.srv.ledger.ack(x.id, b.Type, 10062)
		return unknown(10062, "interaction")
	case x.acked:
		c.srv.ledger.ack(x.id, b.Type, 40060)
		if c.srv.opts.AnsweredIsUnknown {
			return unknown(10062, "interaction")
		}
		return apiError(http.StatusBadRequest, 40060, "Interaction has already been acknowledged.")
	case !w.exists(x.channel):
		return unknown(10003, "Channel")
	}
	if p := oneOf(b.Type, x.callbackTypes()...); p != nil {
		return p.reply()
	}
	if effect := callbacks[b.Type]; effect != nil {
		if no := effect(c, x, b.Data); no != nil {
			return *no
		}
	}
	x.acked = true
	x.callback.Type = b.Type
	if b.Type == CallbackChoices || b.Type == CallbackModal {
		x.callback.Data = b.Data
	}
	c.srv.ledger.ack(x.id, b.Type, 0)
	if !c.flag("with_response") {
		return noContent()
	}
	return ok(c.callbackResponse(x))
}

// expired reports whether the time for the first answer is over.
func (s *Server) expired(x *interaction) bool {
	age := time.Since(x.at)
	if age > s.opts.AckWindow && s.opts.Excused != nil {
		age -= s.opts.Excused(x.at)
	}
	return age > s.opts.AckWindow
}

func answerWithMessage(c *call, x *interaction, data raw) *reply {
	var b messageBody
	if len(data) > 0 && json.Unmarshal(data, &b) != nil {
		r := unreadableMessage()
		return &r
	}
	if no := b.check(len(c.files)); no != nil {
		return no
	}
	b.Flags &^= flagLoading
	c.postFor(x, &b)
	return nil
}

// answerLater shows that the bot is thinking. The deferral decides whether the later answer is ephemeral. All its other
// flags are ignored.
func answerLater(c *call, x *interaction, data raw) *reply {
	c.postFor(x, &messageBody{Flags: flagLoading | flagsOf(data)&flagEphemeral})
	return nil
}

func updateLater(_ *call, x *interaction, _ raw) *reply {
	x.original = x.message
	return nil
}

func updateNow(c *call, x *interaction, data raw) *reply {
	if x.message == 0 { // the test named no message for its component
		return nil
	}
	e, no := c.srv.edit(edit{x.channel, x.message, data, c.files, interactionMentions})
	if no != nil {
		return no
	}
	x.update = &Posted{
		At: time.Now(), ID: x.message, Channel: x.channel, Content: e.body.Content, Flags: e.body.Flags,
		Interaction: x.id, Edited: true,
	}
	x.original = x.message
	c.show(Shown{Kind: ShownEdit, Channel: x.channel, Message: x.message, Interaction: x.id})
	return nil
}

func offerChoices(c *call, x *interaction, data raw) *reply {
	if no := refuseData(checkChoices(read[optionForm](data).Choices)); no != nil {
		return no
	}
	c.show(Shown{Kind: ShownChoices, Channel: x.channel, Interaction: x.id, Data: data})
	return nil
}

func showModal(c *call, x *interaction, data raw) *reply {
	f := read[modalForm](data)
	if no := refuseData(f.check()); no != nil {
		return no
	}
	c.srv.acts.modals[f.CustomID] = x
	c.show(Shown{Kind: ShownModal, Channel: x.channel, Interaction: x.id, Data: data})
	return nil
}

// refuseData answers a problem in a callback's data, if there is one.
func refuseData(p *formProblem) *reply {
	if p == nil {
		return nil
	}
	r := p.under("data").reply()
	return &r
}

func checkChoices(list []choiceForm) *formProblem {
	p := atMost(len(list), maxChoices)
	for i, c := range list {
		text, _ := c.Value.(string)
		choice := cmp.Or(length(c.Name, maxCommandText, "name"), atMost(textLen(text), maxCommandText, "value"))
		p = cmp.Or(p, choice.under(strconv.Itoa(i)))
	}
	return p.under("choices")
}

// callbackResponse returns the response to a callback that has asked for one with with_response. Discord's
// specification only has resources of the types 4, 7 and 12, so the resource of a deferral includes the message too
// (discord-api-spec, InteractionCallbackResponse).
func (c *call) callbackResponse(x *interaction) obj {
	act := obj{"id": x.id, "type": x.kind}
	response := obj{"interaction": act}
	if x.callback.Type == callbackActivity {
		response["resource"] = obj{"type": callbackActivity, "activity_instance": obj{"id": "i-" + x.id.String()}}
	}
	if message, has := c.srv.world.history(x.channel).rows[x.original]; has {
		flags := flagsOf(message)
		act["response_message_id"] = x.original
		act["response_message_loading"] = flags&flagLoading != 0
		act["response_message_ephemeral"] = flags&flagEphemeral != 0
		kind := CallbackMessage
		if x.original == x.message {
			kind = CallbackUpdate
		}
		response["resource"] = obj{"type": kind, "message": message}
	}
	return response
}
