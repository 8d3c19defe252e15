package author

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/gateway"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/author/interactions"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/untyped"
	"github.com/botnode/botnode/internal/testkit/wait"
)

func slashCommand(name string) dgo.SlashCommandCreate {
	return dgo.SlashCommandCreate{Name: name, Description: name}
}

// unreliable is a bot without the intent MESSAGE_CONTENT, and with a fault in most of its handlers.
func unreliable(bed *whyBed) *botnode.Bot {
	b := botnode.New()
	b.Intents = discord.IntentsDefault | discord.IntentGuildMembers
	b.Caches = map[cache.Kind]int{cache.Members: 0}
	botnode.On(b, "chat", func(c *botnode.Context, e gateway.EventMessageCreate) error {
		switch _, word, _ := strings.Cut(e.Content, "!"); word {
		case "announce":
			return c.Announce("pong")
		case "fail":
			return botnode.Final(errors.New("the database is down"))
		case "limit":
			api, err := c.REST()
			for err == nil {
				err = api.SendTyping(e.ChannelID)
			}
			return err
		case "delete":
			_ = bed.sim.DeleteChannel(sim.ID(e.ChannelID)) // it is gone already if the handler runs again
		}
		return c.Reply("pong")
	}, botnode.Filter(func(raw []byte) bool { return bytes.Contains(raw, []byte(" !")) }))
	botnode.OnRaw(b, "hang", discord.EventMessageCreate, func(c *botnode.Context) error {
		<-c.Done()
		return c.Err()
	}, botnode.Filter(func(raw []byte) bool { return bytes.Contains(raw, []byte(" ?hang")) }),
		botnode.Timeout(50*time.Millisecond), botnode.Retries(0, time.Millisecond))
	once := b.With(botnode.Retries(0, time.Millisecond))
	untyped.Slash(once, slashCommand("panic"), func(*botnode.Interaction) error { panic("no such luck") })
	untyped.Slash(once.With(botnode.Timeout(50*time.Millisecond)), slashCommand("hang"), func(i *botnode.Interaction) error {
		<-i.Done()
		return i.Err()
	})
	untyped.Slash(b.With(botnode.OwnerOnly()), slashCommand("owner"), func(i *botnode.Interaction) error {
		return i.Reply("ok")
	})
	return b
}

func TestWhyNamesTheCause(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		b := newWhyBed(t, 3, sim.Options{
			Guilds: 12, Shards: 2,
			Limits: map[string]sim.Limit{"typing": {Requests: 1, Window: time.Hour, Fixed: true}},
		}, unreliable)
		guilds := b.guildsOf(0)
		in := func(guild sim.ID, act func(asker)) func() asker {
			return func() asker {
				a := b.newAsker(guild)
				act(a)
				return a
			}
		}
		tells := func(text string) func() asker { return in(guilds[0], func(a asker) { b.tell(a, text) }) }
		runs := func(command string) func() asker { return in(guilds[0], func(a asker) { b.run(a, command) }) }
		denied := func(guild sim.ID, p dgo.Permissions, text string) func() asker {
			return in(guild, func(a asker) {
				must(b.t, b.sim.Deny(sim.BotID, a.channel, sim.Permissions(p)))
				b.tell(a, text)
			})
		}
		b.check(
			staging{"an answer", "answered", "answered after", tells("!ping")},
			staging{"an announcement", "answered", "answered after", tells("!announce")},
			staging{"a missing right", "missing_permission", "the bot may not write in #general",
				denied(guilds[0], dgo.PermissionSendMessages, "!ping")},
			staging{"a refused announcement", "missing_permission", "the bot may not write in #general",
				denied(guilds[0], dgo.PermissionSendMessages, "!announce")},
			staging{"a hidden channel", "channel_hidden", "the bot can't see channel",
				denied(guilds[1], dgo.PermissionViewChannel, "!ping")},
			staging{"a missing intent", "missing_intent", "MESSAGE_CONTENT",
				in(guilds[0], func(a asker) { b.write(a, "hey !ping") })},
			staging{"a filter", "filtered", "handler chat", tells("ping")},
			staging{"an error", "failed", "handler chat failed: the database is down", tells("!fail")},
			staging{"a deleted channel", "channel_deleted", "was deleted", tells("!delete")},
			staging{"a panic", "panicked", "/panic panicked: no such luck", runs("panic")},
			staging{"a timeout", "too_slow", "/hang timed out", runs("hang")},
			staging{"a last timeout", "too_slow", "handler hang timed out", tells("?hang")},
			staging{"a check", "rejected", "/owner rejected the user's request", runs("owner")},
			staging{"no such command", "no_command", "no handler for /gone", runs("gone")},
			staging{"a limit", "rate_limited", "rate limit", tells("!limit")},
			staging{"a kick", "not_in_guild", "the bot isn't in", in(guilds[2], func(a asker) {
				b.answered(a)
				must(b.t, b.sim.RemoveGuild(a.guild))
			})},
			staging{"a gap", "gap", "shard 1 may have lost events during an interruption (gap)",
				in(b.guildsOf(1)[0], func(a asker) {
					b.answered(a)
					b.inject(sim.Fault{Kind: "expire", Shard: new(1)})
					b.tell(a, "!ping")
					b.inject(sim.Fault{Kind: "cut", Shard: new(1)})
				})},
		)
		wait.Until(t, "a hidden channel is named for a user who isn't cached", func() bool {
			why := b.ask("joe", api.WhyQuery{User: 12345, Guild: guilds[1]})
			hidden := func(v api.Verdict) bool { return v.Cause == "channel_hidden" }
			return hidden(why.Verdict) || slices.ContainsFunc(why.Findings, hidden)
		})
		b.checkRefs(guilds[0])
	})
}

