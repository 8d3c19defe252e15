package sim

import (
	"cmp"
	"slices"
	"strings"
)

// translations are the name_localizations of a command, an option or a choice.
type translations map[string]string

// fallbacks has the locale that Discord tries next (interactions/application-commands.mdx, "Locale fallbacks").
var fallbacks = map[string]string{"en-US": "en-GB", "en-GB": "en-US", "es-419": "es-ES"}

// is reports whether a user with this locale sees this name.
func (t translations) is(locale, name string) bool {
	locale = cmp.Or(locale, "en-US")
	return name != "" && strings.EqualFold(cmp.Or(t[locale], t[fallbacks[locale]]), name)
}

// CommandName returns the original name of the command that a user with this locale knows by name. An original
// or unknown name is returned unchanged.
func (s *Server) CommandName(guild ID, locale, name string) string {
	s.apps.mu.Lock()
	defer s.apps.mu.Unlock()
	translated := ""
	for _, scope := range []string{guild.String(), ""} {
		t := s.apps.scopes[scope]
		if t == nil {
			continue
		}
		for _, id := range t.keys {
			f := read[struct {
				Name  string       `json:"name"`
				Names translations `json:"name_localizations"`
			}](t.rows[id])
			if f.Name == name {
				return name
			}
			if f.Names.is(locale, name) {
				translated = cmp.Or(translated, f.Name)
			}
		}
	}
	return cmp.Or(translated, name)
}

// optionNamed finds an option by its original name, or else by its name in a locale. It returns nil for none.
func optionNamed(known []optionForm, locale, name string) *optionForm {
	i := slices.IndexFunc(known, func(o optionForm) bool { return o.Name == name })
	if i < 0 {
		i = slices.IndexFunc(known, func(o optionForm) bool { return o.Names.is(locale, name) })
	}
	if i < 0 {
		return nil
	}
	return &known[i]
}

// choiceNamed finds a choice by its label, original or in a locale. It returns nil for none.
func (o *optionForm) choiceNamed(locale, label string) *choiceForm {
	for i, c := range o.Choices {
		if strings.EqualFold(c.Name, label) || c.Names.is(locale, label) {
			return &o.Choices[i]
		}
	}
	return nil
}
