package transcript

import (
	"cmp"
	"fmt"
	"net/http"
	"strings"

	"github.com/botnode/botnode/discord/sim"
)

// Shown formats what the bot has shown. where follows the word "bot", such as " in #log".
func Shown(s sim.Shown, where string) string {
	c := Read(s)
	var notes []string
	if s.Kind == sim.ShownEdit {
		notes = append(notes, "edited")
	}
	if c.Ephemeral() {
		notes = append(notes, "ephemeral")
	}
	if s.Kind == sim.ShownModal || s.Kind == sim.ShownChoices {
		notes = append(notes, s.Kind)
	}
	if len(notes) > 0 {
		where += " (" + strings.Join(notes, ", ") + ")"
	}
	return "bot" + where + ": " + strings.ReplaceAll(c.text(s.Kind), "\n", "\n     ")
}

func (c *Content) text(kind string) string {
	switch kind {
	case sim.ShownChoices:
		return cmp.Or(strings.Join(c.ChoiceNames(), "\n"), "(none)")
	case sim.ShownModal:
		return c.modal()
	}
	return cmp.Or(strings.Join(c.lines(), "\n"), "(a message without text)")
}

// lines formats a message.
func (c *Content) lines() (lines []string) {
	if c.Content != "" {
		lines = append(lines, c.Content)
	}
	for _, e := range c.Embeds {
		lines = append(lines, "| "+strings.ReplaceAll(strings.Join(e.Texts(), "\n"), "\n", "\n| "))
	}
	for _, text := range c.pollTexts() {
		lines = append(lines, "poll: "+text)
	}
	for _, a := range c.Attachments {
		lines = append(lines, fmt.Sprintf("file %s (%d B)", a.Filename, a.Size))
	}
	for _, component := range c.Components {
		if component.Type == typeText {
			lines = append(lines, component.Content)
		} else if component.control() {
			lines = append(lines, component.line())
		} else if headings := component.headings(); len(headings) > 0 {
			lines = append(lines, "> "+strings.Join(headings, " > "))
		}
	}
	return lines
}

func (c *Content) pollTexts() []string {
	if c.Poll == nil {
		return nil
	}
	texts := []string{c.Poll.Question.Text}
	for _, a := range c.Poll.Answers {
		texts = append(texts, a.Media.Text)
	}
	return texts
}

// Texts lists all that a user reads in a message.
func (c *Content) Texts() []string {
	texts := append([]string{c.Content}, c.pollTexts()...)
	for _, e := range c.Embeds {
		texts = append(texts, e.Texts()...)
	}
	for _, component := range c.Components {
		texts = append(texts, component.Content, component.Label, component.Placeholder)
		texts = append(texts, component.headings()...)
	}
	return texts
}

// headings lists the labels of a collapsible's items.
func (c *Component) headings() (labels []string) {
	for _, item := range c.Items {
		if item.Label != "" { // the items of a gallery have none
			labels = append(labels, item.Label)
		}
	}
	return labels
}

// line formats a button or a menu, together with the command that uses it at the prompt of `botnode dev`.
func (c *Component) line() string {
	label := cmp.Or(c.Label, c.Emoji.Name)
	if !c.isButton() {
		label = c.Placeholder + " ..."
	}
	switch {
	case c.Disabled:
		return fmt.Sprintf("[%s] disabled", label)
	case c.CustomID == "":
		return fmt.Sprintf("[%s] %s", label, c.URL)
	case c.isButton():
		return fmt.Sprintf("[%s] :click %s", label, c.CustomID)
	}
	var values []string
	for _, o := range c.Options {
		values = append(values, o.Value)
	}
	return fmt.Sprintf("[%s] :click %s %s", label, c.CustomID, cmp.Or(strings.Join(values, "|"), "VALUE"))
}

// modal formats a modal, together with the command that submits it at the prompt of `botnode dev`.
func (c *Content) modal() string {
	words := []string{c.Title + "\n:submit", c.CustomID}
	for _, input := range c.Controls() {
		if input.Type == typeInput || input.Type == typeColorPicker {
			words = append(words, fmt.Sprintf("%s=%q", input.CustomID, input.Label))
		}
	}
	return strings.Join(words, " ")
}

// shownBuckets lists the routes whose successful requests a transcript leaves out. These are the routes whose effect
// the simulator records as sim.Shown, and the registration of commands.
var shownBuckets = map[string]bool{
	"interactions.callback": true, "messages.create": true, "messages.edit": true, "webhooks.execute": true,
	"webhooks.edit": true, "users.channels": true, "commands.put": true,
}

// Request formats a request that Discord has refused, or whose effect isn't otherwise shown. It returns "" for others.
func Request(r sim.Request) string {
	isRoutine := r.Method == http.MethodGet || shownBuckets[r.Bucket]
	if r.Status/100 == 2 && isRoutine {
		return ""
	}
	why := ""
	if r.Code != 0 {
		why = fmt.Sprintf(", %d %s", r.Code, r.Message)
	}
	return fmt.Sprintf("(request %s %s: %d %s%s)", r.Method, r.Path, r.Status, http.StatusText(r.Status), why)
}
