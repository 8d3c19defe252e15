package lab

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
)

// Emit sends an event of any type to the shard of the guild that its guild_id
// names, or to shard 0. It returns how many sessions took it.
func (l *Lab) Emit(event string, data any) (int, error) {
	raw, err := json.Marshal(data)
	if err != nil {
		return 0, err
	}
	return l.discord.Dispatch(guildOf(event, raw), event, json.RawMessage(raw))
}

// Registered reports whether Discord has accepted or refused the definitions of the bot's commands.
func (l *Lab) Registered() bool {
	return slices.ContainsFunc(l.discord.Ledger().Requests(), func(r sim.Request) bool {
		refused := r.Status/100 != 2
		overwrites := r.Method == http.MethodPut
		answersDefinitions := refused || overwrites
		return strings.HasPrefix(r.Bucket, "commands.") && answersDefinitions
	})
}

// guildOf returns the guild that an event belongs to.
func guildOf(event string, raw []byte) sim.ID {
	var d struct {
		ID    sim.ID `json:"id"`
		Guild sim.ID `json:"guild_id"`
	}
	_ = json.Unmarshal(raw, &d) // fields that don't parse stay 0
	switch event {
	case discord.EventGuildCreate, discord.EventGuildUpdate, discord.EventGuildDelete:
		return d.ID
	}
	return d.Guild
}

// The types of a command's options
// (interactions/application-commands.mdx, "Application Command Option Type").
const (
	optionSub        = 1
	optionGroup      = 2
	optionString     = 3
	optionInteger    = 4
	optionBool       = 5
	optionUser       = 6
	optionNumber     = 10
	optionAttachment = 11
)

// Focused is the value of the option that a user is typing into.
type Focused string

// Attachment is the value of an option for a file: some fields of an attachment object, in JSON.
type Attachment = json.RawMessage

// CommandOptions writes the options of a command as Discord does, in the order of
// their names: strings, bools, integers and floats, a discord.Snowflake for a
// user, a Focused, an Attachment, and a map of options for a subcommand.
func CommandOptions(options map[string]any) ([]map[string]any, error) {
	var out []map[string]any
	for _, name := range slices.Sorted(maps.Keys(options)) {
		o := map[string]any{"name": name, "value": options[name]}
		switch v := options[name].(type) {
		case string:
			o["type"] = optionString
		case bool:
			o["type"] = optionBool
		case int, int64, int32, uint32:
			o["type"] = optionInteger
		case float64, float32:
			o["type"] = optionNumber
		case discord.Snowflake:
			o["type"] = optionUser
			o["value"] = v.String()
		case Focused:
			o["type"] = optionString
			o["focused"] = true
		case Attachment:
			o["type"] = optionAttachment
		case map[string]any:
			inner, err := CommandOptions(v)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", name, err)
			}
			o = map[string]any{"name": name, "type": subcommand(inner), "options": inner}
		default:
			return nil, fmt.Errorf("option %s: unsupported value type %T", name, v)
		}
		out = append(out, o)
	}
	return out, nil
}

// subcommand returns the type of an option that contains the given options: a group if they are subcommands, and
// otherwise a subcommand.
func subcommand(options []map[string]any) int {
	for _, o := range options {
		if o["type"] == optionSub {
			return optionGroup
		}
	}
	return optionSub
}
