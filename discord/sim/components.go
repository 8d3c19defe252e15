package sim

import (
	"bytes"
	"encoding/json"
	"slices"
)

// Component is a button or a menu of a message, as a user sees it. An item of an overflow menu counts as a button.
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
	return componentsIn(s.world.history(channel).rows[message])
}

// CustomIDs lists the custom_ids of all buttons and menus that there are.
func (s *Server) CustomIDs() (ids []string) {
	s.world.mu.Lock()
	defer s.world.mu.Unlock()
	for _, h := range s.world.msgs {
		for _, m := range h.rows {
			for _, c := range componentsIn(m) {
				ids = append(ids, c.CustomID)
			}
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// componentsIn finds the components of a message that have a custom_id, at any depth.
func componentsIn(message raw) (out []Component) {
	for _, f := range flatten(read[struct{ Components []componentForm }](message).Components) {
		if f.CustomID == "" {
			continue
		}
		c := Component{CustomID: f.CustomID, Label: f.Label, Type: f.Type, Disabled: f.Disabled}
		c.Menu = f.Type != componentButton && f.Type != componentMenuItem
		if c.Menu {
			c.Label = f.Placeholder
		}
		for _, o := range f.Options {
			c.Values = append(c.Values, o.Value)
		}
		out = append(out, c)
	}
	return out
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
			list := componentsIn(m)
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
