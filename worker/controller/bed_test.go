package controller_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/diagnostics/botlog"
	"github.com/botnode/botnode/internal/diagnostics/redact"
	"github.com/botnode/botnode/internal/diagnostics/story"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/testkit/memlog"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/proxy/clients"
	"github.com/botnode/botnode/trust"
	"github.com/botnode/botnode/worker/controller"
	"github.com/botnode/botnode/worker/link"
)

const (
	bot = "b"
	// botUser is as long as a real id, so that the keys which begin with it look like tokens.
	botUser discord.Snowflake = 1 << 60
	// guild has all events, unless a test says otherwise.
	guild discord.Snowflake = 2 << 22
	// ownSecret is the key of the supervisor in a node's own process.
	ownSecret = "the-secret-of-the-node"
	// password is a secret of the bot that the nodes know.
	password = "hunter22"
)

var (
	theWorker = fsm.ConsumerRef{Bot: bot, Consumer: fsm.WorkerConsumer}
	theShard  = fsm.ShardKey{Layout: 1}
	errCutOff = errors.New("no leader answers")
)

// bed is a cluster on a virtual clock, whose nodes have nothing but a host. They share one real state, in which the bot
// has a session. The test plays the supervisors, the add-ons and Discord, over a network in memory.
type bed struct {
	*testing.T
	cluster   *memlog.Node
	network   *memnet.Host
	joe, mike *node
	discord   *fakeDiscord
	seq       int64 // of the session's last event

	stories, errorList records
	logs               list[botlog.Line]
}

// onVirtualClock runs a test with a new bed. A goroutine that outlives the bed fails the test.
func onVirtualClock(t *testing.T, test func(*bed)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		b := &bed{T: t, cluster: memlog.NewNode(t, bot), network: memnet.New().Host(), discord: &fakeDiscord{}}
		b.joe = b.newNode("joe")
		b.mike = b.newNode("mike")
		test(b)
	})
}

// withSession is onVirtualClock for a bot that is connected to Discord.
func withSession(t *testing.T, test func(*bed)) {
	t.Helper()
	onVirtualClock(t, func(b *bed) {
		b.seq = 1
		b.must(&fsm.Layout{Bot: bot, Total: 1})
		b.must(&fsm.Grant{Bot: bot, Shard: theShard, To: b.joe.self})
		b.must(&fsm.Ready{
			Bot: bot, Shard: theShard, Epoch: 1, SID: "s", S: b.seq, At: time.Now().UnixMilli(),
			Raw: fmt.Appendf(nil, `{"user":{"id":"%d"},"guilds":[]}`, botUser),
		})
		b.commit(discord.EventGuildCreate, guild, fmt.Sprintf(`{"id":"%d","channels":[{"id":"5","type":0}]}`, guild))
		test(b)
	})
}

// commit adds an event to the journal, and returns its position.
func (b *bed) commit(event string, in discord.Snowflake, raw string) (pos uint64) {
	b.Helper()
	b.must(&fsm.Events{
		Bot: bot, Shard: theShard, Epoch: 1, SID: "s", Prev: b.seq, At: time.Now().UnixMilli(),
		Evs: []fsm.Event{{S: b.seq + 1, Type: event, Guild: in, Raw: []byte(raw)}},
	})
	b.seq++
	b.withBot(func(state *fsm.Bot) { pos = state.LastPos })
	return pos
}

// newID returns the id of something that Discord makes now.
func (b *bed) newID() discord.Snowflake {
	return discord.Snowflake(time.Since(discord.Snowflake(0).Time()).Milliseconds()<<22 + b.seq)
}

// say commits a user's message.
func (b *bed) say() uint64 { return b.sayIn(guild) }

func (b *bed) sayIn(in discord.Snowflake) uint64 {
	const format = `{"id":"%d","channel_id":"5","guild_id":"%d","author":{"id":"3"},"content":"!ping"}`
	return b.commit(discord.EventMessageCreate, in, fmt.Sprintf(format, b.newID(), in))
}

func (b *bed) must(cmd fsm.Command) fsm.Result {
	b.Helper()
	return b.cluster.Must(b, cmd)
}

