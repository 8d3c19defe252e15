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
	users := tb.Members(tb.Guilds()[0])[:5]
	asked := tb.Command("giveaway", map[string]any{"in": "24h", "what": "a cake"}).Expect("Who wants a cake?")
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

func TestRemindersWelcomesAndTheTop(t *testing.T) {
	t.Parallel()
	tb := botnodetest.Start(t, newBot)
	users := tb.Members(tb.Guilds()[0])
	tb.Command("remind", map[string]any{"in": "72h", "what": "tea"}).Expect("I'll remind you.")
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
	users := tb.Members(tb.Guilds()[0])
	what := fmt.Sprintf("@everyone <@%d>", users[3])
	tb.CommandAs(users[2], 0, "remind", map[string]any{"in": "1h", "what": what}).Expect("I'll remind you.")
	tb.Settle()
	tb.Advance(time.Hour).Answer()
	if got := tb.Pinged(); !slices.Equal(got, []string{fmt.Sprintf("<@%d>", users[2])}) {
		t.Errorf("pinged %q", got)
	}
}
