package sim

import (
	"bytes"
	"encoding/json"
	"slices"
)

// Component is a button or a menu of a message, as a user sees it.
type Component struct {
	CustomID string
	Label    string   // a button's label, or a menu's placeholder
	Menu     bool     // a menu rather than a button
	Values   []string // a menu's options; none for menus of members, roles and channels
}

// Components lists the buttons and menus of a message, in its order.
func (s *Server) Components(channel, message ID) []Component {
	s.world.mu.Lock()
	defer s.world.mu.Unlock()
	return componentsIn(decode(s.world.history(channel).rows[message])["components"])
}

// CustomIDs lists the custom_ids of all buttons and menus that there are.
func (s *Server) CustomIDs() (ids []string) {
	s.world.mu.Lock()
	defer s.world.mu.Unlock()
	for _, h := range s.world.msgs {
		for _, m := range h.rows {
			for _, c := range componentsIn(decode(m)["components"]) {
				ids = append(ids, c.CustomID)
			}
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// buttonType is the component type of a button.
const buttonType = "2"

// componentsIn finds the components with a custom_id at any depth: rows, sections and containers
// nest.
func componentsIn(v any) (out []Component) {
	switch v := v.(type) {
	case []any:
		for _, one := range v {
			out = append(out, componentsIn(one)...)
		}
	case map[string]any:
		if id, ok := v["custom_id"].(string); ok {
			return []Component{componentOf(id, v)}
		}
		out = append(componentsIn(v["components"]), componentsIn(v["accessory"])...)
	}
	return out
}

func componentOf(id string, v map[string]any) Component {
	c := Component{CustomID: id, Menu: string(encode(v["type"])) != buttonType}
	c.Label, _ = v["label"].(string)
	if c.Menu {
		c.Label, _ = v["placeholder"].(string)
	}
	options, _ := v["options"].([]any)
	for _, o := range options {
		if o, ok := o.(map[string]any); ok {
			value, _ := o["value"].(string)
			c.Values = append(c.Values, value)
		}
	}
	return c
}

// Component returns the newest message that has a component with this custom_id, and its channel.
// Both are 0 if there is none.
func (s *Server) Component(customID string) (channel, message ID) {
	id, _ := json.Marshal(customID) // a string always encodes
	want := append([]byte(`"custom_id":`), id...)
	s.world.mu.Lock()
	defer s.world.mu.Unlock()
	for in, h := range s.world.msgs {
		for key, m := range h.rows {
			if key > message && bytes.Contains(m, want) {
				channel, message = in, key
			}
		}
	}
	return channel, message
}
