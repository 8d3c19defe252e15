package messages

import dgo "github.com/disgoorg/disgo/discord"

// AsUpdate returns the edit that turns a message into m. It leaves out m's files, and what no edit can change.
func AsUpdate(m dgo.MessageCreate) dgo.MessageUpdate {
	embeds := append([]dgo.Embed{}, m.Embeds...) // null isn't a list
	components := append([]dgo.LayoutComponent{}, m.Components...)
	u := dgo.MessageUpdate{
		Content: &m.Content, Embeds: &embeds, Components: &components, AllowedMentions: m.AllowedMentions,
	}
	if flags := m.Flags & (dgo.MessageFlagSuppressEmbeds | dgo.MessageFlagIsComponentsV2); flags != 0 {
		u.Flags = &flags // an edit can't set other flags
	}
	return u
}

// AsMessage returns the message that results from applying an edit to an empty message.
func AsMessage(u dgo.MessageUpdate) dgo.MessageCreate {
	return dgo.MessageCreate{
		Content: valueOf(u.Content), Embeds: valueOf(u.Embeds), Components: valueOf(u.Components),
		Files: u.Files, AllowedMentions: u.AllowedMentions, Flags: valueOf(u.Flags),
	}
}

func valueOf[T any](p *T) (v T) {
	if p != nil {
		v = *p
	}
	return v
}
