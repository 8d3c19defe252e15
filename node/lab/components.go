package lab

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/botnode/botnode/discord/sim"
)

// Kinds of Discord's interactions and components.
const (
	interactionComponent, interactionModal                      = 3, 5
	componentRow, componentButton, componentMenu, componentText = 1, 2, 3, 4
)

// Click has a user click a button, or choose values in a menu, in the newest message with that custom
// id. User 0 is one of the members.
func (l *Lab) Click(user sim.ID, customID string, values ...string) (*sim.Interacted, error) {
	channel, message := l.discord.Component(customID)
	if message == 0 {
		there := "no message has any"
		if ids := l.discord.CustomIDs(); len(ids) > 0 {
			there = "there are " + strings.Join(ids, ", ")
		}
		return nil, fmt.Errorf("no message has a button or a menu with the custom_id %q: %s", customID, there)
	}
	data := map[string]any{"component_type": componentButton, "custom_id": customID}
	if len(values) > 0 {
		data["component_type"], data["values"] = componentMenu, values
	}
	return l.discord.Interact(sim.Interact{User: user, Channel: channel, Message: message, Type: interactionComponent, Data: data})
}

// Submit has a user fill in a modal, with a text for each of its inputs.
func (l *Lab) Submit(channel sim.ID, customID string, inputs map[string]string) (*sim.Interacted, error) {
	rows := []any{}
	for _, id := range slices.Sorted(maps.Keys(inputs)) {
		rows = append(rows, map[string]any{"type": componentRow, "components": []any{
			map[string]any{"type": componentText, "custom_id": id, "value": inputs[id]},
		}})
	}
	return l.discord.Interact(sim.Interact{Channel: channel, Type: interactionModal, Data: map[string]any{"custom_id": customID, "components": rows}})
}