func (b *bed) check(err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

func (b *bed) withBot(f func(*fsm.Bot)) { b.cluster.View(func(s *fsm.State) { f(s.Bot(bot)) }) }

// worker returns the cluster's record of the worker's progress and copies.
func (b *bed) worker() (c fsm.Consumer) {
	b.withBot(func(state *fsm.Bot) { c, _ = state.Consumer(fsm.WorkerConsumer) })
	return c
}

// stateOf returns the state of a copy of the worker or of a part.
func (b *bed) stateOf(id uint64) fsm.CopyState {
	found := fsm.CopyGone
	b.withBot(func(state *fsm.Bot) {
		state.WorkerConsumers(func(c *fsm.Consumer) {
			if cp, isListed := c.Copy(id); isListed {
				found = cp.State
			}
		})
	})
	return found
}

func (b *bed) awaitState(id uint64, want fsm.CopyState) {
	b.Helper()
	wait.Within(b, "the copy is "+want.String(), 5*time.Second, func() error {
		return wait.That(b.stateOf(id) == want, "it is %v", b.stateOf(id))
	})
}

// addKey returns a new client key.
func (b *bed) addKey(name string, rights fsm.Rights) string {
	key, hash := trust.NewClientKey(botUser)
	b.must(&fsm.PutClientKey{Bot: bot, Key: fsm.ClientKey{Name: name, Hash: hash, Rights: rights, At: 1}})
	return key
}

func (b *bed) stopBot() {
	b.must(&fsm.StopWorker{Bot: bot, StopOptions: fsm.StopOptions{Notice: "Back soon"}})
}

// pass lets virtual time go by.
func (b *bed) pass(d time.Duration) {
	b.check(pause.For(b.Context(), d))
	synctest.Wait()
}

// node is a host, and all that the host needs from its node.
type node struct {
	*bed
	self    fsm.NodeRef
	host    *controller.Host
	keys    *clients.Keys
	rest    *rest.RoundTripper
	address string

	isCutOff atomic.Bool
	// filesAreSlow makes commits of the files wait, and shardIsBusy the payloads for Discord's gateway.
	filesAreSlow, shardIsBusy atomic.Bool
	// callsAreLost keeps the node's calls from other nodes, and answersAreLost makes them fail after they have arrived.
	callsAreLost, answersAreLost atomic.Bool
	wrongKeys                    atomic.Int32
	spoken                       list[string]
}

func (b *bed) newNode(id string) *node {
	n := &node{bed: b, self: fsm.NodeRef{ID: id, Inc: 1}}
	b.must(&fsm.Up{Node: n.self, Weight: 1})
	var err error
	n.rest, err = rest.New(rest.Options{BaseURL: discordAPI, Transport: b.discord})
	b.check(err)
	listener, err := b.network.Listen("tcp", "127.0.0.1:0")
	b.check(err)
	n.address = listener.Addr().String()
	n.keys = clients.New(b.Context(), n)
	n.host = controller.New(controller.Options{
		Backend: n, Keys: n.keys, Contact: n.contact, Secret: ownSecret, CallNode: n.callNode, Logger: zap.NewNop(),
		CommitFiles: func(ctx context.Context) error { return waitWhile(ctx, &n.filesAreSlow) },
		Stories:     &b.stories, Errors: &b.errorList, Hide: redact.New([]string{password}),
		Output: func(_ string, lines ...botlog.Line) { b.logs.add(lines...) },
	})
	go n.keys.Run()
	n.serve(listener)
	b.Cleanup(func() {
		n.host.Abort()
		n.rest.Close()
	})
	return n
}

func (n *node) serve(listener net.Listener) {
	routes := http.NewServeMux()
	routes.HandleFunc(link.PathSupervisor, func(w http.ResponseWriter, r *http.Request) {
		n.host.ServeSupervisor(w, r, func() { n.wrongKeys.Add(1) })
	})
	routes.HandleFunc(link.PathAddon, n.host.ServeAddon)
	routes.HandleFunc(link.PathOutput, n.host.ServeOutput)
	routes.HandleFunc(link.PathChannel, n.host.ServeChannel)
	server := &http.Server{Handler: routes, ErrorLog: log.New(failure{n.T}, "", 0)}
	go func() { _ = server.Serve(listener) }() // it fails when the server is closed
	n.Cleanup(func() { _ = server.Close() })
}

// failure fails a test with what is written to it. A server would otherwise survive the panic of a handler unnoticed.
type failure struct{ t *testing.T }

func (f failure) Write(text []byte) (int, error) {
	f.t.Errorf("%s", text)
	return len(text), nil
}

func waitWhile(ctx context.Context, flag *atomic.Bool) error {
	return pause.Poll(ctx, 100*time.Millisecond, func() bool { return !flag.Load() })
}

func (n *node) contact() error {
	if n.isCutOff.Load() {
		return errCutOff
	}
	return nil
}

func (n *node) callNode(_ context.Context, to string, request []byte) error {
	if n.callsAreLost.Load() {
		return errCutOff
	}
	err := map[string]*node{"joe": n.joe, "mike": n.mike}[to].host.Deliver(request)
	if n.answersAreLost.Load() {
		return errCutOff
	}
	return err
}

// View implements controller.Backend, as do the methods that follow.
func (n *node) View(f func(*fsm.State)) uint64                           { return n.cluster.View(f) }
func (n *node) Changed() <-chan struct{}                                 { return n.cluster.Changed() }
func (n *node) Sync(context.Context) error                               { return n.contact() }
func (n *node) Self() fsm.NodeRef                                        { return n.self }
func (*node) Wall() time.Time                                            { return time.Now() }
func (*node) ApplyReadEvents(context.Context, string, discord.Snowflake) {}

func (*node) Warm(context.Context, string) {}

func (*node) Distance(string) (near deferral.Distance) { return near }

func (n *node) REST(string) (http.RoundTripper, string, error) { return n.rest, discordAPI, nil }

func (n *node) Apply(ctx context.Context, build func(*fsm.State) fsm.Command) (fsm.Result, error) {
	if err := errors.Join(n.contact(), ctx.Err()); err != nil {
		return fsm.Result{}, err
	}
	return n.cluster.Apply(ctx, build)
}

func (n *node) Propose(ctx context.Context, cmd fsm.Command) (fsm.Result, error) {
	return n.Apply(ctx, func(*fsm.State) fsm.Command { return cmd })
}

func (n *node) Report(ctx context.Context, cmd fsm.Command) error {
	_, err := n.Apply(ctx, func(*fsm.State) fsm.Command { return cmd })
	return err
}

func (n *node) Speak(ctx context.Context, _ string, _ int, _ discord.Opcode, d []byte) error {
	n.spoken.add("waits")
	err := waitWhile(ctx, &n.shardIsBusy)
	if err == nil {
		n.spoken.add(string(d))
	}
	return err
}

// list collects values from several goroutines.
type list[T any] struct {
	mu     sync.Mutex
	values []T
}

func (l *list[T]) add(values ...T) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.values = append(l.values, values...)
}

// take returns what was added since the last call.
func (l *list[T]) take() []T {
	l.mu.Lock()
	defer l.mu.Unlock()
	values := l.values
	l.values = nil
	return values
}

// records has a line for each run that is over, with the fields that are set: the event's position, the end, the error,
// the crash, its place in the code, and the statuses of the requests.
type records struct{ list[string] }

// Record implements story.Recorder.
func (l *records) Record(r *story.Record) {
	for _, run := range r.Runs {
		if run.End == story.Running {
			continue
		}
		line := fmt.Sprintln(r.Event.Pos, run.End, run.Err, run.Crash, run.Stack.Own().Place())
		for _, request := range run.Requests {
			line += fmt.Sprintln(request.Method, request.Status)
		}
		l.add(strings.Join(strings.Fields(line), " "))
	}
}

// wantLines compares what a list has got since the last comparison, once all goroutines wait.
func (b *bed) wantLines(l interface{ take() []string }, want ...string) {
	b.Helper()
	synctest.Wait()
	if got := l.take(); strings.Join(got, "\n") != strings.Join(want, "\n") {
		b.Fatalf("got  %q\nwant %q", got, want)
	}
}
