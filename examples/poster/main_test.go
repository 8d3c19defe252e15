package main

import (
	"fmt"
	"slices"
	"testing"
	"time"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode/botnodetest"
	"github.com/botnode/botnode/discord/sim"
)

// Tips are due while leaders die: each channel that has subscribed has each tip
// once, in order, and the others have none.
func TestEachTipOnceInEachChannel(t *testing.T) {
	t.Parallel()
	tb := botnodetest.Start(t, newBot, botnodetest.Nodes(3), botnodetest.Permissions(0))
	var channels []snowflake.ID
	for _, guild := range tb.GuildIDs() {
		admin := tb.Users(guild)[0] // the owner
		for _, id := range tb.ChannelIDs(guild)[:2] {
			admin.In(id).Command("tips on", nil).Expect("I'll post a tip here every morning.")
			channels = append(channels, id)
		}
	}
	const mornings = 6
	for day := range mornings {
		tip := tb.Tick("tip")
		if day%2 == 0 {
			dead := tb.KillLeader() // while the tip is being written
			tb.Settle()
			tb.Restart(dead)
		}
		for range channels {
			tip.Expect(text(day + 1))
		}
		tip.ExpectNone()
	}
	for _, id := range channels {
		want := []string{"I'll post a tip here every morning."}
		for day := range mornings {
			want = append(want, text(day+1))
		}
		if got := tb.History(id); !slices.Equal(got, want) {
			t.Errorf("channel %d shows %q, want %q", id, got, want)
		}
	}
	if got := tb.KV("tips"); got != fmt.Sprint(mornings) {
		t.Errorf("%s tips are counted, want %d", got, mornings)
	}
	if got := tb.History(tb.ChannelIDs(tb.GuildIDs()[0])[2]); len(got) > 0 {
		t.Errorf("a channel that has not subscribed shows %q", got)
	}
}

func TestSubscriptionsEnd(t *testing.T) {
	t.Parallel()
	tb := botnodetest.Start(t, newBot, botnodetest.Nodes(3))
	admin := tb.Member(dgo.PermissionManageChannels)
	admin.Command("tips on", nil).Expect("I'll post a tip here every morning.")
	tb.KillLeader()
	admin.Command("tips on", nil).Expect("This channel is already subscribed.")
	tb.Tick("tip").Expect(text(1))
	admin.Command("tips off", nil).Expect("No more tips here.")
	tb.Settle()
	tb.Tick("tip").ExpectNone()
}

// Of 400 channels behind Discord's global limit one is deleted, and one denies the bot: all others get the tip.
func TestRefusingChannelsKeepNoOtherFromItsTip(t *testing.T) {
	t.Parallel()
	tb := botnodetest.Start(t, newBot, botnodetest.Timeout(2*time.Minute),
		botnodetest.Discord(func(o *sim.Options) { o.Guilds, o.Channels, o.GlobalLimit = 2, 200, 50 }))
	var channels []snowflake.ID
	for _, guild := range tb.GuildIDs() {
		channels = append(channels, tb.ChannelIDs(guild)...)
	}
	for _, id := range channels {
		tb.PutKV(subscribers+id.String(), "subscribed")
	}
	deleted, denied := channels[1], channels[2]
	tb.DeleteChannel(deleted)
	tb.Deny(denied, dgo.PermissionSendMessages)
	tb.Tick("tip")
	tb.Wait("398 tips", func() bool { return len(tb.Messages()) >= 398 })
	tb.Settle()
	for _, id := range channels {
		if got := tb.History(id); id != deleted && id != denied && !slices.Equal(got, []string{text(1)}) {
			t.Errorf("channel %d shows %q", id, got)
		}
	}
	if tb.KV(subscribers+deleted.String()) != "" || tb.KV(subscribers+denied.String()) == "" {
		t.Error("the deleted channel, and only that, should lose its subscription")
	}
}

// text is what the bot writes as tip n.
func text(n int) string { return fmt.Sprintf("Tip %d: %s", n, tips[(n-1)%len(tips)]) }
