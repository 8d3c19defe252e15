package deferral

import (
	"hash/fnv"
	"regexp"

	"github.com/tidwall/gjson"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/jsonscan"
	"github.com/botnode/botnode/internal/origin"
)

// Interaction is what it takes to answer one.
type Interaction struct {
	ID, Application, User discord.Snowflake
	Token                 string
	// Type is Discord's number for Kind.
	Type int64
	Kind origin.Kind
	// Name is a command's path, or a custom id.
	Name string
	// Source is the message whose component was used, and Parent the interaction that it answers; 0 for none.
	Source, Parent discord.Snowflake
	// Command is the same for all uses of a command, a button or a form.
	Command uint64
	// UserInstall means that only the user has installed the application. OnlyPrivate means that Discord then makes
	// each message private, since the user lacks Use External Apps (topics/permissions.mdx).
	UserInstall, OnlyPrivate bool
}

const useExternalApps = 1 << 50

// variable matches the words of an id or a label that differ from use to use.
var variable = regexp.MustCompile(`[[:alnum:]]*\d[[:alnum:]]*`)

// Parse reads the payload of an INTERACTION_CREATE. The result shares no memory with it.
func Parse(raw []byte) Interaction {
	id := func(object []byte, name string) discord.Snowflake {
		return discord.Snowflake(jsonscan.ID(jsonscan.Get(object, name)))
	}
	o := origin.Of(discord.EventInteractionCreate, raw)
	message := jsonscan.Get(raw, "message")
	in := Interaction{
		ID: o.Message, Application: id(raw, "application_id"), User: o.User, Kind: o.Kind, Name: o.Name,
		Token: jsonscan.String(jsonscan.Get(raw, "token")), Source: id(message, "id"),
		Parent: id(jsonscan.Get(message, "interaction_metadata"), "id"),
	}
	in.Type, _ = jsonscan.Int(jsonscan.Get(raw, "type"))
	owners := jsonscan.Get(raw, "authorizing_integration_owners") // "0" is the guild's install, "1" the user's
	in.UserInstall = jsonscan.Get(owners, "1") != nil && jsonscan.Get(owners, "0") == nil
	if permissions := jsonscan.Get(jsonscan.Get(raw, "member"), "permissions"); in.UserInstall && permissions != nil {
		in.OnlyPrivate = jsonscan.ID(permissions)&useExternalApps == 0
	}
	name := in.Name
	if in.Kind != origin.Command { // discord.py's ids are random, so only the label tells two buttons apart
		name = variable.ReplaceAllLiteralString(name+" "+label(gjson.ParseBytes(message), name), "0")
	}
	h := fnv.New64a()
	_, _ = h.Write([]byte(string(in.Kind) + " " + name)) // a hash takes all
	in.Command = h.Sum64()
	return in
}

// label returns what users see of a component, or "" if parent has none with that id.
func label(parent gjson.Result, customID string) string {
	if parent.Get("custom_id").Str == customID {
		return parent.Get("label").Str + parent.Get("emoji.name").Str + parent.Get("placeholder").Str
	}
	for _, child := range append(parent.Get("components").Array(), parent.Get("accessory").Array()...) {
		if found := label(child, customID); found != "" {
			return found
		}
	}
	return ""
}

// History is the set of ways in which a command has answered.
type History uint8

// The members of a History.
const (
	AnsweredPublicly History = 1 << iota
	AnsweredPrivately
	// OpenedModal stands for any answer that can't follow a deferral.
	OpenedModal
)

// Learn returns what a first answer adds to the command's history.
func (in *Interaction) Learn(answer int, private bool) History {
	switch {
	case answer >= Modal:
		return OpenedModal
	case in.Source != 0, answer != Message && answer != Deferred:
		return 0
	case private:
		return AnsweredPrivately
	}
	return AnsweredPublicly
}

// Guess returns the type of the interaction's deferral, or 0 if it must not have one. A public deferral shows the
// channel who has run which command, so it is private in doubt.
func (in *Interaction) Guess(h History) (answer uint8, private bool) {
	switch {
	case h&OpenedModal != 0, in.Kind == origin.Autocomplete, in.Kind == "":
		return 0, false
	case in.Source != 0:
		return DeferredUpdate, false
	}
	return Deferred, h != AnsweredPublicly
}
