// Package origin reads from an event's payload who caused it, where, and what it asks for. It makes one pass, decodes
// nothing else, and accepts any bytes.
package origin

import (
	"strings"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// The event types of the entries that botnode itself adds to the journal. They are repeated here because package fsm,
// which defines them, imports this package.
const (
	timer = "BOTNODE_TIMER"
	tick  = "BOTNODE_TICK"
)

// Origin is what a payload says of its cause. A field is zero where the event has no such thing.
type Origin struct {
	// User is who wrote the message, reacted, or ran the command. In an event about a member, User is that member. A
	// timer has the guild, the channel and the user of the handler's run that set the timer.
	Guild, Channel, User discord.Snowflake
	// Message is the id of the message or the interaction.
	Message discord.Snowflake
	// Kind is set only for an interaction.
	Kind Kind
	// Name is a command's path as in "config/set", a custom id, a schedule's name, or a timer's "function/key".
	Name string
	// Content is a message's text as a JSON string. It is a slice of the payload.
	Content []byte
}

// TypedCommand returns a command as users type it: "/config set" for the path "config/set".
func TypedCommand(path string) string { return "/" + strings.ReplaceAll(path, "/", " ") }

// Kind says what an interaction is.
type Kind string

// The kinds of interactions.
const (
	Command      Kind = "command"
	Component    Kind = "component"
	Autocomplete Kind = "autocomplete"
	Modal        Kind = "modal"
)

// kinds maps Discord's interaction types to Kind (interactions/receiving-and-responding.mdx, "Interaction Type").
var kinds = map[int64]Kind{2: Command, 3: Component, 4: Autocomplete, 5: Modal}

// Of returns the origin of an event of a type, such as "MESSAGE_CREATE". It allocates nothing but the name.
func Of(event string, raw []byte) Origin {
	switch event {
	case discord.EventGuildCreate, discord.EventGuildUpdate, discord.EventGuildDelete:
		return Origin{Guild: FirstID(raw)}
	}
	var f fields
	_ = jsonscan.Fields(raw, f.take) // after a syntax error, the fields before it are used
	o := Origin{Guild: id(f.guild), Channel: id(f.channel), User: f.userID(), Message: id(f.message)}
	switch {
	case event == discord.EventMessageCreate, event == discord.EventMessageUpdate, event == discord.EventMessageDelete:
		o.Message = id(f.id)
		o.Content = f.content
	case event == discord.EventInteractionCreate:
		o.Message = id(f.id)
		o.Kind = kinds[number(f.kind)]
		o.Name = interactionName(o.Kind, f.data)
	case event == timer:
		o.User = id(f.by)
		o.Name = jsonscan.String(f.name) + "/" + jsonscan.String(f.key)
	case event == tick:
		o.Name = jsonscan.String(f.name)
	case id(f.id) != 0 && isAboutChannel(event):
		o.Channel = id(f.id)
	}
	return o
}

// isAboutChannel reports whether the payload of an event type describes a channel or a thread.
func isAboutChannel(event string) bool {
	return strings.HasPrefix(event, "CHANNEL_") || strings.HasPrefix(event, "THREAD_")
}

// fields are the members of a payload that Of looks at.
type fields struct {
	id, guild, channel, message  []byte
	user, author, person, member []byte
	kind, data, content          []byte
	name, key, by                []byte
}

func (f *fields) take(name, val []byte) bool {
	switch string(name) {
	case "id":
		f.id = val
	case "guild_id":
		f.guild = val
	case "channel_id":
		f.channel = val
	case "message_id":
		f.message = val
	case "user_id":
		f.user = val
	case "author":
		f.author = val
	case "user":
		f.person = val
	case "member":
		f.member = val
	case "type":
		f.kind = val
	case "data":
		f.data = val
	case "content":
		f.content = val
	case "name":
		f.name = val
	case "key":
		f.key = val
	case "by":
		f.by = val
	}
	return true
}

func (f *fields) userID() discord.Snowflake {
	if user := id(f.user); user != 0 {
		return user
	}
	for _, object := range [...][]byte{f.author, f.person} {
		if user := FirstID(object); user != 0 {
			return user
		}
	}
	return FirstID(jsonscan.Get(f.member, "user"))
}

// FirstID returns an object's id, and reads no further: a guild may have megabytes.
func FirstID(object []byte) (found discord.Snowflake) {
	_ = jsonscan.Fields(object, func(name, val []byte) bool {
		if string(name) == "id" {
			found = id(val)
		}
		return found == 0
	})
	return found
}

func id(val []byte) discord.Snowflake { return discord.Snowflake(jsonscan.ID(val)) }

func number(val []byte) int64 {
	n, _ := jsonscan.Int(val)
	return n
}

func interactionName(kind Kind, data []byte) string {
	if kind == Component || kind == Modal {
		return jsonscan.String(jsonscan.Get(data, "custom_id"))
	}
	return CommandPath(data)
}

// The types of options that are subcommands, and groups of them (interactions/application-commands.mdx).
const (
	subcommand = 1
	group      = 2
)

// maxPath is how many names a path has at most.
const maxPath = 3

// CommandPath returns the name in an interaction's data, followed by those of its group and its subcommand.
func CommandPath(data []byte) string {
	names := append(make([]string, 0, maxPath), jsonscan.String(jsonscan.Get(data, "name")))
	for len(names) < maxPath {
		var first []byte
		_ = jsonscan.Elements(jsonscan.Get(data, "options"), func(option []byte) bool { // there may be none
			first = option
			return false
		})
		if kind := number(jsonscan.Get(first, "type")); kind != subcommand && kind != group {
			break
		}
		data = first
		names = append(names, jsonscan.String(jsonscan.Get(data, "name")))
	}
	return strings.Join(names, "/")
}
