package node_test

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/testkit/labtest"
	"github.com/botnode/botnode/internal/testkit/logtest"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/lab"
	"github.com/botnode/botnode/shard"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func name(i int) string { return fmt.Sprint("node", i+1) }

// keeper is a bot that keeps the last message in its store.
type keeper struct{}

func (keeper) Handle(_ context.Context, d shard.Delivery) shard.Outcome {
	return shard.Outcome{Writes: []fsm.KVChange{{Key: "last", Value: d.Entry.Raw}}}
}

func (keeper) Policy(string) shard.HandlerPolicy { return shard.HandlerPolicy{} }

// handling returns the program of a bot with all intents and one handler.
func handling(event, handler string, h shard.Handlers) func(string) node.Program {
	return func(string) node.Program {
		interests := []fsm.Interest{{Type: event, Handlers: []string{handler}}}
		return node.Program{Intents: discord.IntentsAll, Handlers: h, Interests: interests}
	}
}

// keeperOptions are those of a keeper with two shards, on disks if there is a folder for them.
func keeperOptions(t *testing.T, dir string, tune func(string, *node.Options)) lab.Options {
	return lab.Options{
		Dir: dir, Tune: tune, Logger: logtest.New(t).Logger,
		Discord: labtest.Unlimited(sim.Options{Shards: 2, MaxConcurrency: 2, Members: 5}),
		Program: handling(discord.EventMessageCreate, "keeper", keeper{}),
	}
}

// cluster starts nodes that run a keeper.
func cluster(t *testing.T, ids ...string) (*lab.Lab, context.Context) {
	t.Helper()
	return tuned(t, "", nil, ids...)
}

// tuned is cluster with changed options.
func tuned(t *testing.T, dir string, tune func(string, *node.Options), ids ...string) (*lab.Lab, context.Context) {
	t.Helper()
	return labtest.Settled(t, keeperOptions(t, dir, tune), ids...)
}

// secureLab starts nodes that speak TLS to each other. tune may be nil.
func secureLab(t *testing.T, nodes int, tune func(string, *node.Options)) (*lab.Lab, context.Context) {
	t.Helper()
	o := lab.Options{TLS: true, Tune: tune, Discord: labtest.Unlimited(sim.Options{})}
	return labtest.Settled(t, o, labtest.Names(nodes)...)
}

// loggingTo gives all nodes one log.
func loggingTo(core zapcore.Core) func(string) *zap.Logger {
	return func(string) *zap.Logger { return zap.New(core) }
}

// coded returns the lines of a log that have a code.
func coded(log *logtest.Sink, code string) []map[string]any {
	return slices.DeleteFunc(log.Since(0), func(line map[string]any) bool { return line["code"] != code })
}

// problem waits until a node's status has a problem with these words in it, and returns the status.
func problem(ctx context.Context, t *testing.T, n *node.Node, code string, words ...string) (st api.Status) {
	t.Helper()
	wait.For(t, code+" "+strings.Join(words, " and "), func() error {
		st = labtest.Status(ctx, t, n)
		return wait.That(hasProblem(st, code, words...), "%+v", st.Problems)
	})
	return st
}

func hasProblem(st api.Status, code string, words ...string) bool {
	return slices.ContainsFunc(st.Problems, func(p api.Problem) bool {
		lacks := func(w string) bool { return !strings.Contains(p.Message+"; "+p.Hint, w) }
		return p.Code == code && !slices.ContainsFunc(words, lacks)
	})
}

// restart kills a node and starts it again.
func restart(ctx context.Context, t *testing.T, l *lab.Lab, id string) {
	t.Helper()
	l.Kill(id)
	must(t, l.Restart(ctx, id))
}

// tryStart returns why a node can't be made. One that can is killed at once.
func tryStart(o node.Options) error {
	o.ClusterAddr, o.Network = "127.0.0.1:0", memnet.New().Host()
	n, err := node.New(o)
	if err != nil {
		return err
	}
	return n.Kill()
}

// restore has a node restore a backup.
func restore(ctx context.Context, n *node.Node, file []byte, o api.RestoreOptions) (api.RestoreResult, error) {
	return n.Admin().Backups.RestoreSnapshot(ctx, bytes.NewReader(file), o)
}

// apiOf serves a node's admin API, and returns a client of it.
func apiOf(t testing.TB, n *node.Node) *api.Client {
	t.Helper()
	host := memnet.New().Host()
	s, err := admin.NewServer(admin.ServerOptions{Listener: simtest.Listen(t, host), Backend: n.Admin()})
	must(t, err)
	s.Start()
	t.Cleanup(func() { must(t, s.Stop(t.Context())) })
	return &api.Client{BaseURL: "http://" + s.Addr(), HTTP: simtest.Client(t, host)}
}
