package lab

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/botnode/botnode/discord/sim"
)

// Types of Discord's interactions.
const (
	interactionComponent = 3
	// InteractionAutocomplete is the sim.Interact.Type of an autocompletion.
	InteractionAutocomplete = 4
	interactionModal        = 5
)

// Types of Discord's components.
const (
	componentRow   = 1
	componentText  = 4
	componentLabel = 18
	componentColor = 28
)

// Click is the use of a button or a menu.
type Click struct {
	// By has the user and the locale. If it has a channel, the message must be there.
	By sim.Interact
	// Name is the component's custom_id or label.
	Name string
	// Values are what is chosen in a menu.
	Values []string
	// Unchecked allows a disabled component, and a message that the user doesn't see.
	Unchecked bool
}

// Find returns the interaction of a click on the newest message that has the component.
func (l *Lab) Find(c Click) (sim.Interact, error) {
	in := c.By
	viewer := c.By.User
	if c.Unchecked {
		viewer = 0
	}
	found, channel, message := l.discord.FindComponent(viewer, in.Channel, c.Name)
	switch {
	case message == 0:
		return in, l.notFound(c.Name)
	case found.Disabled && !c.Unchecked:
		return in, fmt.Errorf("the button or menu %q is disabled", c.Name)
	}
	in.Type = interactionComponent
	in.Channel = channel
	in.Message = message
	in.Data = map[string]any{"component_type": found.Type, "custom_id": found.CustomID}
	if found.Menu {
		in.Data["values"] = append([]string{}, c.Values...)
	}
	return in, nil
}

func (l *Lab) notFound(name string) error {
	if _, _, message := l.discord.FindComponent(0, 0, name); message != 0 {
		return fmt.Errorf("the button or menu %q is in another channel, or in a message for another user", name)
	}
	there := "the bot's messages have no buttons or menus"
	if ids := l.discord.CustomIDs(); len(ids) > 0 {
		there = "available ids: " + strings.Join(ids, ", ")
	}
	return fmt.Errorf("unknown custom_id %q; %s", name, there)
}

// Submission returns the interaction of a user who fills in a modal, with a text for each of its inputs. colors
// names those that are color pickers, whose texts are numbers or empty.
func Submission(by sim.Interact, customID string, inputs map[string]string, colors ...string) sim.Interact {
	rows := []any{}
	for _, id := range slices.Sorted(maps.Keys(inputs)) {
		if slices.Contains(colors, id) {
			value := json.RawMessage(cmp.Or(inputs[id], "null"))
			picker := map[string]any{"type": componentColor, "custom_id": id, "value": value}
			rows = append(rows, map[string]any{"type": componentLabel, "component": picker})
			continue
		}
		rows = append(rows, map[string]any{"type": componentRow, "components": []any{
			map[string]any{"type": componentText, "custom_id": id, "value": inputs[id]},
		}})
	}
	by.Type = interactionModal
	by.Data = map[string]any{"custom_id": customID, "components": rows}
	return by
}
