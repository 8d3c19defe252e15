package sim

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"strings"
)

// Flags of a message (resources/message.mdx).
const (
	flagSuppressEmbeds = 1 << 2
	flagEphemeral      = 1 << 6
	flagLoading        = 1 << 7
	flagComponentsV2   = 1 << 15
)

// messageBody is what creates or edits a message.
type messageBody struct {
	Content      string            `json:"content"`
	Nonce        json.RawMessage   `json:"nonce"`
	EnforceNonce bool              `json:"enforce_nonce"`
	TTS          bool              `json:"tts"`
	Embeds       []json.RawMessage `json:"embeds"`
	Components   []json.RawMessage `json:"components"`
	Stickers     []json.RawMessage `json:"sticker_ids"`
	Poll         *pollForm         `json:"poll"`
	Flags        int               `json:"flags"`
	Allowed      *allowedMentions  `json:"allowed_mentions"`
	Reference    *struct {
		Type      int   `json:"type"` // 0 is a reply, 1 a forward
		MessageID ID    `json:"message_id"`
		MustExist *bool `json:"fail_if_not_exists"`
	} `json:"message_reference"`
}

func (b *messageBody) nonce() string { return strings.Trim(string(b.Nonce), `"`) }

// replyTo returns the message that this one replies to, 0 for none.
func (b *messageBody) replyTo() ID {
	if b.Reference == nil || b.Reference.Type != 0 {
		return 0
	}
	return b.Reference.MessageID
}

// empty reports whether a message has nothing to show. files is the number of its files.
func (b *messageBody) empty(files int) bool {
	forwards := b.Reference != nil && b.Reference.Type != 0
	return b.Content == "" && len(b.Embeds)+len(b.Components)+len(b.Stickers)+files == 0 && b.Poll == nil && !forwards
}

// mentions returns the mentions in a message of the bot. byDefault is used if the message has no allowed_mentions.
func (b *messageBody) mentions(w *world, channel ID, byDefault *allowedMentions) mentions {
	text := b.Content
	if b.Flags&flagComponentsV2 != 0 {
		text = strings.Join(displayedTexts(readComponents(b.Components)), "\n")
	}
	return w.mentionsIn(text, BotID, channel, b.replyTo(), cmp.Or(b.Allowed, byDefault))
}

// invalidForm is Discord's answer to a field that breaks a rule (50035).
func invalidForm(field, code, message string) reply {
	return problem(code, message, field).reply()
}

func unreadableMessage() reply {
	return invalidForm("content", "BASE_TYPE_BAD_STRING", "Could not interpret this as a message.")
}

// check validates a message (resources/message.mdx), and returns nil if it is valid. files is the number of its files.
func (b *messageBody) check(files int) *reply {
	p := cmp.Or(
		atMost(textLen(b.Content), 2000, "content"),
		atMost(len(b.Stickers), 3, "sticker_ids"),
		atMost(files, 10, "attachments"),
		b.checkNonce(),
		b.checkVersion(),
		checkEmbeds(b.Embeds).under("embeds"),
		checkComponents(readComponents(b.Components), b.Flags&flagComponentsV2 != 0).under("components"),
		b.Poll.check().under("poll"),
		b.Allowed.check().under("allowed_mentions"),
	)
	if p != nil {
		r := p.reply()
		return &r
	}
	if b.empty(files) {
		return refuse(http.StatusBadRequest, 50006, "Cannot send an empty message")
	}
	return nil
}

func (b *messageBody) checkNonce() *formProblem {
	if len(b.nonce()) > 25 {
		return problem("NONCE_TYPE_TOO_LONG", "Nonce is too long.", "nonce")
	}
	return nil
}

// checkVersion refuses the fields that a message of components v2 can't have.
func (b *messageBody) checkVersion() *formProblem {
	field := ""
	switch {
	case b.Flags&flagComponentsV2 == 0:
		return nil
	case b.Content != "":
		field = "content"
	case len(b.Embeds) > 0:
		field = "embeds"
	case len(b.Stickers) > 0:
		field = "sticker_ids"
	case b.Poll != nil:
		field = "poll"
	default:
		return nil
	}
	return problem("MESSAGE_CANNOT_USE_LEGACY_FIELDS_WITH_COMPONENTS_V2",
		"The '"+field+"' field cannot be used when using MessageFlags.IS_COMPONENTS_V2", field)
}

// atMost checks the length n of a text or a list.
func atMost(n, most int, path ...string) *formProblem {
	if n <= most {
		return nil
	}
	return problem("BASE_TYPE_MAX_LENGTH", fmt.Sprintf("Must be %d or fewer in length.", most), path...)
}

// oneTo checks the length n of a text or a list that can't be empty.
func oneTo(n, most int, path ...string) *formProblem {
	if n >= 1 && n <= most {
		return nil
	}
	return problem("BASE_TYPE_BAD_LENGTH", fmt.Sprintf("Must be between 1 and %d in length.", most), path...)
}

// embedForm is the texts of an embed that have a limit (resources/message.mdx, "Embed Limits").
type embedForm struct {
	Title, Description string
	Footer             struct{ Text string }
	Author             struct{ Name string }
	Fields             []struct{ Name, Value string }
}

func checkEmbeds(list []json.RawMessage) *formProblem {
	total := 0
	text := func(s string, most int, path ...string) *formProblem {
		n := textLen(strings.TrimSpace(s))
		total += n
		return atMost(n, most, path...)
	}
	for i, r := range list {
		e := read[embedForm](r)
		p := cmp.Or(
			text(e.Title, 256, "title"),
			text(e.Description, 4096, "description"),
			text(e.Footer.Text, 2048, "footer", "text"),
			text(e.Author.Name, 256, "author", "name"),
			atMost(len(e.Fields), 25, "fields"),
		)
		for k, f := range e.Fields {
			p = cmp.Or(p,
				cmp.Or(text(f.Name, 256, "name"), text(f.Value, 1024, "value")).under("fields", strconv.Itoa(k)))
		}
		if p != nil {
			return p.under(strconv.Itoa(i))
		}
	}
	if total > 6000 {
		return problem("MAX_EMBED_SIZE_EXCEEDED", "Embed size exceeds maximum size of 6000")
	}
	return atMost(len(list), 10)
}
