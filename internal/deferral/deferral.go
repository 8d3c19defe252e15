// Package deferral decides how an interaction is deferred, and how a message then reaches its user. Workers, the
// proxy's clients and Go handlers share it. The facts are from interactions/receiving-and-responding.mdx.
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

// Stub is the text that ends a deferral which the answer can't fill. A follow-up would fill it too, and has failed
// after its deletion (api-docs#3087). So the order is: stub, follow-up, deletion of the stub.
const Stub = "…"

// StubFlag is SUPPRESS_EMBEDS, of which users see nothing. It tells a stub from a bot's own message with the same text.
const StubFlag = 1 << 2

// IsStub reports whether a message is a deferral that was ended with Stub and StubFlag.
func IsStub(content string, flags int) bool { return content == Stub && flags&StubFlag != 0 }

// Private reports whether only the interaction's user sees a message, which is JSON.
func Private(message []byte) bool { return gjson.GetBytes(message, "flags").Int()&FlagPrivate != 0 }

// Fills reports whether a message has its full effect as an edit of a deferral. No edit changes who sees a message,
// is spoken, silent or a voice message, or notifies anybody (api-docs#5497).
// A user install does without the sound and the notification, since it has only five follow-ups.
func (in *Interaction) Fills(message []byte, privateDeferral bool) bool {
	m := gjson.ParseBytes(message)
	flags := m.Get("flags").Int()
	if !in.Suits(Private(message), privateDeferral) || flags&flagVoice != 0 {
		return false
	}
	special := m.Get("tts").Bool() || flags&flagSilent != 0
	notifies := !privateDeferral && mayNotify(m)
	return in.UserInstall || (!special && !notifies)
}

// Suits reports whether the people who see a deferral are those who would see an answer.
func (in *Interaction) Suits(privateAnswer, privateDeferral bool) bool {
	return privateAnswer == privateDeferral || (in.OnlyPrivate && privateDeferral)
}

// mention also matches in JSON that escapes "<".
var mention = regexp.MustCompile(`(<|\\u003[cC])@|@everyone|@here`)

func mayNotify(message gjson.Result) bool {
	allowed := message.Get("allowed_mentions")
	listed := allowed.Get("parse.#").Int() + allowed.Get("users.#").Int() + allowed.Get("roles.#").Int()
	if allowed.IsObject() && listed == 0 {
		return false
	}
	return mention.MatchString(message.Get("content").Raw) || mention.MatchString(message.Get("components").Raw)
}
