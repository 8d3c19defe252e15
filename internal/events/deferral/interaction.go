package deferral

import (
	"hash/fnv"
	"regexp"

	"github.com/tidwall/gjson"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/events/component"
	"github.com/botnode/botnode/internal/events/jsonscan"
	"github.com/botnode/botnode/internal/events/origin"
)

// Interaction has those parts of an INTERACTION_CREATE that are needed to defer and to answer it.
type Interaction struct {
	ID, Application, User, Channel discord.Snowflake
	Token                          string
	// Type is Discord's number for Kind.
	Type int64
	Kind origin.Kind
	// Name is a command's path, or a custom id.
	Name string
	// Source is the message whose component the user has used, and Parent is the interaction which that message
	// answers. Each is 0 if there is none.
	Source, Parent discord.Snowflake
	// Command is a hash that is the same for all uses of one command, button or form.
	Command uint64
	// UserInstall means that only the user has installed the application, and the guild hasn't. OnlyPrivate means that
	// Discord also makes each of its messages private, because the user lacks the permission Use External Apps
	// (topics/permissions.mdx).
	UserInstall, OnlyPrivate bool
}

const useExternalApps = 1 << 50

// variable matches the words that have a digit. In a custom id or a label, those differ from use to use.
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
		Parent: id(jsonscan.Get(message, "interaction_metadata"), "id"), Channel: o.Channel,
	}
	in.Type, _ = jsonscan.Int(jsonscan.Get(raw, "type"))
	owners := jsonscan.Get(raw, "authorizing_integration_owners") // "0" is the guild's install, "1" the user's
	in.UserInstall = jsonscan.Get(owners, "1") != nil && jsonscan.Get(owners, "0") == nil
	if permissions := jsonscan.Get(jsonscan.Get(raw, "member"), "permissions"); in.UserInstall && permissions != nil {
		in.OnlyPrivate = jsonscan.ID(permissions)&useExternalApps == 0
	}
	name := in.Name
	if in.Kind != origin.Command { // discord.py's ids are random, so only the label tells two buttons apart
		name = variable.ReplaceAllLiteralString(name+" "+label(message, name), "0")
	}
	h := fnv.New64a()
	_, _ = h.Write([]byte(string(in.Kind) + " " + name)) // a hash's Write never fails
	in.Command = h.Sum64()
	return in
}

// label returns the text that users see on the component with a custom id, or "" if a message has none with that id.
func label(message []byte, customID string) string {
	for _, c := range component.All(gjson.GetBytes(message, "components").Value()) {
		if c["custom_id"] == customID {
			emoji, _ := c["emoji"].(map[string]any)
			text, _ := c["label"].(string)
			emojiName, _ := emoji["name"].(string)
			placeholder, _ := c["placeholder"].(string)
			return text + emojiName + placeholder
		}
	}
	return ""
}

// History is what a bot's answers to a command have shown.
type History uint8

// The kinds of answer. A stored history may have just one bit of SentMessage.
const (
	SentMessage History = 0b011 // any answer that can follow a deferral
	OpenedModal History = 0b100 // any other
)

// Deferral returns the type of the deferral that suits the interaction, or 0 if it must not be deferred.
func (in *Interaction) Deferral(h History) uint8 {
	switch {
	case h&OpenedModal != 0, in.Kind == origin.Autocomplete, in.Kind == "":
		return 0
	case in.Source != 0:
		return DeferredUpdate
	}
	return Deferred
}
