// Package deferral decides when and how a node defers an interaction in the place of a slow bot, and how the bot's
// answer then reaches its user. Workers, the proxy's clients and Go handlers share it. The facts about Discord are from
// interactions/receiving-and-responding.mdx.
package deferral

import (
	"regexp"

	"github.com/tidwall/gjson"
)

// The types of an interaction's first answer.
const (
	Message        = 4
	Deferred       = 5
	DeferredUpdate = 6
	Update         = 7
	Modal          = 9
)

// Flags of messages.
const (
	FlagPrivate = 1 << 6
	FlagLoading = 1 << 7
	// EditFlags are those that an edit may have: SUPPRESS_EMBEDS and IS_COMPONENTS_V2.
	EditFlags = 1<<2 | 1<<15

	flagSilent = 1 << 12
	flagVoice  = 1 << 13
)

// Stub is the text to which a deferral is edited if the answer can't fill it, and has to be a follow-up. A follow-up
// that is sent while the deferral is open would fill it all the same, and follow-ups have failed after the deferral was
// deleted (api-docs#3087). So the order is: edit to the stub, send the follow-up, delete the stub.
const Stub = "…"

// StubFlag is SUPPRESS_EMBEDS, which users don't notice. It tells a stub from a bot's own message with the same text.
const StubFlag = 1 << 2

// IsStub reports whether a message is a deferral that was ended with Stub and StubFlag.
func IsStub(content string, flags int) bool { return content == Stub && flags&StubFlag != 0 }

// Private reports whether a message, given as JSON, is ephemeral: only the interaction's user sees it.
func Private(message []byte) bool { return gjson.GetBytes(message, "flags").Int()&FlagPrivate != 0 }

// Fills reports whether a message has its full effect if it is sent as an edit of a deferral. An edit can't change who
// sees a message, can't be spoken, silent or a voice message, and notifies nobody (api-docs#5497).
//
// An application that only the user has installed has just five follow-ups. So its message counts as filling even if it
// then isn't spoken or silent, or doesn't notify.
func (in *Interaction) Fills(message []byte, privateDeferral bool) bool {
	m := gjson.ParseBytes(message)
	flags := m.Get("flags").Int()
	if !in.Suits(Private(message), privateDeferral) || flags&flagVoice != 0 {
		return false
	}
	spokenOrSilent := m.Get("tts").Bool() || flags&flagSilent != 0
	notifies := !privateDeferral && mayNotify(m)
	losesEffect := spokenOrSilent || notifies
	return in.UserInstall || !losesEffect
}

// Suits reports whether the people who see a deferral are those who would see an answer.
func (in *Interaction) Suits(privateAnswer, privateDeferral bool) bool {
	privateAnyway := in.OnlyPrivate && privateDeferral
	return privateAnswer == privateDeferral || privateAnyway
}

// mention matches the mention of a user, a role or everybody, also in JSON that escapes "<".
var mention = regexp.MustCompile(`(<|\\u003[cC])@|@everyone|@here`)

// mayNotify reports whether a message has a mention, and its allowed_mentions don't forbid all mentions.
func mayNotify(message gjson.Result) bool {
	allowed := message.Get("allowed_mentions")
	listed := allowed.Get("parse.#").Int() + allowed.Get("users.#").Int() + allowed.Get("roles.#").Int()
	if allowed.IsObject() && listed == 0 {
		return false
	}
	return mention.MatchString(message.Get("content").Raw) || mention.MatchString(message.Get("components").Raw)
}
