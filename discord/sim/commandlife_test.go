package sim_test

import (
	"slices"
	"testing"

	"github.com/botnode/botnode/discord/sim"
)

// TestEntryPointStays: a bulk overwrite must hold the command that an Activity has; by
// itself it can be deleted.
func TestEntryPointStays(t *testing.T) {
	onServer(t, free(sim.Options{EntryPoint: true}), func(t *testing.T, srv *server) {
		path := "/applications/" + sim.BotID.String() + "/commands"
		want(t, "the commands at first", slices.Equal(srv.Commands(0), []string{"launch"}), true)
		a := call(t, srv, "PUT", path, []m{named("ping", nil)})
		want(t, "without it", a.status, 400)
		want(t, "the error", code(a), 50240)
		want(t, "with it",
			call(t, srv, "PUT", path, []m{named("ping", nil), {"name": "launch", "type": 4, "handler": 2}}).status, 200)
		want(t, "both", slices.Equal(srv.Commands(0), []string{"launch", "ping"}), true)
		want(t, "a guild's own don't need it", call(t, srv, "PUT",
			"/applications/"+sim.BotID.String()+"/guilds/"+srv.GuildIDs()[0].String()+"/commands", []m{}).status, 200)
	})
}

// TestCommandsOfAGuildGoWithTheBot: they are gone when it is invited again, and can't be
// reached in between.
func TestCommandsOfAGuildGoWithTheBot(t *testing.T) {
	onServer(t, free(sim.Options{}), func(t *testing.T, srv *server) {
		guild := srv.GuildIDs()[0]
		path := "/applications/" + sim.BotID.String() + "/guilds/" + guild.String() + "/commands"
		want(t, "registered", call(t, srv, "PUT", path, []m{named("ping", nil)}).status, 200)
		c := login(t, srv, all)
		c.guilds(len(srv.GuildIDs()))
		srv.must(srv.RemoveGuild(guild))
		c.event("GUILD_DELETE")
		want(t, "without access", call(t, srv, "GET", path, nil).status, 403)
		srv.must(srv.Invite(guild))
		c.event("GUILD_CREATE")
		want(t, "commands after the way back", len(srv.Commands(guild)), 0)
		if err := srv.Invite(guild); err == nil {
			t.Error("the bot was invited to a guild that it is in")
		}
		want(t, "registered again", call(t, srv, "PUT", path, []m{named("ping", nil)}).status, 200)
		srv.inject(sim.Fault{Kind: "delete_commands", Guild: guild})
		want(t, "commands after somebody deleted them", len(srv.Commands(guild)), 0)
	})
}
