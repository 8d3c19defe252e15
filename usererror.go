package botnode

import (
	"fmt"
	"strings"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/jsonscan"
	"github.com/botnode/botnode/shard"
)

// userError is an error whose text is meant for the user.
type userError struct{ text string }

func (e *userError) Error() string { return e.text }

// UserError returns an error that is meant for the user, such as "You have only 7 coins." A handler that returns it,
// wrapped or not, hasn't failed: it isn't retried, and leaves no dead letter. The handler's writes and announcements
// are discarded. The text is sent like an announcement, once the values that the handler has read are committed. It
// pings nobody.
//
// The user of a command, a component or a modal sees the text privately. In a handler of new messages, the text is a
// reply that the whole channel sees. An autocompletion gets no choices. For other events nothing is sent.
func UserError(format string, args ...any) error {
	return &userError{fmt.Sprintf(format, args...)}
}

// asUserError returns the UserError in err, or nil. A UserError that is joined with a real failure doesn't count.
func asUserError(err error) (found *userError) {
	switch e := err.(type) { //nolint:errorlint // this walks the tree of errors itself
	case *userError:
		return e
	case interface{ Unwrap() error }:
		return asUserError(e.Unwrap())
	case interface{ Unwrap() []error }:
		for _, part := range e.Unwrap() {
			one := asUserError(part)
			if one == nil && part != shard.ErrFinal { //nolint:errorlint // the mark itself, not what it marks
				return nil
			}
			if found == nil {
				found = one
			}
		}
	}
	return found
}

// maxContent is how many characters a message may have.
const maxContent = 2000

// message returns the error as a message that Discord accepts, whatever the text.
func (e *userError) message() dgo.MessageCreate {
	text := strings.TrimSpace(e.text)
	if text == "" {
		text = "That didn't work."
	}
	if all := []rune(text); len(all) > maxContent {
		text = string(all[:maxContent-1]) + "…"
	}
	return dgo.MessageCreate{Content: text, AllowedMentions: noMentions()}
}

// noMentions is the AllowedMentions of a message that pings nobody.
func noMentions() *dgo.AllowedMentions {
	return &dgo.AllowedMentions{Parse: []dgo.AllowedMentionType{}}
}

// notice returns the announcement that shows an error to the user of the event's interaction.
func (c *Context) notice(e *userError) announcement {
	a := c.toUser(e.message().WithEphemeral(true))
	a.Notice = true
	return a
}

// handleUserError replaces what a run has written and announced with the announcement of its UserError.
func (c *Context) handleUserError(e *userError) error {
	c.api.Notes.Reject(e.text)
	c.kv.txn.DiscardWrites()
	c.answers = nil
	switch {
	case c.isAutocomplete():
		return c.sendNoChoices()
	case c.entry.Type == discord.EventInteractionCreate:
		return c.announce(c.notice(e))
	case c.entry.Type == discord.EventMessageCreate:
		return c.replyWith(e)
	}
	c.Logger().Debug("handler returned a UserError, but this event has no user to show it to", "error", e.text)
	return nil
}

// isAutocomplete reports whether the event is an autocompletion.
func (c *Context) isAutocomplete() bool {
	if c.entry.Type != discord.EventInteractionCreate {
		return false
	}
	kind, _ := jsonscan.Int(jsonscan.Get(c.entry.Raw, "type"))
	return dgo.InteractionType(kind) == dgo.InteractionTypeAutocomplete
}

func (c *Context) sendNoChoices() error {
	if c.api.Answered() {
		return nil
	}
	none := dgo.AutocompleteResult{Choices: []dgo.AutocompleteChoice{}}
	return c.answer(dgo.InteractionResponseTypeAutocompleteResult, none)
}

// replyWith announces an error as a reply to the event's message. It doesn't reply to bots, because two bots could go
// on replying to each other forever.
func (c *Context) replyWith(e *userError) error {
	if bot, _ := jsonscan.Bool(jsonscan.Get(jsonscan.Get(c.entry.Raw, "author"), "bot")); bot {
		return nil
	}
	a := c.toChannel(snowflake.ID(c.channel()), e.message().WithMessageReferenceByID(idIn(c.entry.Raw, "id")))
	a.Notice = true
	return c.announce(a)
}

// idIn returns the id in a field of a JSON object, or 0 if there is none.
func idIn(object []byte, field string) snowflake.ID {
	return snowflake.ID(jsonscan.ID(jsonscan.Get(object, field)))
}
