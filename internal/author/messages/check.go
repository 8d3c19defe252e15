// Package messages checks, splits and converts the messages that a bot sends. It checks the limits that a user's text
// or a long list can exceed, not every rule of Discord's (resources/message.mdx, resources/poll.mdx and
// components/reference.mdx).
package messages

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	dgo "github.com/disgoorg/disgo/discord"
)

var errEmpty = errors.New("the message is empty")

// CheckUpdate is Check for an edit. An edit may be empty, since the message keeps what the edit leaves out.
func CheckUpdate(u dgo.MessageUpdate) error {
	m := AsMessage(u)
	if u.Flags == nil && m.Content == "" && len(m.Embeds) == 0 && len(m.Components) > 5 {
		m.Flags = dgo.MessageFlagIsComponentsV2 // the message that is edited may have this flag
	}
	if err := Check(m); !errors.Is(err, errEmpty) {
		return err
	}
	return nil
}

// Check returns the first reason for which Discord would refuse a message, or nil. It doesn't read files.
func Check(m dgo.MessageCreate) error {
	var c checker
	// Discord's documentation exempts white space from the limits of embeds, but not from this one.
	c.count("the content", utf8.RuneCountInString(m.Content), 2000, "characters")
	plain := len(strings.TrimSpace(m.Content))+len(m.Embeds)+len(m.StickerIDs) > 0 || m.Poll != nil
	forward := m.MessageReference != nil && m.MessageReference.Type == dgo.MessageReferenceTypeForward
	v2 := m.Flags.Has(dgo.MessageFlagIsComponentsV2)
	switch {
	case !plain && !forward && len(m.Components)+len(m.Files) == 0 && m.SharedClientTheme == nil:
		return errEmpty
	case plain && v2:
		return errors.New("a Components V2 message can't have content, embeds, stickers or a poll")
	case !v2:
		c.count("the message", len(m.Components), 5, "rows of components")
	}
	c.count("the message", len(m.StickerIDs), 3, "stickers")
	c.count("the message", len(m.Files), 10, "files")
	c.embeds(m.Embeds)
	c.poll(m.Poll)
	for _, top := range m.Components {
		c.component(top)
	}
	if v2 {
		c.count("the message", c.components, 40, "components")
		c.count("the text of all components", c.displayed, 4000, "characters")
	}
	return c.err
}

// checker checks the parts of one message, and keeps the first error.
type checker struct {
	err        error
	components int
	displayed  int             // characters in text displays
	ids        map[string]bool // the custom ids so far
}

// count records an error if n exceeds limit.
func (c *checker) count(what string, n, limit int, unit string) {
	if n > limit && c.err == nil {
		c.err = fmt.Errorf("%s has %d %s; the limit is %d", what, n, unit, limit)
	}
}

// text checks a text's length against limit, and returns that length. White space at its ends doesn't count.
func (c *checker) text(what, s string, limit int) int {
	n := utf8.RuneCountInString(strings.TrimSpace(s))
	c.count(what, n, limit, "characters")
	return n
}

func (c *checker) embeds(embeds []dgo.Embed) {
	c.count("the message", len(embeds), 10, "embeds")
	sum := 0
	for _, e := range embeds {
		sum += c.text("an embed's title", e.Title, 256) + c.text("an embed's description", e.Description, 4096)
		c.count("an embed", len(e.Fields), 25, "fields")
		for _, f := range e.Fields {
			sum += c.text("a field's name", f.Name, 256) + c.text("a field's value", f.Value, 1024)
		}
		if e.Footer != nil {
			sum += c.text("an embed's footer", e.Footer.Text, 2048)
		}
		if e.Author != nil {
			sum += c.text("an embed's author", e.Author.Name, 256)
		}
	}
	c.count("the text of all embeds", sum, 6000, "characters")
}

func (c *checker) poll(p *dgo.PollCreate) {
	if p == nil {
		return
	}
	if len(p.Answers) == 0 {
		c.err = cmp.Or(c.err, errors.New("the poll has no answers"))
	}
	c.count("the poll", len(p.Answers), 10, "answers")
	c.count("the poll", p.Duration, 32*24, "hours")
	if p.Question.Text != nil {
		c.text("the poll's question", *p.Question.Text, 300)
	}
	for _, answer := range p.Answers {
		if answer.Text != nil {
			c.text("a poll answer", *answer.Text, 55)
		}
	}
}

func (c *checker) component(component dgo.Component) {
	c.components++
	if x, ok := component.(dgo.InteractiveComponent); ok && x.GetCustomID() != "" {
		c.customID(x.GetCustomID())
	}
	switch x := component.(type) {
	case dgo.ActionRowComponent:
		c.count("a row", len(x.Components), 5, "components")
		for _, sub := range x.Components {
			c.component(sub)
		}
	case dgo.ContainerComponent:
		for _, sub := range x.Components {
			c.component(sub)
		}
	case dgo.SectionComponent:
		c.count("a section", len(x.Components), 3, "components")
		for _, sub := range x.Components {
			c.component(sub)
		}
		c.component(x.Accessory)
	case dgo.TextDisplayComponent:
		c.displayed += c.text("a text display", x.Content, 4000)
	case dgo.ButtonComponent:
		c.text("a button's label", x.Label, 80)
	case dgo.StringSelectMenuComponent:
		c.text("a menu's placeholder", x.Placeholder, 150)
		c.count("a menu", len(x.Options), 25, "options")
		for _, o := range x.Options {
			c.text("an option's label", o.Label, 100)
			c.text("an option's value", o.Value, 100)
			c.text("an option's description", o.Description, 100)
		}
	}
}

func (c *checker) customID(id string) {
	c.text("a custom id", id, 100)
	if c.ids[id] {
		c.err = cmp.Or(c.err, errors.New("two components have the same custom id"))
	}
	if c.ids == nil {
		c.ids = make(map[string]bool)
	}
	c.ids[id] = true
}
