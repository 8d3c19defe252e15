// Package routes finds the function that a program has registered for an interaction. As elsewhere
// in botnode, an invalid registration panics.
package routes

import (
	"fmt"

	dgo "github.com/disgoorg/disgo/discord"

	"github.com/botnode/botnode/internal/events/jsonscan"
	"github.com/botnode/botnode/internal/events/origin"
)

// Table has the functions of a program's commands, components and modals, which are of type F.
type Table[F any] struct {
	// Defined has the commands in the order of their registration.
	Defined []dgo.ApplicationCommandCreate

	commands     map[string]F // by type and path: "1 config/set"
	autocomplete map[string]F // by path
	components   []pattern[F]
	modals       []pattern[F]
}

// Route is what was found for an interaction.
type Route[F any] struct {
	Do   F
	Name string            // registered name, prefixed with the kind unless it is a command
	Vars map[string]string // values of the pattern's variables in the custom id
}

// New returns a table without functions.
func New[F any]() *Table[F] {
	return &Table[F]{commands: make(map[string]F), autocomplete: make(map[string]F)}
}

// Define adds a command.
func (t *Table[F]) Define(def dgo.ApplicationCommandCreate) {
	for _, other := range t.Defined {
		if other.CommandName() == def.CommandName() && other.Type() == def.Type() {
			panic(fmt.Errorf("botnode: duplicate command name %q", def.CommandName()))
		}
	}
	t.Defined = append(t.Defined, def)
}

// Command registers the function of a command, by its path.
func (t *Table[F]) Command(kind dgo.ApplicationCommandType, path string, f F) {
	key := commandKey(kind, path)
	if _, taken := t.commands[key]; taken {
		panic(fmt.Errorf("botnode: command %q already has a handler", path))
	}
	t.commands[key] = f
}

// commandKey tells commands of one name and different types apart.
func commandKey(t dgo.ApplicationCommandType, path string) string {
	return fmt.Sprintf("%d %s", t, path)
}

// Autocomplete registers the function that completes the options of a slash command.
func (t *Table[F]) Autocomplete(path string, f F) {
	t.autocomplete[path] = f
}

// Component registers the function of the components whose custom id matches a pattern.
func (t *Table[F]) Component(pattern string, f F) {
	t.components = addPattern(t.components, pattern, f)
}

// Modal registers the function of the modals whose custom id matches a pattern.
func (t *Table[F]) Modal(pattern string, f F) { t.modals = addPattern(t.modals, pattern, f) }

// Slash returns the function of a slash command or subcommand by its path, or the zero value.
func (t *Table[F]) Slash(path string) F {
	return t.commands[commandKey(dgo.ApplicationCommandTypeSlash, path)]
}

// Find returns what is registered for an interaction, given Discord's JSON. It reads only the fields that it needs,
// since the dispatcher asks several times for each interaction.
func (t *Table[F]) Find(interaction []byte) (r Route[F], found bool) {
	data := jsonscan.Get(interaction, "data")
	switch typeOf[dgo.InteractionType](interaction) {
	case dgo.InteractionTypeApplicationCommand:
		r.Name = origin.CommandPath(data)
		r.Do, found = t.commands[commandKey(typeOf[dgo.ApplicationCommandType](data), r.Name)]
	case dgo.InteractionTypeAutocomplete:
		path := origin.CommandPath(data)
		r.Name = "autocomplete " + path
		r.Do, found = t.autocomplete[path]
	case dgo.InteractionTypeComponent:
		return match(t.components, "component ", jsonscan.String(jsonscan.Get(data, "custom_id")))
	case dgo.InteractionTypeModalSubmit:
		return match(t.modals, "modal ", jsonscan.String(jsonscan.Get(data, "custom_id")))
	}
	if !found {
		r.Name = ""
	}
	return r, found
}

func typeOf[T ~int](object []byte) T {
	n, _ := jsonscan.Int(jsonscan.Get(object, "type"))
	return T(n)
}

// match returns the route of the pattern that a custom id matches.
func match[F any](patterns []pattern[F], kind, id string) (r Route[F], found bool) {
	for _, p := range patterns {
		if vars, ok := p.match(id); ok {
			return Route[F]{Do: p.f, Name: kind + p.text, Vars: vars}, true
		}
	}
	return r, false
}
