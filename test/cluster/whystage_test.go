package cluster

import (
	"bytes"
	"context"
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/lab"
)

// whyBed is a cluster with directories, on which users get no answer.
type whyBed struct {
	*testing.T
	ctx context.Context
	lab *lab.Lab
	sim *sim.Server
}

func newWhyBed(t *testing.T, nodes int, o lab.Options, bot func(*whyBed) *botnode.Bot) *whyBed {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	t.Cleanup(cancel)
	b := &whyBed{T: t, ctx: ctx}
	o.Dir, o.Discord.Latency, o.Discord.Members = t.TempDir(), -1, 5
	o.Discord.IdentifyWindow = time.Millisecond
	o.Program = func(string) node.Program { return botnode.Program(bot(b)).Program }
	o.Fatal = func(id string, err error) { t.Errorf("%s: %v", id, err) }
	var err error
	b.lab, err = lab.New(o)
	b.must(err)
	t.Cleanup(func() { b.must(b.lab.Close()) })
	b.sim = b.lab.Discord()
	for _, id := range []string{"joe", "mike", "robert"}[:nodes] {
		b.must(b.lab.Add(ctx, id))
	}
	b.must(b.lab.WaitSettled(ctx))
	return b
}

func (b *whyBed) must(err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

// asker is a new member of a guild, with a new channel.
type asker struct{ guild, channel, user sim.ID }

func (b *whyBed) newAsker(guild sim.ID) (a asker) {
	b.Helper()
	var err error
	a.guild = guild
	a.channel, err = b.sim.CreateChannel(guild, "general")
	b.must(err)
	a.user, err = b.sim.Join(guild)
	b.must(err)
	return a
}

func (b *whyBed) say(a asker, text string) *sim.Said {
	b.Helper()
	said, err := b.sim.Say(sim.Say{Guild: a.guild, Channel: a.channel, User: a.user, Content: text})
	b.must(err)
	return said
}

// tell mentions the bot, so that the text comes without the intent MESSAGE_CONTENT.
func (b *whyBed) tell(a asker, text string) *sim.Said {
	b.Helper()
	return b.say(a, "<@"+sim.BotID.String()+"> "+text)
}

func (b *whyBed) run(a asker, command string) *sim.Interacted {
	b.Helper()
	in, err := b.sim.Interact(sim.Interact{Guild: a.guild, Channel: a.channel, User: a.user, Name: command})
	b.must(err)
	return in
}

// answered has the bot answer a user once.
func (b *whyBed) answered(a asker) {
	b.Helper()
	b.tell(a, "!ping")
	until(b.T, b.ctx, "the ping is answered", func() bool {
		return slices.ContainsFunc(b.ask(b.lab.Living()[0], a.query()).Stories, func(s api.Story) bool {
			return s.Verdict.Cause == "answered"
		})
	})
}

// kick removes the bot from a guild, and waits until all nodes know it. One that lags could make the case seem spoilt,
// and it can't be staged again.
func (b *whyBed) kick(guild sim.ID) {
	b.Helper()
	b.must(b.sim.RemoveGuild(guild))
	for _, id := range b.lab.Living() {
		b.must(b.lab.Node(id).Await(b.ctx, func(s *fsm.State) bool {
			_, in := s.Bot("default").Cache().Home(discord.Snowflake(guild))
			return !in
		}))
	}
}

func (a asker) query() api.WhyQuery { return api.WhyQuery{User: discord.Snowflake(a.user)} }

func (b *whyBed) ask(id string, q api.WhyQuery) api.Why {
	b.Helper()
	why, err := b.lab.Node(id).Admin().Explainer.Why(b.ctx, "default", q)
	b.must(err)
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
// the leader. A starved machine can really let a command expire, or take the cluster down: such a case is staged again.
func (b *whyBed) check(cases ...staging) {
	b.Helper()
	for len(cases) > 0 {
		askers := make([]asker, len(cases))
		for i, c := range cases {
			b.must(b.lab.WaitServing(b.ctx))
			askers[i] = c.stage()
		}
		spoilt := make([]bool, len(cases))
		judge := func() {
			for _, id := range b.lab.Living() {
				for i, c := range cases {
					spoilt[i] = spoilt[i] || !b.names(id, askers[i], c)
				}
			}
		}
		b.awaitHandlers()
		judge()
		b.killLeader()
		judge()
		var again []staging
		for i, c := range cases {
			if spoilt[i] {
				b.Logf("%s is staged again", c.name)
				again = append(again, c)
			}
		}
		cases = again
	}
}

// names waits until a node names the staged cause. It returns false if the machine has caused something else.
func (b *whyBed) names(id string, a asker, c staging) bool {
	b.Helper()
	said := ""
	for tick := time.Tick(100 * time.Millisecond); ; <-tick {
		why := b.ask(id, a.query())
		if why.Verdict.Cause != said {
			said = why.Verdict.Cause
			b.Logf("%s at %s: %s: %s", c.name, id, said, why.Verdict.Message)
		}
		verdicts := []api.Verdict{why.Verdict}
		if v := why.Verdict; v.Cause == "outage" && v.Possible && v.AtMS != 0 { // a real one, besides what was staged
			verdicts = why.Findings
			for _, s := range why.Stories {
				verdicts = append(verdicts, s.Verdict)
			}
		}
		for _, v := range verdicts {
			if v.Cause == c.cause && strings.Contains(v.Message, c.words) {
				return true
			}
		}
		v := why.Verdict
		if !v.Possible && (v.Cause == "too_old" || v.Cause == "too_slow" || strings.Contains(v.Message, "was down")) {
			return false
		}
		if deadline, _ := b.ctx.Deadline(); time.Until(deadline) < 30*time.Second {
			text, _ := json.MarshalIndent(why, "", " ")
			b.Fatalf("%s: %s doesn't say %s, %q:\n%s", c.name, id, c.cause, c.words, text)
		}
	}
}

// awaitHandlers waits until a kill would make no handler run again, except the one that waits for a limit.
func (b *whyBed) awaitHandlers() {
	b.Helper()
	b.must(b.lab.WaitServing(b.ctx))
	until(b.T, b.ctx, "the handlers are done", func() (done bool) {
		_ = b.lab.View(func(bot *fsm.Bot) { // done stays false after an error
			done = !slices.ContainsFunc(slices.Collect(bot.PendingEntries()), func(e *fsm.Entry) bool {
				return !bytes.Contains(e.Raw, []byte("!limit"))
			})
		})
		return done
	})
}

// killLeader kills the leader and starts it again.
func (b *whyBed) killLeader() {
	b.Helper()
	leader, err := b.lab.WaitLeader(b.ctx)
	b.must(err)
	b.lab.Kill(leader)
	b.must(b.lab.Restart(b.ctx, leader))
	b.must(b.lab.WaitServing(b.ctx))
}

// guildsOf returns the guilds of one of two shards.
func (b *whyBed) guildsOf(shard int) []sim.ID {
	return slices.DeleteFunc(b.sim.GuildIDs(), func(g sim.ID) bool { return int(g>>22)%2 != shard })
}

func (b *whyBed) commit(cmds ...fsm.Command) {
	b.Helper()
	for _, cmd := range cmds {
		_, err := b.lab.Node("joe").Command(b.ctx, cmd)
		b.must(err)
	}
}
