package botnode

import (
	"testing"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
)

// TestCheckHierarchy runs without the Server Members Intent, so the cache's members are absent or stale.
func TestCheckHierarchy(t *testing.T) {
	t.Parallel()
	n := startNoted(t, func(n *noted, b *Bot) {
		check := dgo.SlashCommandCreate{Name: "check", Description: "-", Options: []dgo.ApplicationCommandOption{
			dgo.ApplicationCommandOptionUser{Name: "user", Description: "-"},
			dgo.ApplicationCommandOptionString{Name: "id", Description: "-"},
		}}
		b.Command(check, func(i *Interaction) error {
			target := i.Options().User("user").ID
			if target == 0 {
				target = snowflake.MustParse(i.Options().String("id"))
			}
			if m, ok := i.Options().OptMember("user"); ok && m.GuildID != i.Origin().Guild {
				t.Errorf("the option's member has the guild %d", m.GuildID)
			}
			return n.note(i.ID(), i.CheckHierarchy(target))
		})
		b.LateInteractions(InteractionsHandler)
	})
	if n.bot.intents().Has(discord.IntentGuildMembers) {
		t.Fatal("the bot hears of members")
	}
	d := n.Discord()
	guild := d.GuildIDs()[0]
	members := d.Members(guild)
	owner, moderator, plain, gone := members[0], members[1], members[2], members[3]
	n.must(d.Leave(guild, gone))
	expect := func(user sim.ID, option string, target sim.ID, want any) {
		t.Helper()
		kind := map[string]dgo.ApplicationCommandOptionType{
			"user": dgo.ApplicationCommandOptionTypeUser, "id": dgo.ApplicationCommandOptionTypeString,
		}[option]
		options := []map[string]any{{"name": option, "type": kind, "value": target.String()}}
		sent, err := d.Interact(sim.Interact{User: user, Name: "check", Options: options})
		n.must(err)
		n.await(sent.ID, want)
	}
	you := UserError("You can't do that: you don't rank above that member.")
	for _, option := range []string{"user", "id"} {
		expect(moderator, option, plain, nil)
		expect(moderator, option, gone, nil)
		expect(moderator, option, owner, you)
		expect(moderator, option, moderator, you)
		expect(plain, option, moderator, you)
		expect(owner, option, moderator, UserError("I can't do that: I don't rank above that member."))
	}
	role, err := d.CreateRole(guild, "low")
	n.must(err)
	expect(moderator, "id", role, nil)
	own, err := n.bot.FetchMember(n.ctx, snowflake.ID(guild), snowflake.ID(moderator))
	n.must(err)
	highest := sim.ID(own.RoleIDs[len(own.RoleIDs)-1])
	expect(moderator, "id", highest, UserError("You can't do that: you don't rank above that role."))

	n.must(d.Promote(guild, plain)) // no event tells the bot
	expect(moderator, "id", plain, you)
	expect(moderator, "user", plain, you)
}
