package sim_test

import (
	"errors"
	"testing"

	"github.com/botnode/botnode/discord/sim"
)

func TestChosenChangesSendTheirEvents(t *testing.T) {
	onServer(t, sim.Options{Guilds: 1}, func(t *testing.T, srv *server) {
		guild := srv.GuildIDs()[0]
		user := srv.Members(guild)[5]
		c := login(t, srv, 1<<0|1<<1|1<<7|1<<9).guilds(1) // guilds, members, voice and messages
		sends := func(err error, kind string, id sim.ID) {
			t.Helper()
			if err != nil {
				t.Fatalf("%s: %v", kind, err)
			}
			mustHave(t, string(c.event(kind).D), id.String())
		}

		channel, err := srv.CreateChannel(guild, "news")
		sends(err, "CHANNEL_CREATE", channel)
		thread, err := srv.CreateThread(channel, "today")
		sends(err, "THREAD_CREATE", thread)
		said, err := srv.Say(sim.Say{Channel: channel, Content: "hello"})
		sends(err, "MESSAGE_CREATE", channel)
		sends(srv.DeleteMessage(channel, said.ID), "MESSAGE_DELETE", said.ID)
		role, err := srv.CreateRole(guild, "readers")
		sends(err, "GUILD_ROLE_CREATE", role)
		sends(srv.GiveRole(guild, user, role), "GUILD_MEMBER_UPDATE", role)
		sends(srv.DeleteRole(guild, role), "GUILD_MEMBER_UPDATE", user)
		sends(nil, "GUILD_ROLE_DELETE", role)
		sends(srv.JoinVoice(guild, user), "VOICE_STATE_UPDATE", user)
		sends(srv.Leave(guild, user), "VOICE_STATE_UPDATE", user)
		sends(nil, "GUILD_MEMBER_REMOVE", user)

		for what, err := range map[string]error{
			"message": srv.DeleteMessage(channel, said.ID), "role": srv.DeleteRole(guild, role),
			"member": srv.Leave(guild, user),
		} {
			if !errors.Is(err, sim.ErrUnknown) {
				t.Errorf("a %s that is gone: %v", what, err)
			}
		}
	})
}
