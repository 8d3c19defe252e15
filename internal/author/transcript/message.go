// Package transcript reads what a bot has shown in the simulated Discord, and writes it as plain text: for the prompt
// of `botnode dev`, and for a failed test.
package transcript

import (
	"encoding/json"
	"slices"

	"github.com/tidwall/gjson"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/events/component"
)

// Content is what a user sees of a message, a modal or the choices of an autocompletion.
type Content struct {
	Content     string
	Flags       int
	Embeds      []Embed
	Components  Components
	Attachments []struct {
		Filename string
		Size     int
	}
	Poll *struct {
		Question struct{ Text string }
		Answers  []struct {
			Media struct{ Text string } `json:"poll_media"`
		}
	}

	Title    string // of a modal
	CustomID string `json:"custom_id"`

	Choices []struct{ Name string }
}

// Read decodes what was shown.
func Read(s sim.Shown) (c Content) {
	_ = json.Unmarshal(s.Data, &c) // the simulator has already validated the JSON
	return c
}

const flagEphemeral = 1 << 6

// Ephemeral reports whether only the interaction's user sees the message.
func (c *Content) Ephemeral() bool { return c.Flags&flagEphemeral != 0 }

// ChoiceNames lists the names of the choices.
func (c *Content) ChoiceNames() (names []string) {
	for _, choice := range c.Choices {
		names = append(names, choice.Name)
	}
	return names
}

// Embed is an embed of a message.
type Embed struct {
	Title, Description string
	Author             struct{ Name string }
	Fields             []struct{ Name, Value string }
	Image, Thumbnail   struct{ URL string }
	Footer             struct{ Text string }
}

// Texts lists an embed's texts from top to bottom. A field is "name: value".
func (e *Embed) Texts() []string {
	texts := []string{e.Author.Name, e.Title, e.Thumbnail.URL, e.Description}
	for _, f := range e.Fields {
		texts = append(texts, f.Name+": "+f.Value)
	}
	return slices.DeleteFunc(append(texts, e.Image.URL, e.Footer.Text), func(text string) bool { return text == "" })
}

// Types of components (components/reference.mdx).
const (
	typeButton      = 2
	typeInput       = 4
	typeText        = 10
	typeLabel       = 18
	typeMenuItem    = 26
	typeColorPicker = 28
)

// Component is a component of a message or a modal.
type Component struct {
	Type                             int
	CustomID                         string `json:"custom_id"`
	Label, Placeholder, URL, Content string
	Emoji                            struct{ Name string }
	Disabled                         bool
	Options                          []struct{ Value string }
	Items                            []struct{ Label string } // of a collapsible
}

// Controls lists the buttons, menus, items of overflow menus, and inputs.
func (c *Content) Controls() []Component {
	return slices.DeleteFunc(slices.Clone(c.Components), func(c Component) bool { return !c.control() })
}

func (c *Component) control() bool { return c.CustomID != "" || c.isButton() }

// isButton reports whether a component is used by a click alone.
func (c *Component) isButton() bool { return c.Type == typeButton || c.Type == typeMenuItem }

// Components are all components of a message or a modal, each followed by those inside it.
type Components []Component

// UnmarshalJSON implements json.Unmarshaler.
func (all *Components) UnmarshalJSON(nested []byte) error {
	flat, err := json.Marshal(component.All(gjson.ParseBytes(nested).Value()))
	if err != nil {
		return err
	}
	var list []Component
	err = json.Unmarshal(flat, &list)
	for i := 1; i < len(list); i++ {
		if list[i-1].Type == typeLabel {
			list[i].Label = list[i-1].Label
		}
	}
	*all = list
	return err
}
