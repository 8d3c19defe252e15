package options

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"

	dgo "github.com/disgoorg/disgo/discord"
)

// tags are the keys of a struct tag that describe an option. They are read in this order, because the choices and the
// default are checked against the tags before them.
var tags = []struct {
	key  string
	read func(f *field, text string) error
}{
	{"name", (*field).setName},
	{"desc", (*field).setDescription},
	{"min", func(f *field, text string) error { return f.setBound(&f.min, text) }},
	{"max", func(f *field, text string) error { return f.setBound(&f.max, text) }},
	{"channels", (*field).setChannels},
	{"choices", (*field).setChoices},
	{"default", (*field).setDefault},
}

// tagPair matches one key of a struct tag with its value.
var tagPair = regexp.MustCompile(`([^\s:"]+):"(?:[^"\\]|\\.)*"`)

func (f *field) readTags(tag reflect.StructTag) error {
	if err := checkKeys(tag); err != nil {
		return err
	}
	for _, t := range tags {
		if text, has := tag.Lookup(t.key); has {
			if err := t.read(f, text); err != nil {
				return fmt.Errorf("%s:%q: %w", t.key, text, err)
			}
		}
	}
	f.description = cmp.Or(f.description, f.name)
	return nil
}

// checkKeys refuses unknown and malformed tags. Package reflect would ignore them, so a misspelled bound would silently
// be no bound.
func checkKeys(tag reflect.StructTag) error {
	if rest := strings.TrimSpace(tagPair.ReplaceAllString(string(tag), "")); rest != "" {
		return fmt.Errorf(`malformed tag at %q: write key:"value", with spaces between the pairs`, rest)
	}
	var known []string
	for _, t := range tags {
		known = append(known, t.key)
	}
	for _, pair := range tagPair.FindAllStringSubmatch(string(tag), -1) {
		key := pair[1]
		if key != "json" && !slices.Contains(known, key) { // allow json: the struct may also be stored
			return fmt.Errorf("unknown tag %q: valid tags are %s", key, strings.Join(known, ", "))
		}
		if _, readable := tag.Lookup(key); !readable {
			return fmt.Errorf("the value of tag %q is not a valid Go string", key)
		}
	}
	return nil
}

func (f *field) setName(text string) error {
	f.name = text
	return nil
}

func (f *field) setDescription(text string) error {
	f.description = text
	return nil
}

// hasSize reports whether the field is a string, a number or a duration.
func (f *field) hasSize() bool {
	return entities[f.typ] == nil && f.typ != idType && f.typ.Kind() != reflect.Bool
}

func (f *field) setBound(b **bound, text string) error {
	if !f.hasSize() {
		return fmt.Errorf("the min and max tags don't apply to type %s", f.typ)
	}
	t := f.typ
	if t.Kind() == reflect.String {
		t = reflect.TypeFor[uint]()
	}
	v, want := parse(t, text)
	if want != "" {
		return fmt.Errorf("value must be %s", want)
	}
	*b = &bound{size: sizeOf(v), text: text}
	if f.min != nil && f.max != nil && f.min.size > f.max.size {
		return errors.New("the min tag is greater than the max tag")
	}
	return nil
}

// channelTypes has the words of the tag channels.
var channelTypes = map[string][]dgo.ChannelType{
	"text":         {dgo.ChannelTypeGuildText},
	"voice":        {dgo.ChannelTypeGuildVoice},
	"category":     {dgo.ChannelTypeGuildCategory},
	"announcement": {dgo.ChannelTypeGuildNews},
	"stage":        {dgo.ChannelTypeGuildStageVoice},
	"forum":        {dgo.ChannelTypeGuildForum},
	"media":        {dgo.ChannelTypeGuildMedia},
	"thread": {
		dgo.ChannelTypeGuildNewsThread, dgo.ChannelTypeGuildPublicThread, dgo.ChannelTypeGuildPrivateThread,
	},
}

func (f *field) setChannels(text string) error {
	if f.kind != dgo.ApplicationCommandOptionTypeChannel {
		return fmt.Errorf("the channels tag doesn't apply to type %s", f.typ)
	}
	for word := range strings.SplitSeq(text, ",") {
		types, known := channelTypes[strings.TrimSpace(word)]
		if !known {
			words := slices.Sorted(maps.Keys(channelTypes))
			return fmt.Errorf("unknown channel type %q: valid types are %s", word, strings.Join(words, ", "))
		}
		f.channels = append(f.channels, types...)
	}
	return nil
}

func (f *field) setChoices(text string) error {
	if entities[f.typ] != nil || f.typ.Kind() == reflect.Bool {
		return fmt.Errorf("the choices tag doesn't apply to type %s", f.typ)
	}
	var choices []choice
	for item := range strings.SplitSeq(text, ",") {
		label, value, labelled := strings.Cut(item, "=")
		if !labelled {
			value = label
		}
		c := choice{label: strings.TrimSpace(label), text: strings.TrimSpace(value)}
		var want string
		c.value, want = f.read(c.text, dgo.ResolvedData{})
		if want != "" {
			return fmt.Errorf("%q must be %s", c.text, want)
		}
		choices = append(choices, c)
	}
	f.choices = choices
	return nil
}

func (f *field) setDefault(text string) error {
	if !f.required {
		return errors.New("a pointer field can't have a default: make it a non-pointer, or remove the default tag")
	}
	f.required = false
	if text == "" { // the zero value, whatever the bounds are
		return nil
	}
	if entities[f.typ] != nil {
		return fmt.Errorf("type %s can't have a default: use a pointer to make the option optional", f.typ)
	}
	var want string
	f.fallback, want = f.read(text, dgo.ResolvedData{})
	if want != "" {
		return fmt.Errorf("value must be %s", want)
	}
	return nil
}
