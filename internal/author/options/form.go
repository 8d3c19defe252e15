// Package options derives the options of a slash command from a struct type, and fills such a struct from an
// interaction. It knows nothing of routing or of Discord's limits on definitions.
package options

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"

	dgo "github.com/disgoorg/disgo/discord"
)

// Form describes the options of a command, as derived from a struct type.
type Form struct {
	fields []*field // the required ones first, as Discord demands
}

// Of returns the form of a struct type. An error names the field that is wrong.
func Of(t reflect.Type) (*Form, error) {
	if t.Kind() != reflect.Struct || entities[t] != nil {
		return nil, fmt.Errorf("the options must be a struct with a field for each option, not %s", t)
	}
	all, err := fieldsOf(t, nil)
	if err != nil {
		return nil, err
	}
	form := new(Form)
	for _, required := range []bool{true, false} {
		for _, f := range all {
			if f.required == required {
				form.fields = append(form.fields, f)
			}
		}
	}
	return form, nil
}

// fieldsOf lists the fields of a struct, and of the structs that it embeds. at is the struct's own index.
func fieldsOf(t reflect.Type, at []int) (all []*field, err error) {
	for sf := range t.Fields() {
		sf.Index = slices.Concat(at, sf.Index)
		if sf.Anonymous && sf.Type.Kind() == reflect.Struct && entities[sf.Type] == nil {
			embedded, err := fieldsOf(sf.Type, sf.Index)
			if err != nil {
				return nil, err
			}
			all = append(all, embedded...)
			continue
		}
		f, err := newField(sf)
		if err != nil {
			return nil, fmt.Errorf("field %s: %w", sf.Name, err)
		}
		all = append(all, f)
	}
	return all, nil
}

// Complete turns autocomplete on for an option. suggested is the type of the suggestions.
func (form *Form) Complete(name string, suggested dgo.ApplicationCommandOptionType) error {
	var names []string
	for _, f := range form.fields {
		names = append(names, f.name)
	}
	at := slices.Index(names, name)
	if at < 0 {
		return fmt.Errorf("unknown option %q: the options are [%s]", name, strings.Join(names, ", "))
	}
	f := form.fields[at]
	if f.kind != suggested {
		return fmt.Errorf("the autocomplete suggestions for option %q don't match its type %s", name, f.typ)
	}
	f.autocomplete = true
	return nil
}

// Definitions returns the definitions of the options, as they are sent to Discord.
func (form *Form) Definitions() (all []dgo.ApplicationCommandOption, err error) {
	for _, f := range form.fields {
		// disgo has a type for each kind of option, and JSON is the one way to make any of them.
		raw, err := json.Marshal(f.definition())
		if err != nil {
			return nil, fmt.Errorf("option %q: %w", f.name, err)
		}
		var o dgo.UnmarshalApplicationCommandOption
		if err := json.Unmarshal(raw, &o); err != nil {
			return nil, fmt.Errorf("option %q: %w", f.name, err)
		}
		all = append(all, o.ApplicationCommandOption)
	}
	return all, nil
}

// Fill sets the fields of the struct that into points to. If a value is invalid, it returns a sentence for the user.
// The sentence never quotes what the user has entered.
func (form *Form) Fill(into any, given dgo.SlashCommandInteractionData) (problem string) {
	for _, f := range form.fields {
		v := f.fallback
		if o, has := given.Options[f.name]; has {
			v, problem = f.read(Text(o.Value), given.Resolved)
			if problem != "" {
				return fmt.Sprintf("`%s` must be %s.", f.name, problem)
			}
		}
		if !v.IsValid() {
			continue
		}
		to := reflect.ValueOf(into).Elem().FieldByIndex(f.index)
		if to.Kind() == reflect.Pointer {
			to.Set(reflect.New(f.typ))
			to = to.Elem()
		}
		to.Set(v)
	}
	return ""
}

// Text returns an option's value as text, whether Discord has sent a string or a number.
func Text(value json.RawMessage) (text string) {
	if json.Unmarshal(value, &text) != nil {
		return string(value)
	}
	return text
}