func TestWhyIsAboutTheUsersMessage(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		b := newWhyBed(t, 1, sim.Options{Guilds: 8, NoRouteLimits: true}, func(*whyBed) *botnode.Bot {
			b := botnode.New()
			botnode.On(b, "stream", func(c *botnode.Context, e gateway.EventMessageCreate) error {
				rest, err := c.REST()
				if err != nil || e.Author.Bot {
					return err
				}
				m, err := rest.CreateMessage(e.ChannelID, dgo.MessageCreate{Content: "..."})
				for i := 0; i < 10 && err == nil; i++ {
					_, err = rest.UpdateMessage(e.ChannelID, m.ID, dgo.MessageUpdate{Content: new(fmt.Sprint(i))})
				}
				return err
			})
			return b
		})
		a := b.newAsker(b.sim.GuildIDs()[0])
		b.answered(a)
		wait.Until(t, "the answer and its edits are on record", func() bool {
			return len(b.ask("joe", api.WhyQuery{User: sim.BotID, Channel: a.channel}).Stories) == 11
		})
		for _, q := range []api.WhyQuery{{Channel: a.channel, Limit: 1}, {Ref: a.guild.String()}} {
			if why := b.ask("joe", q); why.Verdict.Cause != "answered" || why.Stories[0].User != a.user.String() {
				t.Errorf("%+v: %+v", q, why)
			}
		}

		stranger := b.newAsker(b.sim.GuildIDs()[7]) // without the intent GUILD_MEMBERS the bot doesn't learn of it
		must(t, b.sim.Deny(sim.BotID, stranger.channel, sim.ViewChannel))
		b.tell(stranger, "!ping")
		wait.For(t, "the hidden channel is named", func() error {
			v := b.ask("joe", stranger.query()).Verdict
			return wait.That(v.Cause == "channel_hidden" && v.Possible, "%+v", v)
		})
	})
}

// checkRefs finds stories by a link, an error id and a dead letter's position, the last also without their node.
func (b *whyBed) checkRefs(guild sim.ID) {
	wants := func(id, ref, cause string) (why api.Why) {
		b.t.Helper()
		wait.Until(b.t, ref+" is explained as "+cause, func() bool {
			why = b.ask(id, api.WhyQuery{Ref: ref})
			return len(why.Stories) == 1 && why.Verdict.Cause == cause
		})
		return why
	}
	a := b.newAsker(guild)
	said := b.tell(a, "!fail")
	link := fmt.Sprintf("https://discord.com/channels/%s/%s/%s", a.guild, a.channel, said.ID)
	letter := wants("joe", link, "failed").Stories[0]

	notice, err := b.run(a, "panic").Answer(b.ctx)
	must(b.t, err)
	wants("mike", regexp.MustCompile(`\d+-[0-9a-f]{4}`).FindString(notice.Content), "panicked")

	wait.Until(b.t, "the event is a dead letter", func() bool {
		letter = wants("joe", letter.Ref, "failed").Stories[0]
		return letter.Steps[0].Node != "" && letter.Steps[len(letter.Steps)-1].Kind == "dead_letter"
	})
	for _, s := range letter.Steps {
		if dead := letter.Steps[len(letter.Steps)-1]; dead.AtMS < s.AtMS+int64(s.TookMS) {
			b.t.Errorf("the dead letter is dated %d, before the end of %+v", dead.AtMS, s)
		}
	}
	reader := letter.Steps[0].Node
	b.Kill(reader)
	why := wants(b.Living()[0], letter.Ref, "failed")
	if !slices.ContainsFunc(why.Missing,
		func(s string) bool { return strings.HasPrefix(s, "the records of "+reader+" are") }) {
		b.t.Errorf("%s is dead, but missing is %q", reader, why.Missing)
	}
}

