package botnode

import (
	"testing"

	"github.com/botnode/botnode/discord"
)

// TestIntentsAreWhatHandlersNeed: a new app has no privileged intents, and is refused with
// 4014 if it asks for one. Who needs one asks for it.
func TestIntentsAreWhatHandlersNeed(t *testing.T) {
	t.Parallel()
	raw := func(*Context) error { return nil }
	for _, tt := range []struct {
		what string
		make func(*Bot)
		want discord.Intents
	}{
		{"no handler", func(*Bot) {}, discord.IntentsDefault},
		{"a command", func(b *Bot) {
			Slash(b, "a", "a", nothing[struct{}])
		}, discord.IntentsDefault},
		{"messages", func(b *Bot) { OnRaw(b, "a", "MESSAGE_CREATE", raw) }, discord.IntentsDefault | discord.IntentMessageContent},
		{"members", func(b *Bot) { OnRaw(b, "a", "GUILD_MEMBER_ADD", raw) }, discord.IntentsDefault | discord.IntentGuildMembers},
		{"presences", func(b *Bot) { OnRaw(b, "a", "PRESENCE_UPDATE", raw) }, discord.IntentsDefault | discord.IntentGuildPresences},
		{"reactions", func(b *Bot) { OnRaw(b, "a", "MESSAGE_REACTION_ADD", raw) }, discord.IntentsDefault},
		{"threads", func(b *Bot) { OnRaw(b, "a", "THREAD_MEMBERS_UPDATE", raw) }, discord.IntentsDefault},
		{"the default and more", func(b *Bot) {
			b.Intents = DefaultIntents() | discord.IntentGuildMembers
			OnRaw(b, "a", "MESSAGE_CREATE", raw)
		}, discord.IntentsDefault | discord.IntentMessageContent | discord.IntentGuildMembers},
		{"what the author says", func(b *Bot) { b.Intents = discord.IntentGuilds; OnRaw(b, "a", "MESSAGE_CREATE", raw) }, discord.IntentGuilds},
	} {
		b := New()
		tt.make(b)
		if got := b.intents(); got != tt.want {
			t.Errorf("%s: %v, want %v", tt.what, got, tt.want)
		}
	}
}
