package main

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/botnodetest"
	"github.com/botnode/botnode/discord/sim"
)

// The leader dies in the second in which a giveaway ends. There is one winner, who is the stored
// one, and who had entered.
func TestGiveawaySurvivesTheLeader(t *testing.T) {
	t.Parallel()
	tb := botnodetest.Start(t, newBot, botnodetest.Nodes(3))
	users := tb.Users(tb.GuildIDs()[0])[:5]
	asked := tb.Command("giveaway", map[string]any{"in": "24h", "what": "a cake"}).Expect("Who wants a cake?")
	for _, user := range users {
		user.Click(fmt.Sprint("enter/", asked.DiscordID())).Expect("Good luck!")
	}
	ended := tb.Advance(24 * time.Hour)
	tb.KillLeader()
	said := ended.Answer()
	ended.ExpectNone()
	winner := tb.KV(fmt.Sprint("winner/", asked.DiscordID()))
	entered := slices.ContainsFunc(users, func(u *botnodetest.User) bool { return u.ID.String() == winner })
	if said != "<@"+winner+"> wins a cake!" || !entered {
		t.Errorf("announced %q, stored %q, entered %v", said, winner, entered)
	}
	users[0].Click(fmt.Sprint("enter/", asked.DiscordID())).Expect("This giveaway is over.")
}

func TestRemindersWelcomesAndTheTop(t *testing.T) {
	t.Parallel()
	tb := botnodetest.Start(t, newBot)
	users := tb.Users(tb.GuildIDs()[0])
	tb.Command("remind", map[string]any{"in": "72h", "what": "tea"}).Expect("I'll remind you.")
	tb.Settle()
	tb.Advance(71 * time.Hour).ExpectNone()
	if said := tb.Advance(time.Hour).Answer(); !strings.HasSuffix(said, ">: tea") {
		t.Errorf("the reminder says %q", said)
	}
	user, joined := tb.NewMember(tb.GuildIDs()[0])
	joined.Expect(fmt.Sprintf("Welcome, <@%d>!", user.ID))
	for i, user := range users[:2] {
		for range i + 1 {
			user.Say("hello")
		}
	}
	tb.Settle()
	tb.Command("top", nil).Expect(fmt.Sprintf("Who writes most:\n     2 <@%d>\n     1 <@%d>", users[1].ID, users[0].ID))
}

func TestCommandsInDirectMessages(t *testing.T) {
	t.Parallel()
	tb := botnodetest.Start(t, newBot, botnodetest.Permissions(0))
	tb.Wait("the commands are registered", func() bool { return len(tb.Discord().Commands(0)) > 0 })
	for _, name := range []string{"top", "giveaway"} {
		_, err := tb.Discord().Interact(sim.Interact{DM: true, Name: name})
		if !strings.Contains(fmt.Sprint(err), "isn't available in direct messages") {
			t.Errorf("/%s: %v", name, err)
		}
	}
	tb.Member(0).InDM().Command("remind", map[string]any{"in": "1h", "what": "tea"}).Expect("I'll remind you.")
	tb.Settle()
	if said := tb.Advance(time.Hour).Answer(); !strings.HasSuffix(said, ">: tea") {
		t.Errorf("the reminder says %q", said)
	}
}

func TestRemindersPingOnlyTheirUser(t *testing.T) {
	t.Parallel()
	tb := botnodetest.Start(t, newBot)
	users := tb.Users(tb.GuildIDs()[0])
	what := fmt.Sprintf("@everyone <@%d>", users[3].ID)
	users[2].Command("remind", map[string]any{"in": "1h", "what": what}).Expect("I'll remind you.")
	tb.Settle()
	tb.Advance(time.Hour).Answer()
	if got := tb.Pinged(); !slices.Equal(got, []string{users[2].Mention()}) {
		t.Errorf("pinged %q", got)
	}
}