// overdue is more than Discord waits for the answer to an interaction.
const overdue = interactions.AnswerWindow + 300*time.Millisecond

func TestWhyNamesWhatMadeAnAnswerLate(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		b := newWhyBed(t, 3, sim.Options{}, func(*whyBed) *botnode.Bot {
			b := botnode.New()
			b.OnError(nil) // so nothing is deferred
			untyped.Slash(b, slashCommand("ping"), func(i *botnode.Interaction) error { return i.Reply("pong") })
			untyped.Slash(b, slashCommand("slow"), func(i *botnode.Interaction) error {
				return errors.Join(pause.For(i, overdue), i.Reply("at last"))
			})
			return b
		})
		guild := b.sim.GuildIDs()[0]
		ended := func(a asker) {
			wait.Until(t, "the command has ended", func() bool {
				why := b.ask("joe", a.query())
				return len(why.Stories) > 0 && why.Stories[0].Verdict.Level != "info"
			})
		}
		b.check(
			staging{"an outage", "outage", "the cluster was down", func() asker { return b.stageOutage(guild) }},
			staging{"a slow command", "too_slow", "/slow took", func() asker {
				a := b.newAsker(guild)
				b.run(a, "slow")
				ended(a)
				return a
			}},
			staging{"a late event", "too_old", "after it was sent", func() asker {
				a := b.newAsker(guild)
				b.inject(sim.Fault{Kind: "delay", MS: int(overdue.Milliseconds())})
				b.run(a, "ping")
				ended(a)
				b.inject(sim.Fault{Kind: "clear"})
				return a
			}},
		)
	})
}

// stageOutage has a user run a command while two of three nodes are down.
func (b *whyBed) stageOutage(guild sim.ID) asker {
	a := b.newAsker(guild)
	b.Kill("mike")
	b.Kill("robert")
	wait.Until(b.t, "joe says that the cluster is down", func() bool {
		return b.ask("joe", a.query()).Verdict.Cause == "outage" && b.Node("joe").Freshness().Stale
	})
	b.run(a, "ping")
	time.Sleep(overdue) // the length of the outage
	b.restart("mike")
	b.restart("robert")
	return a
}

// The test plays the worker's supervisor, by the commands that it causes.
func TestWhyNamesADeadWorker(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		b := newWhyBed(t, 1, sim.Options{}, func(*whyBed) *botnode.Bot { return botnode.New() })
		worker := fsm.ConsumerRef{Bot: "default", Consumer: fsm.WorkerConsumer}
		await := func(state fsm.CopyState) {
			must(b.t, b.Node("joe").Await(b.ctx, func(s *fsm.State) bool {
				c, _ := s.Bot("default").Consumer(fsm.WorkerConsumer)
				one, _ := c.Copy(1)
				return one.State == state
			}))
		}
		offered := fsm.Copy{ID: 1, Node: b.Node("joe").Self(), Supervisor: 1, Where: "joe"}
		b.commit(&fsm.Offer{ConsumerRef: worker, Copy: offered})
		await(fsm.CopyStarting)
		b.commit(&fsm.BeginCopy{ConsumerRef: worker, ID: 1, Intents: uint64(discord.IntentGuildMessages)},
			&fsm.UpdateCopy{ConsumerRef: worker, ID: 1, State: fsm.CopyReady})
		await(fsm.CopyActive)
		b.commit(&fsm.UpdateCopy{ConsumerRef: worker, ID: 1, State: fsm.CopyGone, Why: "signal: killed"})
		b.check(staging{"a dead worker", "worker_down", "the event has waited", func() asker {
			a := b.newAsker(b.sim.GuildIDs()[0])
			b.tell(a, "!ping")
			return a
		}})
	})
}
