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
	Type     int      // Discord's component type
	Disabled bool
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
	c.Type = read[int](encode(v["type"]))
	c.Disabled, _ = v["disabled"].(bool)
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
				channel = in
				message = key
			}
		}
	}
	return channel, message
}

// FindComponent returns the newest message that has a component whose custom_id is name, or else whose label is name.
// If in isn't 0, it looks only in that channel. If viewer isn't 0, it looks only at messages which that user sees. The
// returned message is 0 if there is none.
func (s *Server) FindComponent(viewer, in ID, name string) (c Component, channel, message ID) {
	s.world.mu.Lock()
	defer s.world.mu.Unlock()
	c, channel, message = s.world.findComponent(viewer, in, func(c Component) bool { return c.CustomID == name })
	if message != 0 {
		return c, channel, message
	}
	return s.world.findComponent(viewer, in, func(c Component) bool { return c.Label == name })
}

func (w *world) findComponent(viewer, in ID, match func(Component) bool) (c Component, channel, message ID) {
	for id, h := range w.msgs {
		otherChannel := in != 0 && in != id
		if otherChannel || !w.exists(id) {
			continue
		}
		for key, m := range h.rows {
			if key < message || !bytes.Contains(m, []byte(`"custom_id"`)) || w.hides(id, m, viewer) {
				continue
			}
			list := componentsIn(decode(m)["components"])
			if i := slices.IndexFunc(list, match); i >= 0 {
				c = list[i]
				channel = id
				message = key
			}
		}
	}
	return c, channel, message
}

// hides reports whether viewer can't see a message, because it is an ephemeral or direct message for another user. If
// viewer is 0, nothing is hidden.
func (w *world) hides(channel ID, message raw, viewer ID) bool {
	only := w.dms[channel]
	if flagsOf(message)&flagEphemeral != 0 {
		only = read[struct {
			Of struct{ User struct{ ID ID } } `json:"interaction_metadata"`
		}](message).Of.User.ID
	}
	return viewer != 0 && only != 0 && only != viewer
}
