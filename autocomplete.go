package botnode

import (
	"fmt"
	"slices"
	"strconv"
	"unicode/utf8"

	dgo "github.com/disgoorg/disgo/discord"

	"github.com/botnode/botnode/internal/author/options"
)

// Discord's limits on the answer to an autocompletion.
const (
	maxSuggestions = 25
	maxSuggestion  = 100 // characters of a name or a value
)

// completion suggests values for one option.
type completion struct {
	option  string
	kind    dgo.ApplicationCommandOptionType
	suggest func(i *Interaction, typed string) ([]dgo.AutocompleteChoice, error)
}

// Complete is an option of [Slash]: f suggests values for the command's option of that name, given what the user has
// typed so far. f returns plain values, or disgo's choices for values with labels. Suggestions that Discord would
// refuse are left out, and the first 25 of the rest are shown. Users may still enter any value.
//
// f runs only for users who pass the command's checks. [Interaction.Completing] returns the command's other options.
// Slash panics if the command has no option of that name, or if the option's type doesn't match V.
func Complete[V string | int | float64 |
	dgo.AutocompleteChoiceString | dgo.AutocompleteChoiceInt | dgo.AutocompleteChoiceFloat](
	option string, f func(i *Interaction, typed string) ([]V, error),
) Option {
	if f == nil {
		panic(fmt.Errorf("botnode: Complete: function for option %q is nil", option))
	}
	var zero V
	c := completion{option: option}
	_, c.kind = asChoice(zero)
	c.suggest = func(i *Interaction, typed string) (choices []dgo.AutocompleteChoice, err error) {
		values, err := f(i, typed)
		for _, v := range values {
			if choice, _ := asChoice(v); choice != nil && choice.ChoiceName() != "" {
				choices = append(choices, choice)
			}
			if len(choices) == maxSuggestions {
				break
			}
		}
		return choices, err
	}
	return func(h *handler) { h.completions = append(slices.Clip(h.completions), c) }
}

// asChoice converts a suggestion to disgo's type, and returns the type of option that the suggestion fits. The choice
// is nil if the value is too long, since Discord would refuse the whole answer.
func asChoice(v any) (dgo.AutocompleteChoice, dgo.ApplicationCommandOptionType) {
	switch v := v.(type) {
	case string:
		return asChoice(dgo.AutocompleteChoiceString{Name: v, Value: v})
	case int:
		return asChoice(dgo.AutocompleteChoiceInt{Name: strconv.Itoa(v), Value: v})
	case float64:
		return asChoice(dgo.AutocompleteChoiceFloat{Name: strconv.FormatFloat(v, 'f', -1, 64), Value: v})
	case dgo.AutocompleteChoiceInt:
		v.Name = shortLabel(v.Name)
		return v, dgo.ApplicationCommandOptionTypeInt
	case dgo.AutocompleteChoiceFloat:
		v.Name = shortLabel(v.Name)
		return v, dgo.ApplicationCommandOptionTypeFloat
	case dgo.AutocompleteChoiceString:
		if utf8.RuneCountInString(v.Value) <= maxSuggestion {
			v.Name = shortLabel(v.Name)
			return v, dgo.ApplicationCommandOptionTypeString
		}
	}
	return nil, dgo.ApplicationCommandOptionTypeString
}

func shortLabel(label string) string {
	if runes := []rune(label); len(runes) > maxSuggestion {
		return string(runes[:maxSuggestion-1]) + "…"
	}
	return label
}

// complete answers an autocompletion. If this version of the program has no function for the focused option, as can
// happen during an upgrade, the answer has no choices.
func (i *Interaction) complete(all []completion) error {
	focused := i.Completing().Focused()
	for _, c := range slices.Backward(all) {
		if c.option != focused.Name {
			continue
		}
		choices, err := c.suggest(i, options.Text(focused.Value))
		if err != nil {
			return err
		}
		return i.Choices(choices...)
	}
	return i.Choices()
}
