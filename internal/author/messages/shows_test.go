package messages

import (
	"encoding/json"
	"testing"

	dgo "github.com/disgoorg/disgo/discord"
)

func TestShows(t *testing.T) {
	const shown = `{"id":"1","content":"2 votes","flags":0,
		"embeds":[{"type":"rich","title":"Tea?","footer":{"text":"open"}}],
		"components":[{"type":1,"id":1,"components":[{"type":2,"id":2,"style":1,"custom_id":"v","disabled":true}]}]}`
	var m dgo.Message
	if err := json.Unmarshal([]byte(shown), &m); err != nil {
		t.Fatal(err)
	}
	update := dgo.NewMessageUpdate()
	embed := dgo.Embed{Title: "Tea?", Footer: &dgo.EmbedFooter{Text: "open"}}
	button := dgo.NewPrimaryButton("", "v")
	for name, tt := range map[string]struct {
		edit dgo.MessageUpdate
		want bool
	}{
		"the same text":     {update.WithContent("2 votes").WithAllowedMentions(&dgo.AllowedMentions{}), true},
		"the same parts":    {update.WithEmbeds(embed).AddActionRow(button.AsDisabled()), true},
		"another text":      {update.WithContent("3 votes"), false},
		"no text":           {update.WithContent(""), false},
		"no footer":         {update.WithEmbeds(dgo.Embed{Title: "Tea?"}), false},
		"one more embed":    {update.WithEmbeds(embed, embed), false},
		"an enabled button": {update.AddActionRow(button), false},
		"no buttons":        {update.ClearComponents(), false},
	} {
		edit, err := json.Marshal(tt.edit)
		if got := Shows(&m, edit); err != nil || got != tt.want {
			t.Errorf("%s: %v, %v", name, got, err)
		}
	}
}
