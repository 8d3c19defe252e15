package main

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/disgoorg/disgo/discord"

	"github.com/botnode/botnode/botnodetest"
	"github.com/botnode/botnode/discord/sim"
)

// The leader dies in the second in which a giveaway ends. There is one winner, who is the stored
// one, and who had entered.
func TestGiveawaySurvivesTheLeader(t *testing.T) {
	t.Parallel()
	tb := botnodetest.Start(t, newBot, botnodetest.Nodes(3))
	users := tb.Members(tb.Guilds()[0])[:5]
	asked := tb.Command("giveaway", map[string]any{"hours": 24.0, "what": "a cake"}).Expect("Who wants a cake?")
	for _, user := range users {
		tb.ClickAs(user, fmt.Sprint("enter/", asked.ID())).Expect("Good luck!")
	}
	ended := tb.Advance(24 * time.Hour)
	tb.KillLeader()
	said := ended.Answer()
	ended.ExpectNone()
	winner := tb.KV(fmt.Sprint("winner/", asked.ID()))
	if said != "<@"+winner+"> wins a cake!" || !strings.Contains(fmt.Sprint(users), winner) {
		t.Errorf("announced %q, stored %q, entered %v", said, winner, users)
	}
	tb.ClickAs(users[0], fmt.Sprint("enter/", asked.ID())).Expect("This giveaway is over.")
}

// A ban for good takes back the end of the one before.
func TestBansEnd(t *testing.T) {
	t.Parallel()
	tb := botnodetest.Start(t, newBot)
	users := tb.Members(tb.Guilds()[0])
	soon, never := users[3], users[4]
	tb.Command("ban", map[string]any{"user": soon, "days": 2}).Expect("Banned.")
	tb.Command("ban", map[string]any{"user": never, "days": 3}).Expect("Banned.")
	tb.Command("ban", map[string]any{"user": never}).Expect("Banned.")
	tb.Advance(4 * 24 * time.Hour)
	tb.Settle()
	if got := fmt.Sprint(tb.Banned(tb.Guilds()[0])); got != fmt.Sprintf("[%d]", never) {
		t.Errorf("banned after four days: %s, want %d", got, never)
	}
}

func TestRemindersWelcomesAndTheTop(t *testing.T) {
	t.Parallel()
	tb := botnodetest.Start(t, newBot)
	users := tb.Members(tb.Guilds()[0])
	tb.Command("remind", map[string]any{"hours": 72.0, "what": "tea"}).Expect("I'll remind you.")
	tb.Settle()
	tb.Advance(71 * time.Hour).ExpectNone()
	if said := tb.Advance(time.Hour).Answer(); !strings.HasSuffix(said, ">: tea") {
		t.Errorf("the reminder says %q", said)
	}
	user, joined := tb.Join(tb.Guilds()[0])
	joined.Expect(fmt.Sprintf("Welcome, <@%d>!", user))
	for i, user := range users[:2] {
		for range i + 1 {
			tb.SayAs(user, 0, "hello")
		}
	}
	tb.Settle()
	tb.Command("top", nil).Expect(fmt.Sprintf("Who writes most:\n     2 <@%d>\n     1 <@%d>", users[1], users[0]))
}

func TestOnlyModeratorsBanAndOnlyThoseBelowThem(t *testing.T) {
	t.Parallel()
	tb := botnodetest.Start(t, newBot, botnodetest.Permissions(discord.PermissionBanMembers))
	guild := tb.Guilds()[0]
	users := tb.Members(guild)
	owner, moderator, peer, member, spammer := users[0], users[1], users[2], users[3], users[4]
	if err := tb.Discord().Promote(guild, peer); err != nil {
		t.Fatal(err)
	}
	tb.CommandAs(moderator, 0, "ban", map[string]any{"user": peer}).Expect("You can ban only members below you.")
	tb.CommandAs(moderator, 0, "ban", map[string]any{"user": owner}).Expect("You can ban only members below you.")
	tb.CommandAs(owner, 0, "ban", map[string]any{"user": peer, "days": 1}).
		Expect("I can't: I need the permission Ban Members, and a role above theirs.")
	_, err := tb.Discord().Interact(sim.Interact{Guild: guild, User: member, Name: "ban"})
	if !strings.Contains(fmt.Sprint(err), "permission") {
		t.Errorf("/ban of an ordinary member: %v", err)
	}
	tb.CommandAs(moderator, 0, "ban", map[string]any{"user": spammer}).Expect("Banned.")
	if got := tb.Banned(guild); len(got) != 1 || got[0] != spammer {
		t.Errorf("banned %v, want %d", got, spammer)
	}
}

func TestCommandsInDirectMessages(t *testing.T) {
	t.Parallel()
	tb := botnodetest.Start(t, newBot, botnodetest.Permissions(0))
	tb.Wait("the commands are registered", func() bool { return len(tb.Discord().Commands(0)) > 0 })
	for _, name := range []string{"top", "ban", "giveaway"} {
		_, err := tb.Discord().Interact(sim.Interact{DM: true, Name: name})
		if !strings.Contains(fmt.Sprint(err), "isn't offered in direct messages") {
			t.Errorf("/%s: %v", name, err)
		}
	}
	tb.User(users[0]).InDM().Command("remind", map[string]any{"hours": 1.0, "what": "tea"}).Expect("I'll remind you.")
	tb.Settle()
	if said := tb.Advance(time.Hour).Answer(); !strings.HasSuffix(said, ">: tea") {
		t.Errorf("the reminder says %q", said)
	}
}

func TestRemindersPingOnlyTheirUser(t *testing.T) {
	t.Parallel()
	tb := botnodetest.Start(t, newBot)
	users := tb.Members(tb.Guilds()[0])
	what := fmt.Sprintf("@everyone <@%d>", users[3])
	tb.CommandAs(users[2], 0, "remind", map[string]any{"hours": 1.0, "what": what}).Expect("I'll remind you.")
	tb.Settle()
	tb.Advance(time.Hour).Answer()
	if got := tb.Pinged(); !slices.Equal(got, []string{fmt.Sprintf("<@%d>", users[2])}) {
		t.Errorf("pinged %q", got)
	}
}
