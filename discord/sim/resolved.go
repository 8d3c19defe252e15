package sim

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
	optionMentionable     = 9
	optionNumber          = 10
	optionAttachment      = 11
)

// resolveOptions adds the objects that a command's options refer to by id, as Discord includes them
// (interactions/receiving-and-responding.mdx, "Resolved Data Structure"). The caller holds the
// world's lock.
func (w *world) resolveOptions(out obj, a actor, options []givenOption) {
	for _, o := range options {
		w.resolveOptions(out, a, o.Options)
		if value, isText := o.Value.(string); isText && !o.Focused {
			w.resolveID(out, a, o.Type, ParseID(value))
		}
	}
}

// menuOptions has the type of option that each type of menu resembles (components/reference.mdx).
var menuOptions = map[int]int{5: optionUser, 6: optionRole, 7: optionMentionable, 8: optionChannel}

// resolveChosen adds the users, roles or channels that were chosen in a menu.
func (w *world) resolveChosen(out obj, a actor, data obj) {
	menu := read[struct {
		Type   int `json:"component_type"`
		Values []string
	}](encode(data))
	for _, value := range menu.Values {
		w.resolveID(out, a, menuOptions[menu.Type], ParseID(value))
	}
}

// resolveID adds the object of an id, given the type of its option.
func (w *world) resolveID(out obj, a actor, kind int, id ID) {
	g := a.guild
	mayBeRole := kind == optionRole || kind == optionMentionable
	switch {
	case mayBeRole && g != nil && g.roles.rows[id] != nil:
		put(out, "roles", id, g.roles.rows[id])
	case kind == optionUser || kind == optionMentionable:
		user, _ := w.user(id)
		put(out, "users", id, user)
		if member := g.partialMember(id); member != nil {
			m := decode(member)
			delete(m, "deaf")
			delete(m, "mute")
			m["permissions"] = w.may(id, a.channel)
			put(out, "members", id, m)
		} else if a.channel == ForeignChannel && id != BotID {
			put(out, "members", id, foreignMember())
		}
	case kind == optionChannel && g != nil && g.row(id) != nil: // also one that the bot can't view
		put(out, "channels", id,
			with(g.channelIn(g.row(id)), obj{"permissions": w.may(a.user, id), "app_permissions": w.may(BotID, id)}))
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
