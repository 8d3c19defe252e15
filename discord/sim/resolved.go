package sim

import "encoding/json"

// Types of a command's options (interactions/application-commands.mdx).
const (
	optionSubCommand      = 1
	optionSubCommandGroup = 2
	optionString          = 3
	optionInteger         = 4
	optionBool            = 5
	optionUser            = 6
	optionChannel         = 7
	optionRole            = 8
	optionNumber          = 10
)

// option is what resolve reads of a command's option.
type option struct {
	Type    int      `json:"type"`
	Value   any      `json:"value"`
	Options []option `json:"options"`
}

// resolve returns the objects that a command's options refer to by id, as Discord includes them
// (interactions/receiving-and-responding.mdx, "Resolved Data Structure"). The caller holds the
// world's lock.
func (w *world) resolve(a actor, options []map[string]any) obj {
	out, list := obj{}, []option(nil)
	if json.Unmarshal(encode(options), &list) == nil { // malformed options resolve to nothing
		w.resolveInto(out, a, list)
	}
	return out
}

func (w *world) resolveInto(out obj, a actor, options []option) {
	g := a.guild
	for _, o := range options {
		value, _ := o.Value.(string)
		switch id := ParseID(value); {
		case o.Type == optionSubCommand || o.Type == optionSubCommandGroup:
			w.resolveInto(out, a, o.Options)
		case o.Type == optionUser:
			user, _ := w.user(id)
			put(out, "users", id, user)
			if member := g.partialMember(id); member != nil {
				m := decode(member)
				delete(m, "deaf")
				delete(m, "mute")
				m["permissions"] = w.may(id, a.channel)
				put(out, "members", id, m)
			}
		case g == nil:
		case o.Type == optionChannel && g.row(id) != nil: // also one that the bot can't view
			put(out, "channels", id,
				with(g.row(id), obj{"permissions": w.may(a.user, id), "app_permissions": w.may(BotID, id)}))
		case o.Type == optionRole && g.roles.rows[id] != nil:
			put(out, "roles", id, g.roles.rows[id])
		}
	}
}

// put adds an object to one of the maps by id in out.
func put(out obj, kind string, id ID, v any) {
	m, _ := out[kind].(obj)
	if m == nil {
		m = obj{}
		out[kind] = m
	}
	m[id.String()] = v
}
