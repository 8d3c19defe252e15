package cluster

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/node"
)

// TestAnotherDiscord: a node that is started for another Discord than its cluster's says so in the
// status and in the log, and what it names takes the bot there, with its commands.
func TestAnotherDiscord(t *testing.T) {
	one, two := smallSim(t, 1), smallSim(t, 1)
	ctx, cancel := context.WithTimeout(t.Context(), 60*time.Second)
	defer cancel()
	core, logs := observer.New(zap.WarnLevel)
	log := zap.New(core)
	lines := func(code string) int { return logs.FilterField(zap.String("code", code)).Len() }
	dir := t.TempDir()
	n := startBot(t, one, greeter(), "joe", dir, log, node.Options{Bootstrap: true})
	waitGuilds(t, ctx, n, one)
	kill(t, n)
	if lines("config_differs") != 0 {
		t.Error("a difference before there was one")
	}

	n = startBot(t, two, greeter(), "joe", dir, log, node.Options{})
	defer func() { kill(t, n) }()
	differs := func() bool {
		st, err := n.Status(ctx)
		return err == nil && slices.ContainsFunc(st.Problems, func(p api.Problem) bool {
			return p.Code == "config_differs" && strings.Contains(p.Message, one.APIURL()) && strings.Contains(p.Message, two.APIURL()) &&
				strings.Contains(p.Hint, "`botnode config set discord_api="+two.APIURL()+"`")
		})
	}
	until(t, ctx, "the status says so", differs)
	until(t, ctx, "the log says so", func() bool { return lines("config_differs") == 1 })
	if _, err := n.Change(ctx, func(s *fsm.State) (fsm.Command, error) {
		c := s.Bot("default").Config
		c.API = two.APIURL()
		raw, err := json.Marshal(c)
		return &fsm.Configure{Bot: "default", Rev: s.Bot("default").ConfigRev, Config: raw}, err
	}); err != nil {
		t.Fatal(err)
	}
	if sh, err := n.Admin().Sessions.RenewShard(ctx, "default", 0); err != nil || sh.State != "ready" {
		t.Fatalf("%+v, %v", sh, err)
	}
	until(t, ctx, "the bot is there", func() bool {
		return len(two.LiveSessions()) == 1 && slices.Equal(two.Commands(sim.ID(0)), []string{"greet"})
	})
	if differs() {
		t.Error("the status still says so")
	}
}
