package options

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"unicode"

	dgo "github.com/disgoorg/disgo/discord"
)

// field is one option of a command, derived from one field of the author's struct.
type field struct {
	index []int
	typ   reflect.Type // without the pointer of an optional field
	kind  dgo.ApplicationCommandOptionType

	name, description string
	required          bool
	autocomplete      bool
	fallback          reflect.Value // the default; invalid for none
	min, max          *bound
	choices           []choice
	channels          []dgo.ChannelType
}

// bound limits a number, a duration or the length of a string.
type bound struct {
	size float64
	text string // as the tag has it
}

type choice struct {
	label, text string
	value       reflect.Value
}

func newField(sf reflect.StructField) (*field, error) {
	if !sf.IsExported() {
		return nil, errors.New("an option must be an exported field: capitalize its name")
	}
	f := &field{index: sf.Index, typ: sf.Type, name: snakeCase(sf.Name), required: true}
	if f.typ.Kind() == reflect.Pointer {
		f.typ = f.typ.Elem()
		f.required = false
	}
	f.kind = kindOf(f.typ)
	if f.kind == 0 {
		return nil, fmt.Errorf("unsupported option type %s: use %s", sf.Type, supported)
	}
	f.min, f.max = rangeOf(f.typ)
	return f, f.readTags(sf.Tag)
}

// snakeCase turns MaxUsers into max_users, and RoleID into role_id.
func snakeCase(name string) string {
	var out strings.Builder
	runes := []rune(name)
	for i, r := range runes {
		if i > 0 && unicode.IsUpper(r) && runes[i-1] != '_' {
			rest := runes[i+1:]
			beginsWord := len(rest) > 0 && unicode.IsLower(rest[0]) && string(rest) != "s" // not the D of IDs
			if beginsWord || !unicode.IsUpper(runes[i-1]) {
				out.WriteByte('_')
			}
		}
		out.WriteRune(unicode.ToLower(r))
	}
	return out.String()
}

// definition returns the option in the shape of Discord's JSON.
func (f *field) definition() map[string]any {
	def := map[string]any{
		"type": f.kind, "name": f.name, "description": f.description, "required": f.required,
		"autocomplete": f.autocomplete, "channel_types": f.channels,
	}
	var choices []map[string]any
	for _, c := range f.choices {
		var value any = c.text
		if f.kind != dgo.ApplicationCommandOptionTypeString {
			value = sizeOf(c.value)
		}
		choices = append(choices, map[string]any{"name": c.label, "value": value})
	}
	def["choices"] = choices
	if f.typ == durationType { // Discord sees a string, and can't check it
		return def
	}
	what := "value"
	if f.typ.Kind() == reflect.String {
		what = "length"
	}
	for prefix, b := range map[string]*bound{"min_": f.min, "max_": f.max} {
		if b != nil {
			def[prefix+what] = b.size
		}
	}
	return def
}

// read parses the value that a user has given. If the value is invalid, want says what it must be, such as "a number".
func (f *field) read(text string, resolved dgo.ResolvedData) (v reflect.Value, want string) {
	if e := entities[f.typ]; e != nil {
		v, want = e.resolve(text, resolved)
	} else {
		v, want = parse(f.typ, text)
	}
	if want != "" {
		return v, want
	}
	return v, f.check(v)
}

// check returns "" if a value is valid, and else says what the value must be, such as "at least 1".
func (f *field) check(v reflect.Value) (want string) {
	if len(f.choices) > 0 && !slices.ContainsFunc(f.choices, func(c choice) bool { return c.value.Equal(v) }) {
		return "one of the listed choices"
	}
	c, isChannel := reflect.TypeAssert[dgo.ResolvedChannel](v)
	if isChannel && f.channels != nil && !slices.Contains(f.channels, c.Type) {
		return "another kind of channel"
	}
	switch {
	case f.min != nil && sizeOf(v) < f.min.size:
		return "at least " + f.withUnit(f.min)
	case f.max != nil && sizeOf(v) > f.max.size:
		return "at most " + f.withUnit(f.max)
	}
	return ""
}

func (f *field) withUnit(b *bound) string {
	switch {
	case f.typ.Kind() != reflect.String:
		return b.text
	case b.size == 1:
		return "1 character long"
	}
	return b.text + " characters long"
}
