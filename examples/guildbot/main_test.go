package main

import (
	"fmt"
	"testing"
	"time"

	"github.com/disgoorg/disgo/discord"

	"github.com/botnode/botnode/botnodetest"
)

type options = map[string]any

func TestTicketSurvivesTheLeader(t *testing.T) {
	t.Parallel()
	tb := botnodetest.Start(t, newBot, botnodetest.Nodes(3))
	ada, bob := tb.Member(0), tb.Member(0)
	opened := ada.Command("ticket open", options{"topic": "@everyone help", "kind": "bug"})
	opened.ExpectContains("Your ticket is").Ephemeral()
	channel := tb.CreatedChannels()[0].ID()
	opened.In(channel).Embed("Ticket 1", "@everyone help").Components("Close").Pings()
	if !ada.In(channel).Can(discord.PermissionViewChannel) || bob.In(channel).Can(discord.PermissionViewChannel) {
		t.Error("the ticket isn't private")
	}
	tb.KillLeader()
	ada.Command("ticket open", options{"topic": "again"}).ExpectContains("cooldown").Ephemeral()
	closed := ada.In(channel).Click("Close").Expect("Closed.").Edited().Components()
	closed.To(ada).Expect("Ticket 1 is closed.").File("ticket.txt", "@everyone help", ada.Name)
	tb.Advance(2 * time.Minute)
	if left := tb.CreatedChannels(); len(left) > 0 {
		t.Errorf("the ticket's channel is still there: %v", left)
	}
}

func TestCoinsSurviveTheLeader(t *testing.T) {
	t.Parallel()
	tb := botnodetest.Start(t, newBot, botnodetest.Nodes(3))
	ada, bob := tb.Member(0), tb.Member(0)
	ada.Command("daily", nil).Expect("You got 100 coins.")
	paying := ada.Command("pay", options{"to": bob, "amount": 93})
	tb.KillLeader() // perhaps in the middle of the payment
	paying.Expect(bob.Mention() + " got 93 coins.").ExpectNone()
	ada.Command("pay", options{"to": bob, "amount": 8}).Expect("You have only 7 coins.").Ephemeral()
	ada.Command("daily", nil).ExpectContains("cooldown")
	ada.UserCommand("Balance", bob).Expect(bob.Mention() + " has 93 coins, rank 1.").Ephemeral()
	tb.Advance(25 * time.Hour)
	ada.Command("daily", nil).Expect("You got 100 coins.")
}

func TestTopHasPages(t *testing.T) {
	t.Parallel()
	tb := botnodetest.Start(t, newBot)
	ada := tb.Member(0)
	ada.Command("mint", options{"to": ada, "amount": 1}).ExpectContains("owner").Ephemeral()
	tb.AppOwner().Command("mint", options{"to": ada, "amount": 1}).ExpectContains("got 1 coins")
	for n := range pageSize {
		tb.AppOwner().Command("mint", options{"to": tb.Member(0), "amount": 10 + n}).ExpectContains("got")
	}
	ada.Command("top", nil).Embed("Richest members", ": 19\n", ": 10\n").Pings()
	ada.Click("Next").Edited().Embed(fmt.Sprintf("11. %s: 1", ada.Mention()))
}

func TestBanEndsAfterTheLeaderDied(t *testing.T) {
	t.Parallel()
	tb := botnodetest.Start(t, newBot, botnodetest.Nodes(3))
	spammer, log := tb.Member(0), tb.Channel("mod-log")
	mod := tb.Member(discord.PermissionBanMembers | discord.PermissionModerateMembers)
	admin := tb.Member(discord.PermissionManageGuild)
	admin.Command("log", options{"channel": log}).Expect("The log is set.")
	spammer.Command("ban", options{"user": mod, "reason": "no"}).ExpectContains("Ban Members").Ephemeral()
	mod.Command("ban", options{"user": admin, "reason": "no"}).ExpectContains("you don't rank above").Ephemeral()
	mod.Autocomplete("warn", "reason", "s", nil).ExpectChoices("spam", "scam")
	warned := mod.Command("warn", options{"user": spammer, "reason": "spam"}).ExpectContains("has warning 1")
	warned.To(spammer).Expect("You are warned: spam")
	tb.Delete(spammer.Say("buy now")).In(log).Embed("Message deleted", "buy now")
	banned := mod.Command("ban", options{"user": spammer, "reason": "spam", "for": "7d"}).ExpectContains("is banned")
	banned.In(log).Embed("Ban", spammer.Mention(), "spam")
	tb.KillLeader()
	for _, want := range []bool{true, false} {
		tb.Advance(4 * 24 * time.Hour)
		if got := spammer.Banned(); got != want {
			t.Errorf("banned: %v, want %v", got, want)
		}
	}
}

func TestGuildsDataGoesWithTheBot(t *testing.T) {
	t.Parallel()
	tb := botnodetest.Start(t, newBot)
	ada := tb.Member(0)
	ada.Command("ticket open", options{"topic": "tea"}).ExpectContains("Your ticket")
	count := fmt.Sprintf("guild/%d/tickets", ada.Guild)
	tb.Emit("GUILD_DELETE", options{"id": ada.Guild, "unavailable": true})
	if tb.KV(count) != "1" {
		t.Error("an outage has deleted the guild's data")
	}
	tb.Emit("GUILD_DELETE", options{"id": ada.Guild})
	if tb.KV(count) != "" {
		t.Error("the guild's data is still there")
	}
}
