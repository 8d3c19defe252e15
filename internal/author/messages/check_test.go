package messages

import (
	"slices"
	"strings"
	"testing"

	dgo "github.com/disgoorg/disgo/discord"
)

func TestCheck(t *testing.T) {
	text := func(n int) string { return strings.Repeat("é", n) }
	embeds := func(n int, e dgo.Embed) dgo.MessageCreate {
		return dgo.MessageCreate{Embeds: slices.Repeat([]dgo.Embed{e}, n)}
	}
	row := func(c ...dgo.InteractiveComponent) dgo.MessageCreate { return dgo.MessageCreate{}.AddActionRow(c...) }
	poll := func(p dgo.PollCreate) dgo.MessageCreate { return dgo.MessageCreate{Poll: &p} }
	button, half := dgo.NewPrimaryButton("a", "a"), dgo.NewTextDisplay(text(2001))
	for _, c := range []struct {
		m    dgo.MessageCreate
		want string
	}{
		{dgo.MessageCreate{Content: text(2000)}, ""},
		{dgo.MessageCreate{Content: " " + text(2000)}, "the content has 2001 characters; the limit is 2000"},
		{dgo.MessageCreate{Content: text(2001)}, "the content has 2001 characters; the limit is 2000"},
		{dgo.MessageCreate{Content: " \n"}, "empty"},
		{dgo.MessageCreate{MessageReference: &dgo.MessageReference{Type: dgo.MessageReferenceTypeForward}}, ""},
		{embeds(2, dgo.Embed{Description: text(3000)}), ""},
		{embeds(2, dgo.Embed{Description: text(3001)}), "6002 characters"},
		{embeds(11, dgo.Embed{Title: "a"}), "11 embeds"},
		{embeds(1, dgo.Embed{Fields: []dgo.EmbedField{{Name: "a", Value: text(1025)}}}), "a field's value"},
		{row(button), ""},
		{row(button, button), "same custom id"},
		{row(dgo.NewPrimaryButton(text(81), "a")), "label"},
		{row(dgo.NewStringSelectMenu("a", "", make([]dgo.StringSelectMenuOption, 26)...)), "26 options"},
		{poll(dgo.NewPollCreate("a").AddAnswer("b", nil)), ""},
		{poll(dgo.NewPollCreate("a")), "no answers"},
		{poll(dgo.NewPollCreate("a").AddAnswer(text(56), nil)), "56 characters"},
		{dgo.NewMessageCreateV2(dgo.NewContainer(dgo.NewSection(half).WithAccessory(button))), ""},
		{dgo.NewMessageCreateV2(half, dgo.NewContainer(half)), "4002 characters"},
		{dgo.NewMessageCreateV2(half).WithContent("a"), "Components V2"},
	} {
		if err := Check(c.m); (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("got %v, want %q", err, c.want)
		}
	}
}
