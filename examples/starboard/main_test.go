package main

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode/botnodetest"
	"github.com/botnode/botnode/discord/sim"
)

// Five members star each of four messages, and the leader dies in the middle:
// each message has one post, with the right number of stars.
func TestOnePostForEachMessageWhateverDies(t *testing.T) {
	t.Parallel()
	tb := botnodetest.Start(t, newBot, botnodetest.Nodes(3))
	guild := tb.GuildIDs()[0]
	talk, board, users := tb.ChannelIDs(guild)[0], tb.ChannelIDs(guild)[1], tb.Users(guild)[:5]
	tb.GuildOwner().In(board).Command("starboard", nil).Expect("Messages with enough stars are shown here.")

	const messages = 4
	var said []*botnodetest.Sent
	for i := range messages {
		said = append(said, users[0].In(talk).Say(fmt.Sprintf("joke %d", i)))
	}
	for k, user := range users {
		for i, message := range said {
			if k == enough-1 && i == messages/2 { // between the posts of two messages
				tb.KillLeader()
			}
			user.React(message, star)
			user.React(message, "👍") // isn't a star
		}
	}
	tb.Settle()
	if got, want := shown(tb, board), posts(messages, len(users)); !slices.Equal(got, want) {
		t.Errorf("the board shows %q, want %q", got, want)
	}
	for i, message := range said {
		if got := tb.KV(fmt.Sprintf("post/%d", message.DiscordID())); got == "" {
			t.Errorf("the post of message %d isn't noted", i)
		}
	}
	if got := len(tb.Messages()); got != messages+1 { // and the answer to the command
		t.Errorf("the bot has written %d messages: %q", got, tb.Messages())
	}

	// A star that is taken back is gone, one that is given twice counts once.
	for _, message := range said {
		users[0].Unreact(message, star)
		users[1].React(message, star)
	}
	tb.Settle()
	if got, want := shown(tb, board), posts(messages, len(users)-1); !slices.Equal(got, want) {
		t.Errorf("the board shows %q, want %q", got, want)
	}
}

func TestNoPostWithTooFewStarsOrWithoutABoard(t *testing.T) {
	t.Parallel()
	tb := botnodetest.Start(t, newBot)
	users := tb.Users(tb.GuildIDs()[0])
	board := tb.ChannelIDs(tb.GuildIDs()[0])[1]
	first := tb.Say("before there is a board")
	for _, user := range users[:enough] {
		user.React(first, star)
	}
	tb.Settle()
	tb.GuildOwner().In(board).Command("starboard", nil).Answer()
	second := tb.Say("hardly funny")
	for range 2 { // each counts once
		for _, user := range users[:enough-1] {
			user.React(second, star)
		}
	}
	tb.Settle()
	if got := shown(tb, board); len(got) > 0 {
		t.Errorf("the board shows %q", got)
	}
}

func TestLongHiddenAndRefusedMessages(t *testing.T) {
	t.Parallel()
	tb := botnodetest.Start(t, newBot)
	guild := tb.GuildIDs()[0]
	talk, board, hidden, users := tb.ChannelIDs(guild)[0], tb.ChannelIDs(guild)[1], tb.ChannelIDs(guild)[2], tb.Users(guild)
	tb.GuildOwner().In(board).Command("starboard", nil).Answer()
	starred := func(message *botnodetest.Sent) {
		for _, user := range users[:enough] {
			user.React(message, star)
		}
		tb.Settle() // fails if a handler has given up
	}
	secret := users[0].In(hidden).Say("among moderators")
	if err := tb.Discord().Deny(sim.ID(guild), sim.ID(hidden), sim.ViewChannel); err != nil {
		t.Fatal(err)
	}
	tb.Settle()
	starred(secret)
	starred(users[0].In(talk).Say(fmt.Sprintf("<@%d> @everyone %s", users[1].ID, strings.Repeat("ä", 1960))))
	if got := shown(tb, board); len(got) != 1 || !strings.Contains(got[0], "@everyone") || len(tb.Pinged()) > 0 {
		t.Errorf("the board shows %q, and has pinged %q", got, tb.Pinged())
	}
	tb.DeleteChannel(board)
	starred(users[0].In(talk).Say("too late"))
}

// shown is what the board shows besides the answer to /starboard, sorted.
func shown(tb *botnodetest.Cluster, board snowflake.ID) []string {
	return slices.Sorted(slices.Values(tb.History(board)[1:]))
}

// posts are those of messages with a number of stars.
func posts(messages, stars int) (want []string) {
	for i := range messages {
		want = append(want, fmt.Sprintf("%s %d user1: joke %d", star, stars, i))
	}
	return want
}
