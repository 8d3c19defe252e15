package rest

import (
	"strconv"
	"strings"
	"unicode/utf8"
)

// A worker, which is a bot in discord.js or discord.py, wasn't written to run an event twice: its second run may skip
// or reorder requests. So its requests are named by their content, and not only by their order. The name finds the
// answer that an earlier run has got, and is also a message's nonce. docs/design/answers.md explains the scheme.

// maxNonce is Discord's limit on the length of a nonce, in characters.
const maxNonce = 25

// identifyByContent gives the call its name, and a message its nonce, for an attempt with AttemptOptions.ByContent.
func (c *call) identifyByContent() error {
	inEvent := c.attempt.event != 0
	if !inEvent && !c.route.CreateMessage() {
		return nil
	}
	body, err := readContent(c.out)
	if err != nil {
		return err
	}
	if inEvent {
		c.nameByContent(body)
	}
	c.discordDedupes = c.route.Callback()
	if c.route.CreateMessage() {
		err = c.enforceNonce(body)
	}
	if c.t.opts.Memory == nil {
		c.name = ""
	}
	return err
}

// nameByContent names the call by the hash of its content, and by how many calls with that content came before it.
func (c *call) nameByContent(body content) {
	series := c.path
	if !c.route.CreateMessage() {
		series += "?" + c.out.URL.Query().Encode()
	}
	if c.answeredByOrder(series, body) {
		return
	}
	// If the node has changed the request's body, the name comes from the body that the program gave.
	if unchanged, ok := c.original.Context().Value(unchangedKey).(content); ok {
		body = unchanged
	}
	c.sum = body.hash()
	c.nameInSeries(series + "#" + strconv.FormatUint(c.sum, 16))
}

// answeredByOrder names the call by its order, and reports whether the answer to this very call is remembered under
// that name. That happens if the event's earlier run was on an older version of botnode, which named all calls by their
// order.
func (c *call) answeredByOrder(series string, body content) bool {
	if c.t.opts.Memory == nil {
		return false
	}
	c.nameInSeries(series)
	answer, ok := c.recall()
	if c.route.CreateMessage() { // the hash of a message's body includes a random nonce, so compare the texts
		return ok && shows(answer.Body, body.payload)
	}
	return ok && answer.Request == bodyHash(c.out)
}

// shows reports whether a message has all the texts of a request. Only texts are compared, because Discord adds to the
// other fields, and rewrites them.
func shows(message, request []byte) bool {
	shown := texts(message)
	for text := range texts(request) {
		if !shown[text] {
			return false
		}
	}
	return true
}

// texts returns what users read in a message, each with the name of its field.
func texts(message []byte) map[string]bool {
	found := map[string]bool{}
	object := decodeObject(message)
	visible := []any{object["content"], object["embeds"], object["components"], object["poll"]}
	mapStrings("content", visible, func(field, text string) string {
		switch field {
		case "content", "title", "description", "name", "value", "text", "label", "url":
			text = strings.TrimSpace(text)
			if text != "" && !strings.HasPrefix(text, "attachment://") {
				found[field+" "+maskGenerated(field, text)] = true
			}
		}
		return text
	})
	return found
}

// enforceNonce gives a message the call's name as its nonce, unless the program has chosen a nonce itself.
func (c *call) enforceNonce(body content) error {
	// recall has renamed the call if an earlier run's message was deleted. Discord would then refuse the program's own
	// nonce, which the deleted message had.
	wasDeleted := c.name != c.firstName
	if c.name == "" || (hasOwnNonce(body) && !wasDeleted) {
		c.safe = c.safe || (body.get("nonce").String() != "" && body.get("enforce_nonce").Bool())
		return nil
	}
	safe, err := SetNonce(c.out, c.name)
	c.safe = c.safe || safe
	c.discordDedupes = safe
	return err
}

// hasOwnNonce reports whether a message has a valid nonce that neither the node nor a library has made up.
func hasOwnNonce(body content) bool {
	nonce := body.get("nonce").String()
	return nonce != "" && utf8.RuneCountInString(nonce) <= maxNonce && !strings.HasPrefix(nonce, randomPrefix)
}
