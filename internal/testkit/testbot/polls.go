package testbot

import (
	"fmt"
	"strconv"

	dgo "github.com/disgoorg/disgo/discord"

	"github.com/botnode/botnode"
)

const (
	// PollCommand is a slash command with the option n, which posts poll n in its channel.
	PollCommand = "poll"
	// PollPrefix begins the key that counts a poll's votes, and the custom id of the poll's button.
	PollPrefix = "poll/"
)

// PollKey returns the key that counts the votes of poll n, which is also the custom id of its button.
func PollKey(n int) string { return PollPrefix + strconv.Itoa(n) }

// PollText returns what the message of poll n shows.
func PollText(n int, votes int64) string { return fmt.Sprintf("poll %d has %d votes", n, votes) }

func addPolls(b *botnode.Bot, patience botnode.Option) {
	botnode.Slash(b, PollCommand, "Posts a poll", func(i *botnode.Interaction, o commandOptions) error {
		poll := dgo.MessageCreate{Content: PollText(o.N, 0)}.AddActionRow(dgo.NewPrimaryButton("Vote", PollKey(o.N)))
		if err := i.AnnounceIn(i.Channel().ID(), poll); err != nil {
			return err
		}
		return i.AnnounceMessage(botnode.Text("poll %d is posted", o.N).WithEphemeral(true))
	}, patience)
	b.Component(PollPrefix+"{n}", vote)
}

func vote(i *botnode.Interaction) error {
	n, err := strconv.Atoi(i.Var("n"))
	if err != nil {
		return err
	}
	votes, err := i.KV().Increment(PollKey(n), 1)
	if err != nil {
		return err
	}
	return i.AnnounceUpdate(dgo.NewMessageUpdate().WithContent(PollText(n, votes)))
}
