package sim

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
)

// Types of components (components/reference.mdx).
const (
	componentRow         = 1
	componentButton      = 2
	componentMenu        = 3
	componentInput       = 4
	componentSection     = 9
	componentText        = 10
	componentThumbnail   = 11
	componentGallery     = 12
	componentFile        = 13
	componentSeparator   = 14
	componentContainer   = 17
	componentLabel       = 18
	componentCollapsible = 24
	componentOverflow    = 25
	componentMenuItem    = 26
	componentColor       = 28
)

// The types that may stand in each place.
var (
	inRow         = []int{componentButton, componentOverflow, componentMenu, 5, 6, 7, 8}
	inCollapsible = []int{
		componentRow, componentSection, componentText, componentGallery, componentFile, componentSeparator,
	}
	inContainer = append(slices.Clip(inCollapsible), componentCollapsible)
	inMessageV2 = append(slices.Clip(inContainer), componentContainer)
	asAccessory = []int{componentButton, componentThumbnail, componentOverflow}
	inModal     = []int{componentRow, componentText, componentLabel}
)

// componentForm is a component as a bot sends it.
type componentForm struct {
	Type        int    `json:"type"`
	Style       int    `json:"style"`
	CustomID    string `json:"custom_id"`
	Label       string `json:"label"`
	Placeholder string `json:"placeholder"`
	Content     string `json:"content"`
	URL         string `json:"url"`
	Disabled    bool   `json:"disabled"`
	Options     []struct{ Label, Value, Description string }
	Items       []componentForm // of a gallery or a collapsible; they have no type
	Groups      []componentForm // of an overflow menu; they have no type either
	Components  []componentForm
	Accessory   *componentForm
	Component   *componentForm // of a label

	// Of a text input, which is required unless it says otherwise.
	Value     string   `json:"value"`
	Required  *bool    `json:"required"`
	MinLength *float64 `json:"min_length"`
	MaxLength *float64 `json:"max_length"`

	Default any `json:"default"` // of a color picker; a checkbox has true or false there
}

func readComponents(list []json.RawMessage) (out []componentForm) {
	for _, r := range list {
		out = append(out, read[componentForm](r))
	}
	return out
}

// flatten lists components and all that is in them.
func flatten(list []componentForm) (out []componentForm) {
	for _, c := range list {
		if c.Type != 0 {
			out = append(out, c)
		}
		out = append(out, flatten(slices.Concat(c.Components, c.Items, c.Groups))...)
		for _, inner := range []*componentForm{c.Accessory, c.Component} {
			if inner != nil {
				out = append(out, flatten([]componentForm{*inner})...)
			}
		}
	}
	return out
}

// displayedTexts returns the contents of the text displays.
func displayedTexts(list []componentForm) (texts []string) {
	for _, c := range flatten(list) {
		if c.Type == componentText {
			texts = append(texts, c.Content)
		}
	}
	return texts
}

// checkComponents validates the components of a message. Without the flag of components v2 it has only rows.
func checkComponents(list []componentForm, v2 bool) *formProblem {
	if !v2 {
		if slices.ContainsFunc(flatten(list), func(c componentForm) bool { return c.Type == componentOverflow }) {
			return problem("BASE_TYPE_CHOICES", "An overflow menu needs the flag IS_COMPONENTS_V2.")
		}
		return cmp.Or(atMost(len(list), 5), checkEach(list, componentRow), checkCustomIDs(list))
	}
	if len(flatten(list)) > 40 {
		return problem("COMPONENT_MAX_TOTAL_COMPONENTS_EXCEEDED", "Total number of components cannot exceed 40")
	}
	if textLen(displayedTexts(list)...) > 4000 {
		return problem("COMPONENT_DISPLAYABLE_TEXT_SIZE_EXCEEDED", "Components text size exceeds maximum size of 4000")
	}
	return cmp.Or(checkEach(list, inMessageV2...), checkCustomIDs(list))
}

func checkCustomIDs(list []componentForm) *formProblem {
	seen := map[string]bool{}
	for _, c := range flatten(list) {
		if c.CustomID != "" && seen[c.CustomID] {
			return problem("COMPONENT_CUSTOM_ID_DUPLICATED", "Component custom id cannot be duplicated")
		}
		seen[c.CustomID] = true
	}
	return nil
}

// checkEach validates components that have to be of these types.
func checkEach(list []componentForm, types ...int) *formProblem {
	for i := range list {
		if p := cmp.Or(oneOf(list[i].Type, types...), list[i].check()); p != nil {
			return p.under(strconv.Itoa(i))
		}
	}
	return nil
}

