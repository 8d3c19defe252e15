// Command poster is a bot that posts a numbered tip every morning into the
// channels that have subscribed by /tips on, until /tips off.
//
// Each firing of the schedule takes effect once, whichever node dies. The schedule sends nothing itself, but sets a
// timer for each channel. So a deleted or slow channel doesn't hold up the tips of other channels.
package main

import (
	"fmt"
	"strings"
	"time"

	"github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/rest"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode"
)

var tips = []string{
	"Sleep on a message before you send it in anger.",
	"A question with an example in it is half answered.",
	"Short messages get read.",
}

func main() { newBot().Main() }

func newBot() *botnode.Bot {
	b := botnode.New()
	group := b.Group("tips", "Post a tip in this channel every morning",
		botnode.Requires(discord.PermissionManageChannels))
	botnode.Slash(group, "on", "Subscribe this channel", subscribe)
	botnode.Slash(group, "off", "Unsubscribe it", unsubscribe)
	timer := botnode.NewTimer(b, "deliver", deliver, botnode.Retries(20, time.Second)) // outlasts an outage of Discord
	b.Cron("tip", "CRON_TZ=Europe/Berlin 0 8 * * *", func(c *botnode.Context) error { return post(c, timer) })
	return b
}

const subscribers = "subscriber/" // prefix of a key for each channel

func subscribe(i *botnode.Interaction, _ struct{}) error {
	added, err := i.KV().PutIfAbsent(subscribers+i.Origin().Channel.String(), nil)
	switch {
	case err != nil:
		return err
	case !added:
		return i.RespondEphemeral("This channel is already subscribed.")
	}
	return i.Announce("I'll post a tip here every morning.") // once the key is committed
}

func unsubscribe(i *botnode.Interaction, _ struct{}) error {
	i.KV().Delete(subscribers + i.Origin().Channel.String())
	return i.Announce("No more tips here.")
}

// spacing keeps the tips below Discord's limit of 50 requests a second, so that commands are answered meanwhile.
const spacing = 25 * time.Millisecond

// delivery is a tip for one channel.
type delivery struct {
	Channel snowflake.ID
	Text    string
}

// post sets one timer for each subscribed channel, to deliver the next tip. The timers commit together with the tip's
// number.
func post(c *botnode.Context, timer botnode.TimerHandle[delivery]) error {
	n, err := c.KV().Increment("tips", 1)
	if err != nil {
		return err
	}
	text := fmt.Sprintf("Tip %d: %s", n, tips[int(n-1)%len(tips)])
	var wait time.Duration
	for key := range c.KV().Range(botnode.Range{Prefix: subscribers}) {
		channel, err := snowflake.Parse(strings.TrimPrefix(key, subscribers))
		if err != nil {
			c.Logger().Warn("invalid channel ID in a subscription", "key", key)
			continue
		}
		if err := timer.After(c, wait, delivery{channel, text}); err != nil {
			return err
		}
		wait += spacing
	}
	return nil
}

// deliver sends a tip. If its node dies and it runs again, Discord recognizes the message by its nonce.
func deliver(c *botnode.Context, d delivery) error {
	err := c.SendMessage(d.Channel, botnode.Text("%s", d.Text))
	switch {
	case rest.IsJSONErrorCode(err, rest.JSONErrorCodeUnknownChannel):
		c.KV().Delete(subscribers + d.Channel.String())
	case botnode.Refused(err): // the permission may be back tomorrow
		c.Logger().Info("can't post the tip in a channel", "channel", d.Channel)
	default:
		return err
	}
	return nil
}
