package author

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// whyBed is a cluster with directories, on which users get no answer.
type whyBed struct{ *cluster }

func newWhyBed(t *testing.T, nodes int, o sim.Options, bot func(*whyBed) *botnode.Bot) *whyBed {
	t.Helper()
	b := &whyBed{}
	o.Latency, o.Members = -1, 5
	s := setup{nodes: nodes, disk: true, limits: true, discord: o}
	b.cluster = start(t, func() *botnode.Bot { return bot(b) }, s)
	return b
}

// asker is a new member of a guild, with a new channel.
type asker struct{ guild, channel, user sim.ID }

func (b *whyBed) newAsker(guild sim.ID) (a asker) {
	b.t.Helper()
	var err error
	a.guild = guild
	a.channel, err = b.sim.CreateChannel(guild, "general")
	must(b.t, err)
	a.user, err = b.sim.Join(guild)
	must(b.t, err)
	return a
}

func (b *whyBed) write(a asker, text string) *sim.Said {
	return b.say(sim.Say{Guild: a.guild, Channel: a.channel, User: a.user, Content: text})
}

// tell mentions the bot, so that the text comes without the intent MESSAGE_CONTENT.
func (b *whyBed) tell(a asker, text string) *sim.Said {
	b.t.Helper()
	return b.write(a, "<@"+sim.BotID.String()+"> "+text)
}

func (b *whyBed) run(a asker, command string) *sim.Interacted {
	return b.interact(sim.Interact{Guild: a.guild, Channel: a.channel, User: a.user, Name: command})
}

// answered has the bot answer a user once.
func (b *whyBed) answered(a asker) {
	b.t.Helper()
	b.tell(a, "!ping")
	wait.Until(b.t, "the ping is answered", func() bool {
		return slices.ContainsFunc(b.ask(b.Living()[0], a.query()).Stories, func(s api.Story) bool {
			return s.Verdict.Cause == "answered"
		})
	})
}

func (a asker) query() api.WhyQuery { return api.WhyQuery{User: discord.Snowflake(a.user)} }

func (b *whyBed) ask(id string, q api.WhyQuery) api.Why {
	b.t.Helper()
	why, err := b.Node(id).Admin().Explainer.Why(b.ctx, "default", q)
	must(b.t, err)
	return why
}

// A staging makes a new user get no answer.
type staging struct {
	name string
	// cause is the verdict's, and words are a part of its sentence.
	cause, words string
	stage        func() asker
}

// check stages each case, and wants every node to name its cause from the user's id alone, before and after a kill of
// the leader.
func (b *whyBed) check(cases ...staging) {
	b.t.Helper()
	askers := make([]asker, len(cases))
	for i, c := range cases {
		must(b.t, b.WaitServing(b.ctx))
		askers[i] = c.stage()
	}
	judge := func() {
		for _, id := range b.Living() {
			for i, c := range cases {
				wait.For(b.t, id+" explains "+c.name, func() error {
					why := b.ask(id, askers[i].query())
					named := why.Verdict.Cause == c.cause && strings.Contains(why.Verdict.Message, c.words)
					return wait.That(named, "want %s, %q; got %+v", c.cause, c.words, why)
				})
				b.checkWithoutText(id, askers[i].query(), c.cause)
			}
		}
	}
	b.awaitHandlers()
	judge()
	leader, _ := b.leader()
	b.restart(leader)
	must(b.t, b.WaitServing(b.ctx))
	judge()
}

// checkWithoutText wants the same cause for a token that may not read the handlers' errors.
func (b *whyBed) checkWithoutText(id string, q api.WhyQuery, cause string) {
	b.t.Helper()
	q.NoText = true
	why := b.ask(id, q)
	text := fmt.Sprint(why)
	if why.Verdict.Cause != cause || strings.Contains(text, "database") || strings.Contains(text, "luck") {
		b.t.Errorf("want %s without the error; got %+v", cause, why)
	}
}

// awaitHandlers waits until a kill would make no handler run again, except the one that waits for a limit.
func (b *whyBed) awaitHandlers() {
	b.t.Helper()
	must(b.t, b.WaitServing(b.ctx))
	wait.Until(b.t, "the handlers are done", func() (done bool) {
		_ = b.View(func(bot *fsm.Bot) { // done stays false after an error
			done = !slices.ContainsFunc(slices.Collect(bot.PendingEntries()), func(e *fsm.Entry) bool {
				return !bytes.Contains(e.Raw, []byte("!limit"))
			})
		})
		return done
	})
}

// guildsOf returns the guilds of one of two shards.
func (b *whyBed) guildsOf(shard int) []sim.ID {
	return slices.DeleteFunc(b.sim.GuildIDs(), func(g sim.ID) bool { return int(g>>22)%2 != shard })
}

func (b *whyBed) commit(cmds ...fsm.Command) {
	b.t.Helper()
	for _, cmd := range cmds {
		_, err := b.Node("joe").Command(b.ctx, cmd)
		must(b.t, err)
	}
}
