package commands

import (
	"maps"
	"reflect"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/omit"
)

// This file changes copies of definitions. It uses reflection, since disgo has some twenty types for commands, options
// and choices, whose fields have the same names.

// Restrict returns a command that Discord offers only to members with the permissions p, and only in guilds if
// guildOnly is set. If def already sets its permissions or its contexts, that setting is kept.
func Restrict(def dgo.ApplicationCommandCreate, p dgo.Permissions, guildOnly bool) dgo.ApplicationCommandCreate {
	v := copyOf(reflect.ValueOf(def))
	if f := v.FieldByName("DefaultMemberPermissions"); p != 0 && f.IsZero() {
		f.Set(reflect.ValueOf(omit.New(&p)))
	}
	if guildOnly {
		setDefault(v, "Contexts", dgo.InteractionContextTypeGuild)
	}
	return v.Interface().(dgo.ApplicationCommandCreate)
}

// ForUserInstalls returns a command that Discord offers for both guild installs and user installs, in guilds and in all
// direct messages. If def already sets its kinds of install or its contexts, that setting is kept
// (interactions/application-commands.mdx, "Contexts").
func ForUserInstalls(def dgo.ApplicationCommandCreate) dgo.ApplicationCommandCreate {
	v := copyOf(reflect.ValueOf(def))
	setDefault(v, "IntegrationTypes",
		dgo.ApplicationIntegrationTypeGuildInstall, dgo.ApplicationIntegrationTypeUserInstall)
	setDefault(v, "Contexts",
		dgo.InteractionContextTypeGuild, dgo.InteractionContextTypeBotDM, dgo.InteractionContextTypePrivateChannel)
	return v.Interface().(dgo.ApplicationCommandCreate)
}

// DefaultToGuildInstalls limits the commands that name no kind of install to guild installs. Discord's default is all
// kinds that the application supports.
func DefaultToGuildInstalls(defs []dgo.ApplicationCommandCreate) (out []dgo.ApplicationCommandCreate) {
	for _, def := range defs {
		v := copyOf(reflect.ValueOf(def))
		setDefault(v, "IntegrationTypes", dgo.ApplicationIntegrationTypeGuildInstall)
		out = append(out, v.Interface().(dgo.ApplicationCommandCreate))
	}
	return out
}

// setDefault fills a list of a struct, if it is empty.
func setDefault[T any](v reflect.Value, field string, list ...T) {
	if f := v.FieldByName(field); f.Len() == 0 {
		f.Set(reflect.ValueOf(list))
	}
}

// Translation has names and descriptions in one language, by their original text.
type Translation struct {
	Locale dgo.Locale
	Texts  map[string]string
}

// Translate returns a command or an option with translations added, down to its choices. Translations that def already
// has are kept. If all has two translations of a text into one language, the later one is used.
func Translate[T any](def T, all []Translation) T {
	if len(all) == 0 {
		return def
	}
	return translate(reflect.ValueOf(def), all).Interface().(T)
}

func translate(v reflect.Value, all []Translation) reflect.Value {
	v = copyOf(v)
	for _, name := range []string{"Name", "Description"} {
		if text := v.FieldByName(name); text.IsValid() {
			localized := v.FieldByName(name + "Localizations").Addr().Interface().(*map[dgo.Locale]string)
			*localized = withTranslations(*localized, text.String(), all)
		}
	}
	for _, name := range []string{"Options", "Choices"} {
		list := v.FieldByName(name)
		if !list.IsValid() || list.Len() == 0 {
			continue
		}
		translated := reflect.MakeSlice(list.Type(), list.Len(), list.Len())
		for i := range list.Len() {
			translated.Index(i).Set(translate(list.Index(i), all))
		}
		list.Set(translated)
	}
	return v
}

func withTranslations(have map[dgo.Locale]string, text string, all []Translation) map[dgo.Locale]string {
	out := make(map[dgo.Locale]string)
	for _, t := range all {
		if translated, ok := t.Texts[text]; ok {
			out[t.Locale] = translated
		}
	}
	maps.Copy(out, have)
	return out
}

// copyOf returns a modifiable copy of the struct in v. The struct may be behind an interface or a pointer.
func copyOf(v reflect.Value) reflect.Value {
	for v.Kind() != reflect.Struct {
		v = v.Elem()
	}
	out := reflect.New(v.Type()).Elem()
	out.Set(v)
	return out
}
