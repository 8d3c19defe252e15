package rest

import (
	"bytes"
	"cmp"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/tidwall/gjson"
)

const (
	// maxNonce is Discord's limit, in characters.
	maxNonce = 25
	// minRandomNonce is below discord.js's nonces, which are snowflakes, and below all but five in a million of
	// discord.py's, which are 64 random bits.
	minRandomNonce = 1e14
)

// identifyByContent is identify for an attempt with ByContent.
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
	c.covered = c.route.Callback()
	if c.route.CreateMessage() {
		err = c.enforceNonce(body)
	}
	if c.t.opts.Memory == nil {
		c.name = ""
	}
	return err
}

// nameByContent counts the call among those with the same content.
func (c *call) nameByContent(body content) {
	series := c.path
	if !c.route.CreateMessage() {
		series += "?" + c.out.URL.Query().Encode()
	}
	if c.answeredByOrder(series, body) {
		return
	}
	if unchanged, ok := c.original.Context().Value(unchangedKey).(content); ok {
		body = unchanged
	}
	c.sum = body.hash()
	c.count(series + "#" + strconv.FormatUint(c.sum, 16))
}

// answeredByOrder names the call by its order, and reports whether that name has the answer to it. It has if the
// earlier run was before an upgrade.
func (c *call) answeredByOrder(series string, body content) bool {
	if c.t.opts.Memory == nil {
		return false
	}
	c.count(series)
	answer, ok := c.recall()
	if c.route.CreateMessage() { // its hash includes a random nonce
		return ok && shows(answer.Body, body.payload)
	}
	return ok && answer.Request == bodyHash(c.out)
}

// shows reports whether a message has all the texts of a request. Discord adds to the rest, and rewrites it.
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
				found[field+" "+stable(field, text)] = true
			}
		}
		return text
	})
	return found
}

// enforceNonce gives a message its name as its nonce, unless the program enforces one of its own.
func (c *call) enforceNonce(body content) error {
	nonce := c.name
	own := enforcedNonce(body)
	if own != "" && c.name == c.first { // else the message is deleted, and Discord would refuse its nonce
		if c.name == "" || !c.mayBeRandom(own) {
			nonce = own
		}
		// One that only looks random comes again, and must then be replaced in the same way.
		nonce = c.t.sentAs.update(own, func(first *string) { *first = cmp.Or(*first, nonce) })
	}
	if nonce == own {
		c.safe = c.safe || body.get("enforce_nonce").Bool()
		return nil
	}
	safe, err := SetNonce(c.out, nonce)
	c.safe = c.safe || safe
	c.covered = safe && nonce == c.name
	return err
}

// enforcedNonce returns the nonce that a program or its library enforces, or "".
func enforcedNonce(body content) string {
	nonce := body.get("nonce").String()
	valid := body.get("enforce_nonce").Type == gjson.True && utf8.RuneCountInString(nonce) <= maxNonce
	if !valid || strings.HasPrefix(nonce, randomPrefix) {
		return ""
	}
	return nonce
}

// mayBeRandom reports whether a library may have made a nonce.
func (c *call) mayBeRandom(nonce string) bool {
	n, err := strconv.ParseUint(nonce, 10, 64)
	return err == nil && n >= minRandomNonce && !bytes.Contains(c.attempt.data, []byte(nonce))
}
