package botnode

import (
	"runtime/debug"
	"testing"

	dgo "github.com/disgoorg/disgo/discord"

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
			b.Command(dgo.SlashCommandCreate{Name: "a", Description: "a"}, func(*Interaction) error { return nil })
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

func TestProgramVersion(t *testing.T) {
	t.Parallel()
	revision := []debug.BuildSetting{{Key: "vcs.revision", Value: "0123456789abcdef0123"}, {Key: "vcs.modified", Value: "true"}}
	for _, c := range []struct {
		path, version    string
		settings         []debug.BuildSetting
		program, library string
	}{
		{module, "v9.9.9", nil, Version, ""},
		{module, "(devel)", revision[:1], Version + "+0123456789ab", ""},
		{module, "(devel)", revision, Version + "+0123456789ab.dirty", ""},
		{module, "v0.0.0-20260102030405-0123456789ab", nil, Version + "+0123456789ab", ""},
		{"example.org/mybot", "v1.2.3", revision, "v1.2.3", Version},
		{"example.org/mybot", "v0.0.0-20260102030405-0123456789ab+dirty", revision, "0123456789ab+dirty", Version},
		{"example.org/mybot", "v1.2.4-0.20260102030405-0123456789ab", revision[:1], "0123456789ab", Version},
		{"example.org/mybot", "(devel)", revision[:1], "0123456789ab", Version},
		{"example.org/mybot", "(devel)", nil, "devel", Version},
	} {
		info := &debug.BuildInfo{Main: debug.Module{Path: c.path, Version: c.version}, Settings: c.settings}
		if program, library := programVersion(info); program != c.program || library != c.library {
			t.Errorf("%s %s: %s, %s; want %s, %s", c.path, c.version, program, library, c.program, c.library)
		}
	}
}

func TestLibraryVersionHasItsCommit(t *testing.T) {
	t.Parallel()
	info := &debug.BuildInfo{
		Main: debug.Module{Path: "example.org/mybot", Version: "v1.2.3"},
		Deps: []*debug.Module{{Path: module, Version: "v0.1.1-0.20260102030405-0123456789ab"}},
	}
	if _, library := programVersion(info); library != Version+"+0123456789ab" {
		t.Errorf("the library's version is %s", library)
	}
}