// oneOf checks the field "type".
func oneOf(kind int, types ...int) *formProblem {
	if slices.Contains(types, kind) {
		return nil
	}
	return problem("BASE_TYPE_CHOICES", fmt.Sprintf("Value must be one of %v.", types), "type")
}

func (c *componentForm) check() *formProblem {
	switch c.Type {
	case componentRow:
		most := 5
		isMenu := func(c componentForm) bool { return c.Type != componentButton && c.Type != componentOverflow }
		if slices.ContainsFunc(c.Components, isMenu) {
			most = 1 // a menu takes the whole row
		}
		return c.checkChildren(most, inRow...)
	case componentContainer:
		return c.checkChildren(40, inContainer...)
	case componentSection:
		if c.Accessory == nil {
			return problem("BASE_TYPE_REQUIRED", "This field is required", "accessory")
		}
		p := cmp.Or(oneOf(c.Accessory.Type, asAccessory...), c.Accessory.check())
		return cmp.Or(c.checkChildren(3, componentText), p.under("accessory"))
	case componentText:
		return length(c.Content, 4000, "content")
	case componentGallery:
		return oneTo(len(c.Items), 10, "items")
	case componentButton:
		return c.checkButton()
	case componentCollapsible:
		return c.checkCollapsible()
	case componentOverflow:
		return c.checkOverflow()
	case componentMenuItem:
		return c.checkMenuItem()
	}
	if slices.Contains(inRow, c.Type) {
		return c.checkMenu()
	}
	return nil
}

func (c *componentForm) checkChildren(most int, types ...int) *formProblem {
	return cmp.Or(oneTo(len(c.Components), most), checkEach(c.Components, types...)).under("components")
}

func (c *componentForm) checkButton() *formProblem {
	const link, premium = 5, 6 // styles
	label := atMost(textLen(c.Label), 80, "label")
	switch c.Style {
	case link:
		return cmp.Or(label, length(c.URL, 512, "url"))
	case premium:
		return nil
	}
	return cmp.Or(label, length(c.CustomID, 100, "custom_id"))
}

func (c *componentForm) checkCollapsible() *formProblem {
	p := oneTo(len(c.Items), 10)
	for i, item := range c.Items {
		inner := cmp.Or(length(item.Label, 100, "label"), item.checkChildren(40, inCollapsible...))
		p = cmp.Or(p, inner.under(strconv.Itoa(i)))
	}
	return p.under("items")
}

func (c *componentForm) checkOverflow() *formProblem {
	p := oneTo(len(flatten(c.Groups)), 8)
	for i, group := range c.Groups {
		inner := cmp.Or(atMost(textLen(group.Label), 80, "label"), group.checkChildren(8, componentMenuItem))
		p = cmp.Or(p, inner.under(strconv.Itoa(i)))
	}
	return p.under("groups")
}

func (c *componentForm) checkMenuItem() *formProblem {
	const link = 3 // a style
	label := length(c.Label, 80, "label")
	if c.Style == link {
		return cmp.Or(label, length(c.URL, 512, "url"))
	}
	return cmp.Or(label, length(c.CustomID, 100, "custom_id"))
}

func (c *componentForm) checkMenu() *formProblem {
	p := cmp.Or(length(c.CustomID, 100, "custom_id"), atMost(textLen(c.Placeholder), 150, "placeholder"))
	if c.Type == componentMenu {
		p = cmp.Or(p, oneTo(len(c.Options), 25, "options"))
	}
	for i, o := range c.Options {
		option := cmp.Or(
			length(o.Label, 100, "label"),
			length(o.Value, 100, "value"),
			atMost(textLen(o.Description), 100, "description"),
		)
		p = cmp.Or(p, option.under("options", strconv.Itoa(i)))
	}
	return p
}

// modalForm is the data of a callback that shows a modal.
type modalForm struct {
	CustomID   string          `json:"custom_id"`
	Title      string          `json:"title"`
	Components []componentForm `json:"components"`
}

func (f *modalForm) check() *formProblem {
	p := cmp.Or(oneTo(len(f.Components), 5), checkCustomIDs(f.Components))
	for i, top := range f.Components {
		inner := oneOf(top.Type, inModal...)
		for _, c := range flatten(f.Components[i : i+1]) {
			inner = cmp.Or(inner, atMost(textLen(c.Label), 45, "label"))
			if c.Type == componentInput {
				inner = cmp.Or(inner, length(c.CustomID, 100, "custom_id"),
					atMost(textLen(c.Placeholder), 100, "placeholder"))
			}
		}
		p = cmp.Or(p, inner.under(strconv.Itoa(i)))
	}
	return cmp.Or(length(f.CustomID, 100, "custom_id"), length(f.Title, 45, "title"), p.under("components"))
}
