package cluster

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	dgo "github.com/disgoorg/disgo/discord"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/botnodetest"
)

// caseBot has /ban and /warn, which take their numbers from one counter. /ban goes on once it is released.
type caseBot struct {
	*botnodetest.Cluster
	counted chan struct{} // closed when /ban has its number and begins its work
	release func()
}

// startCases runs /ban up to its work. /warn announces its number.
func startCases(t *testing.T) *caseBot {
	released := make(chan struct{})
	x := &caseBot{counted: make(chan struct{}), release: sync.OnceFunc(func() { close(released) })}
	counted := sync.OnceFunc(func() { close(x.counted) })
	next := func(i *botnode.Interaction) (int64, error) { return i.KV().Increment("case", 1) }
	x.Cluster = botnodetest.Start(t, func() *botnode.Bot {
		b := botnode.New()
		b.Command(dgo.SlashCommandCreate{Name: "ban", Description: "Bans"}, func(i *botnode.Interaction) error {
			n, err := next(i)
			if err == nil {
				err = i.Defer(false)
			}
			if err != nil {
				return err
			}
			counted()
			<-released
			_, err = i.Edit(dgo.MessageUpdate{Content: new(fmt.Sprint("ban ", n))})
			return err
		})
		b.Command(dgo.SlashCommandCreate{Name: "warn", Description: "Warns"}, func(i *botnode.Interaction) error {
			n, err := next(i)
			if err != nil {
				return err
			}
			text := fmt.Sprint("warn ", n)
			return i.AnnounceMessage(dgo.MessageCreate{Content: text, Flags: dgo.MessageFlagEphemeral})
		})
		b.LateInteractions(botnode.InteractionsHandler)
		return b
	}, patient, botnodetest.Timeout(time.Minute))
	t.Cleanup(x.release)
	x.command("ban")
	x.Wait("/ban has counted", func() bool {
		select {
		case <-x.counted:
			return true
		default:
			return false
		}
	})
	return x
}

func (x *caseBot) command(name string) *botnodetest.Sent {
	return x.CommandIn(x.Channels(x.Guilds()[0])[0], name, nil)
}

// TestCommandBehindASlowOneIsDeferred needs a try in which the machine doesn't stall for the five seconds that commits
// wait. After those /warn goes first, and needs no deferral.
func TestCommandBehindASlowOneIsDeferred(t *testing.T) {
	t.Parallel()
	for range 3 {
		x := startCases(t)
		deferred := x.command("warn").Callback().Type == int(dgo.InteractionResponseTypeDeferredCreateMessage)
		x.release()
		got := shown(t, x.Cluster)
		slices.Sort(got)
		inOrder := slices.Equal(got, []string{"ban 1", "warn 2 (ephemeral)"})
		if !inOrder && !slices.Equal(got, []string{"ban 2", "warn 1 (ephemeral)"}) || x.KV("case") != "2" {
			t.Fatalf("shown: %q; the counter is %s", got, x.KV("case"))
		}
		if deferred && inOrder {
			return
		}
	}
	t.Error("/warn is never deferred")
}

// The deferral of an earlier run is public, and the next run has a secret to tell.
func TestPrivateAnswerStaysOutOfAPublicDeferral(t *testing.T) {
	t.Parallel()
	tb := botnodetest.Start(t, func() *botnode.Bot {
		b := botnode.New()
		b.Command(dgo.SlashCommandCreate{Name: "do", Description: "Does"}, func(i *botnode.Interaction) error {
			outside, err := b.REST() // as botnode defers
			if err == nil {
				public := dgo.InteractionResponse{Type: dgo.InteractionResponseTypeDeferredCreateMessage}
				err = outside.CreateInteractionResponse(i.ID(), i.Token(), public)
			}
			if err == nil {
				err = i.Defer(true)
			}
			if err == nil {
				_, err = i.Edit(dgo.MessageUpdate{Content: new("secret")})
			}
			return err
		})
		b.LateInteractions(botnode.InteractionsHandler)
		return b
	}, patient, botnodetest.Timeout(time.Minute))
	tb.CommandIn(tb.Channels(tb.Guilds()[0])[0], "do", nil).Expect("secret")
	if got, want := shown(t, tb), []string{"secret (ephemeral)"}; !slices.Equal(got, want) {
		t.Errorf("shown: %q, want %q", got, want)
	}
}

// An interaction was deferred for a run whose commit had to wait, and the next run answers by itself.
func TestReplyFillsInWhatAnEarlierRunDeferred(t *testing.T) {
	t.Parallel()
	tb := botnodetest.Start(t, doBot(func(i *botnode.Interaction) error {
		if i.Attempt() > 1 {
			return i.RespondEphemeral("sold out")
		}
		return errors.Join(i.Defer(false), errors.New("once more"))
	}), patient)
	tb.CommandIn(tb.Channels(tb.Guilds()[0])[0], "do", nil).Expect("sold out")
	if got, want := shown(t, tb), []string{"sold out (ephemeral)"}; !slices.Equal(got, want) {
		t.Errorf("shown: %q, want %q", got, want)
	}
}
