package author

import (
	"bytes"
	"testing"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/storage/backupfile"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/untyped"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/test/datadir"
)

// TestForgetTheRecipientOfADM: one user gets the message, and Discord refuses it for another. Neither has ever written.
func TestForgetTheRecipientOfADM(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		const text = "you are warned"
		var recipients []sim.ID
		b := newWhyBed(t, 1, sim.Options{}, func(*whyBed) *botnode.Bot {
			b := botnode.New()
			b.Intents = discord.IntentsDefault
			untyped.Slash(b, slashCommand("warn"), func(i *botnode.Interaction) error {
				for _, user := range recipients {
					if err := i.AnnounceDM(snowflake.ID(user), dgo.MessageCreate{Content: text}); err != nil {
						return err
					}
				}
				return i.Announce("done")
			})
			b.OnRefused(func(*botnode.Context, botnode.Refusal) error { return nil })
			botnode.OnRaw(b, "log", discord.EventMessageCreate, func(*botnode.Context) error { return nil })
			return b
		})
		guild := b.sim.GuildIDs()[0]
		recipients = []sim.ID{b.newAsker(guild).user, 123456789012345678}
		b.run(b.newAsker(guild), "warn")
		for _, user := range recipients {
			wait.Until(t, "the message has a story", func() bool {
				return len(b.ask("joe", api.WhyQuery{User: user}).Stories) > 0
			})
		}
		must(t, b.WaitSettled(b.ctx))
		holds := func(want bool) {
			t.Helper()
			state := b.plainState()
			for _, word := range []string{text, recipients[0].String(), recipients[1].String()} {
				if bytes.Contains(state, []byte(word)) != want {
					t.Errorf("the state has %q: %v", word, !want)
				}
			}
		}
		holds(true)
		for i, user := range recipients {
			n := uint64(i + 1)
			b.commit(&fsm.Erase{N: n, Subject: fsm.Subject{User: user}})
			must(t, b.Node("joe").Await(b.ctx, func(s *fsm.State) bool { return s.ErasedBy("") == n }))
			if why := b.ask("joe", api.WhyQuery{User: user}); len(why.Stories) > 0 {
				t.Errorf("%+v", why.Stories)
			}
		}
		holds(false)
	})
}

// plainState returns the replicated state: a backup, unpacked, and the finished events, which that lacks.
func (b *whyBed) plainState() []byte {
	b.t.Helper()
	var backup bytes.Buffer
	must(b.t, b.Node("joe").Admin().Backups.SaveSnapshot(b.ctx, &backup))
	payload, err := backupfile.NewReader(&backup, nil)
	must(b.t, err)
	state := datadir.Unpack(b.t, payload)
	b.Node("joe").View(func(s *fsm.State) {
		for e := range s.Bot("default").RetainedFrom(0) {
			state = append(append(state, e.Raw...), e.Before...)
		}
	})
	return state
}
