package sim

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// FillModal does what Discord's client does with a modal that the bot has opened, named by its custom_id or its
// title. It returns the custom_id and the texts to submit, with the initial value of each input that isn't given, or
// an error for texts that don't fit. If no such modal was opened, it returns name and inputs unchanged.
func (s *Server) FillModal(user ID, name string, inputs map[string]string) (string, map[string]string, error) {
	f := s.acts.opened(user, name)
	if f == nil {
		return name, inputs, nil
	}
	known := slices.DeleteFunc(flatten(f.Components), func(c componentForm) bool { return c.CustomID == "" })
	var ids []string
	for _, c := range known {
		ids = append(ids, c.CustomID)
	}
	for _, id := range slices.Sorted(maps.Keys(inputs)) {
		if !slices.Contains(ids, id) {
			return "", nil, fmt.Errorf("modal %q has no input %q; its inputs are %q", f.Title, id, ids)
		}
	}
	filled := map[string]string{}
	maps.Copy(filled, inputs)
	for _, c := range known {
		if c.Type == componentColor {
			color, err := c.pickColor(filled[c.CustomID])
			if err != nil {
				return "", nil, fmt.Errorf("input %q of modal %q %w", c.CustomID, f.Title, err)
			}
			filled[c.CustomID] = color
		}
		if c.Type != componentInput {
			continue
		}
		if _, given := filled[c.CustomID]; !given {
			filled[c.CustomID] = c.Value
		}
		required := c.Required == nil || *c.Required
		switch text := filled[c.CustomID]; {
		case text == "" && required:
			return "", nil, fmt.Errorf("modal %q requires input %q", f.Title, c.CustomID)
		case text != "" && !between(float64(textLen(text)), c.MinLength, c.MaxLength):
			return "", nil, fmt.Errorf("input %q of modal %q must be a string%s, got length %d", c.CustomID, f.Title,
				bounds(" with a length", c.MinLength, c.MaxLength), textLen(text))
		}
	}
	return f.CustomID, filled, nil
}

// pickColor returns the value of a color picker as a decimal number, or "" for none. text is like "#5865F2", or "".
func (c *componentForm) pickColor(text string) (string, error) {
	isOptional := c.Required != nil && !*c.Required
	switch {
	case text == "" && c.Default != nil:
		return strconv.Itoa(intIn(c.Default)), nil
	case text == "" && isOptional:
		return "", nil
	}
	color, err := strconv.ParseUint(strings.TrimPrefix(text, "#"), 16, 24)
	if err != nil {
		return "", fmt.Errorf("must be a color such as #5865F2, got %q", text)
	}
	return strconv.FormatUint(color, 10), nil
}

// ColorPickers lists the custom_ids of the color pickers in a modal that the bot has opened, named as for FillModal.
func (s *Server) ColorPickers(user ID, name string) (ids []string) {
	if f := s.acts.opened(user, name); f != nil {
		for _, c := range flatten(f.Components) {
			if c.Type == componentColor {
				ids = append(ids, c.CustomID)
			}
		}
	}
	return ids
}

// opened returns the newest modal whose custom_id or title is name, or nil. A modal that was opened for this user is
// preferred, because modals with the same title often differ by user.
func (a *interactions) opened(user ID, name string) (found *modalForm) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, id := range slices.Backward(slices.Sorted(maps.Keys(a.byID))) {
		x := a.byID[id]
		if x.callback.Type != CallbackModal {
			continue
		}
		f := read[modalForm](x.callback.Data)
		if f.CustomID != name && f.Title != name {
			continue
		}
		switch {
		case x.user == user:
			return &f
		case found == nil:
			found = &f
		}
	}
	return found
}
