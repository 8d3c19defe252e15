package node_test

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/labtest"
	"github.com/botnode/botnode/internal/testkit/logtest"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/lab"
)

// greeter starts a node whose bot has a handler named greet. What it asks for is the first of the
// intents, and another one at each start to come.
func greeter(t *testing.T, log *logtest.Sink, discordIs sim.Options, event string, intents ...discord.Intents) (*lab.Lab, context.Context) {
	t.Helper()
	discordIs.Latency, discordIs.IdentifyWindow = -1, time.Nanosecond
	return labtest.New(t, lab.Options{
		Discord: discordIs, Logger: log.Logger,
		Program: func(string) node.Program {
			asks := intents[0]
			intents = intents[min(1, len(intents)-1):]
			return node.Program{Intents: asks, Handlers: keeper{}, Interests: []fsm.Interest{{Type: event, Handlers: []string{"greet"}}}}
		},
	}, "joe")
}

// TestDeafHandlersAreTold of in the status, and in the log of each node that has them.
func TestDeafHandlersAreTold(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		log := logtest.New(t)
		l, ctx := greeter(t, log, sim.Options{}, discord.EventGuildMemberAdd, discord.IntentsDefault)
		problem(ctx, t, l.Node("joe"), "missing_intents", "GUILD_MEMBER_ADD (handler greet)", "Server Members Intent",
			"`botnode config set intents=default,guild_members`")
		must(t, l.Add(ctx, "mike"))
		wait.Until(t, "both have said so", func() bool { return len(coded(log, "missing_intents")) >= 2 })
		if told := coded(log, "missing_intents"); len(told) != 2 || told[0]["node"] == told[1]["node"] {
			t.Errorf("told: %v", told)
		}
	})
}

// TestNewerProgramAsksForMore than its cluster has: the configuration holds, and the status and the
// log say what applies the difference. The same program with fewer is only mentioned.
func TestNewerProgramAsksForMore(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		log := logtest.New(t)
		const content = discord.IntentMessageContent
		l, ctx := greeter(t, log, sim.Options{}, discord.EventMessageCreate, discord.IntentsDefault,
			discord.IntentsDefault|content, discord.IntentGuildMessages)
		must(t, l.WaitSettled(ctx)) // the first program has to have made the configuration
		restart(ctx, t, l, "joe")
		problem(ctx, t, l.Node("joe"), "intents_differ", "message_content", "Message Content Intent",
			"`botnode config set intents=default,message_content`", "`--intents=default,-message_content`")
		wait.Until(t, "the log has it, too", func() bool { return len(coded(log, "intents_differ")) == 1 })
		if st := labtest.Status(ctx, t, l.Node("joe")); hasProblem(st, "missing_intents") {
			t.Errorf("%+v", st.Problems)
		}
		restart(ctx, t, l, "joe")
		other := func(l map[string]any) bool { return !strings.Contains(fmt.Sprint(l["intents"]), "guild_invites") }
		wait.Until(t, "what is spare is said", func() bool { return len(slices.DeleteFunc(log.Since(0), other)) == 1 })
		if n := len(coded(log, "intents_differ")); n != 1 {
			t.Errorf("%d differences", n)
		}
	})
}

// TestIntentsAreSwitchedOn in Discord's portal: what the status names gets the bot on, all of its
// shards with one command, and later the sessions that Discord had refused beside the present ones.
func TestIntentsAreSwitchedOn(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		const content, members = discord.IntentMessageContent, discord.IntentGuildMembers
		log := logtest.New(t)
		l, ctx := greeter(t, log, sim.Options{Shards: 2, MaxConcurrency: 2, NewApplication: true},
			discord.EventMessageCreate, discord.IntentsDefault|content)
		renew := func(shard int) {
			t.Helper()
			if sh, err := l.Node("joe").Admin().Sessions.RenewShard(ctx, "default", shard); err != nil ||
				sh.State != "ready" {
				t.Fatalf("%+v, %v", sh, err)
			}
		}
		problem(ctx, t, l.Node("joe"), "bot_refused", "message_content for handler greet", "Message Content Intent",
			"`botnode shard renew 0`", "`botnode config set intents=default,-message_content`")
		wait.Until(t, "both shards are refused", func() bool { return len(l.Discord().Ledger().Identifies()) == 2 })
		wait.Until(t, "the log says what the status does", func() bool {
			return slices.ContainsFunc(coded(log, "bot_refused"), func(line map[string]any) bool {
				return strings.Contains(fmt.Sprint(line["problem"]), "handler greet") &&
					strings.Contains(fmt.Sprint(line["hint"]), "Message Content Intent")
			})
		})
		begun := time.Now()
		sh, err := l.Node("joe").Admin().Sessions.RenewShard(ctx, "default", 0)
		if err != nil || sh.State != "refused" || time.Since(begun) > 5*time.Second {
			t.Errorf("with the switch still off: %+v, %v after %v", sh, err, time.Since(begun))
		}
		if st, err := l.Node("joe").Status(ctx); err != nil || st.Health != "down" {
			t.Errorf("nobody gets an answer, and the cluster is %s, %v", st.Health, err)
		}
		l.Discord().DisallowIntents(int64(members))
		renew(0)
		must(t, l.WaitSettled(ctx))

		configure(ctx, t, l, func(c *fsm.Config) { c.Intents |= uint64(members) })
		problem(ctx, t, l.Node("joe"), "successor_refused", "guild_members", "Server Members Intent",
			"`botnode config set intents=default,message_content`")
		l.Discord().DisallowIntents(0)
		refused := slices.IndexFunc(shards(ctx, t, l), func(sh api.Shard) bool { return sh.Succeeding })
		renew(refused)
		if s := l.Discord().LiveSessions(); !slices.ContainsFunc(s,
			func(s sim.SessionState) bool { return s.Intents&int64(members) != 0 }) {
			t.Errorf("sessions %+v", s)
		}
	})
}

func shards(ctx context.Context, t *testing.T, l *lab.Lab) []api.Shard {
	t.Helper()
	return labtest.Status(ctx, t, l.Node("joe")).Shards
}

// configure changes the bot's configuration, as an operator does.
func configure(ctx context.Context, t *testing.T, l *lab.Lab, change func(*fsm.Config)) {
	t.Helper()
	n := l.Node(l.Living()[0])
	_, err := n.Change(ctx, func(s *fsm.State) (fsm.Command, error) {
		b := s.Bot("default")
		c := b.Config
		change(&c)
		raw, err := json.Marshal(c)
		return &fsm.Configure{Bot: "default", Rev: b.ConfigRev, Config: raw}, err
	})
	must(t, err)
}
