package payload

import (
	"testing"

	"github.com/disgoorg/disgo/gateway"
	"github.com/disgoorg/snowflake/v2"
)

func decoded[E gateway.EventData](t *testing.T, event, d string) E {
	t.Helper()
	v, err := Decode(event, []byte(d))
	if err != nil {
		t.Fatal(err)
	}
	return v.(E)
}

func TestPartsGetWhatTheirEventHas(t *testing.T) {
	t.Parallel()
	const (
		member  = `{"user":{"id":"8"}}`
		message = `{"id":"1","guild_id":"7","author":{"id":"7"},"member":{"nick":"n"}}`
	)
	guild := decoded[gateway.EventGuildCreate](t, "GUILD_CREATE",
		`{"id":"7","members":[`+member+`],"roles":[{"id":"2"}],
		"channels":[{"id":"3","type":0}],"threads":[{"id":"4","type":11}],"emojis":[{"id":"5"}],"stickers":[{"id":"6"}],
		"voice_states":[{"user_id":"8"}],"presences":[`+member+`]}`)
	inGuild := `{"guild_id":"7","member":` + member + `,"members":[` + member + `],"added_members":[{"member":` +
		member + `}]}`
	for what, got := range map[string]snowflake.ID{
		"a new message's user":     decoded[gateway.EventMessageCreate](t, "MESSAGE_CREATE", message).Member.User.ID,
		"an edited message's user": decoded[gateway.EventMessageUpdate](t, "MESSAGE_UPDATE", message).Member.User.ID,
		"a chunk's member": decoded[gateway.EventGuildMembersChunk](t, "GUILD_MEMBERS_CHUNK",
			inGuild).Members[0].GuildID,
		"a typing member": decoded[gateway.EventTypingStart](t, "TYPING_START", inGuild).Member.GuildID,
		"a speaking member": decoded[gateway.EventVoiceStateUpdate](t, "VOICE_STATE_UPDATE",
			inGuild).Member.GuildID,
		"a thread's member": decoded[gateway.EventThreadMembersUpdate](t, "THREAD_MEMBERS_UPDATE", inGuild).
			AddedMembers[0].Member.GuildID,
		"a member":      guild.Members[0].GuildID,
		"a role":        guild.Roles[0].GuildID,
		"a channel":     guild.Channels[0].GuildID(),
		"a thread":      guild.Threads[0].GuildID(),
		"an emoji":      guild.Emojis[0].GuildID,
		"a sticker":     *guild.Stickers[0].GuildID,
		"a voice state": guild.VoiceStates[0].GuildID,
		"a presence":    guild.Presences[0].GuildID,
	} {
		if got != 7 {
			t.Errorf("%s: %d, want 7", what, got)
		}
	}
	if m := decoded[gateway.EventMessageCreate](t, "MESSAGE_CREATE",
		`{"id":"1","author":{"id":"7"}}`); m.Member != nil {
		t.Errorf("a direct message has the member %+v", m.Member)
	}
}
