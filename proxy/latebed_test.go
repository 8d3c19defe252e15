package proxy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tidwall/gjson"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/proxy/clients"
	"github.com/botnode/botnode/worker/link"
)

// tooLate is an age at which Discord takes no first answer.
const tooLate = 3500 * time.Millisecond

// lateBed has two nodes whose Discord is the simulator, and one interaction at a time.
type lateBed struct {
	*bed
	lateOptions
	discord *sim.Server
	channel sim.ID
	faulty  []*faultyNode
	// caller answers. It is the worker's process, or a client.
	caller
	program *fakeCopy
	running tagged

	sentMu sync.Mutex // guards sent
	sent   []string
}

type lateOptions struct {
	settings link.Settings
	rights   fsm.Rights // of a client that takes the worker's place
	// isPlain means that the worker has no add-on, and answers without a key. With supervisorRights, its supervisor has a
	// client key, as under `botnode run`.
	isPlain          bool
	supervisorRights fsm.Rights
	rules            uint64
	skew             time.Duration // of the nodes' clocks
	// A request takes so much longer to reach Discord, and an event to reach the nodes.
	requestDelay, eventDelay        time.Duration
	unnamedMetadata, noExternalApps bool
}

var (
	deferringWorker = lateOptions{settings: link.Settings{Defer: true}}
	deferringClient = lateOptions{rights: fsm.RightREST | fsm.RightDefer}
)

func onLateBed(t *testing.T, name string, o lateOptions, test func(*lateBed)) {
	t.Run(name, func(t *testing.T) {
		onBed(t, bedOptions{nodes: 2, guilds: 1, rules: o.rules}, func(t *testing.T, b *bed) {
			l := &lateBed{bed: b, lateOptions: o}
			l.discord = sim.New(sim.Options{
				Guilds: 1, Members: 3, Latency: -1, AllRights: true, NoRouteLimits: true,
				Switches: sim.Switches{UnnamedMetadata: o.unnamedMetadata},
			})
			t.Cleanup(l.discord.Close)
			l.channel = l.discord.TextChannels(l.discord.GuildIDs()[0])[0]
			b.close()
			for _, n := range b.nodes {
				l.addFaulty(n)
			}
			switch {
			case o.isPlain:
				l.launchPlain()
			case o.rights != 0:
				l.token, _ = b.newKey("client", o.rights)
				l.node = b.nodes[0]
				l.connect()
			default:
				l.adopt(b.nodes[0].supervise(bedSecret, o.settings).launch())
				wait.Until(t, "the settings", func() bool {
					return o.rules != 0 || l.node.worker().Defers == o.settings.Defer
				})
			}
			test(l)
		})
	})
}

func (l *lateBed) launchPlain() {
	l.must(&fsm.DropClientKey{Bot: bedBot, Name: "web", Hash: clients.HashKey(l.key)})
	key := bedSecret
	if l.supervisorRights != 0 {
		key, _ = l.newKey("host", l.supervisorRights)
	}
	l.node = l.nodes[0]
	l.program = l.node.supervise(key, l.settings).launchPlain()
	l.pass(usualTimes.warmup)
}

// connect opens a client's session, without which the journal keeps no events.
func (l *lateBed) connect() {
	c := l.nodes[0].dial("v=10")
	c.begun(discord.IntentsAll, "")
	c.drop()
}

// faultyNode is a node whose requests and commits take time, and may fail.
type faultyNode struct {
	*bedNode
	l         *lateBed
	transport *rest.RoundTripper
	latency   time.Duration // of a commit. The first node wins every race
	dead      atomic.Bool
	hook      atomic.Pointer[func(point string) error]
}

func (l *lateBed) addFaulty(n *bedNode) {
	f := &faultyNode{bedNode: n, l: l, latency: time.Duration(1+4*len(l.faulty)) * time.Millisecond}
	trip, err := rest.New(rest.Options{
		BaseURL: "http://discord.example/api/v10", Transport: f, Memory: bedMemory{n}, Wall: f.Wall,
		Token: l.discord.Token,
	})
	if err != nil {
		l.t.Fatal(err)
	}
	l.t.Cleanup(trip.Close)
	n.trip = trip
	f.transport = trip
	n.server = l.serve(Options{
		Listener: l.listener(), LocalSecret: bedSecret, Backend: f, Stories: &n.stories, Errors: &n.errors,
	})
	l.faulty = append(l.faulty, f)
}

var errBroken = errors.New("broken")

// intercept has a function called at points such as "before commit" and "after PATCH". Its error is theirs.
func (f *faultyNode) intercept(hook func(point string) error) { f.hook.Store(&hook) }

func (f *faultyNode) reach(point string) error {
	if f.dead.Load() {
		return errBroken
	}
	if hook := f.hook.Load(); hook != nil {
		return (*hook)(point)
	}
	return nil
}

func (f *faultyNode) Wall() time.Time { return time.Now().Add(f.l.skew) }

func (f *faultyNode) Distance(string) deferral.Distance { return f.transport.Distance() }

func (f *faultyNode) Warm(ctx context.Context, _ string) { f.transport.Warm(ctx) }

func (f *faultyNode) Apply(ctx context.Context, build func(*fsm.State) fsm.Command) (fsm.Result, error) {
	var kind fsm.Kind
	f.View(func(s *fsm.State) { kind = fsm.KindOf(build(s)) })
	if kind == fsm.KindOf(new(fsm.PutDeferral)) {
		if err := cmp.Or(pause.For(ctx, f.latency), f.reach("before commit")); err != nil {
			return fsm.Result{}, err
		}
	}
	return f.bedNode.Apply(ctx, build)
}

func (f *faultyNode) Propose(ctx context.Context, cmd fsm.Command) (fsm.Result, error) {
	return f.Apply(ctx, func(*fsm.State) fsm.Command { return cmd })
}

func (f *faultyNode) RoundTrip(r *http.Request) (*http.Response, error) {
	const oneWay = 50 * time.Millisecond
	name := r.Method
	w := httptest.NewRecorder()
	w.Header().Set("Date", time.Now().UTC().Format(http.TimeFormat))
	switch path.Base(r.URL.Path) {
	case "callback":
		name = "callback"
	case "gateway": // of Warm
		return w.Result(), pause.For(r.Context(), 2*oneWay+f.l.requestDelay)
	}
	if err := cmp.Or(f.reach("before "+name), pause.For(r.Context(), oneWay+f.l.requestDelay)); err != nil {
		return nil, err
	}
	f.l.sentMu.Lock()
	f.l.sent = append(f.l.sent, name)
	f.l.sentMu.Unlock()
	f.l.discord.ServeHTTP(w, r)
	if err := cmp.Or(f.reach("after "+name), pause.For(r.Context(), oneWay)); err != nil {
		return nil, err
	}
	return w.Result(), nil
}

// pass lets virtual time pass, as a slow program does.
func (l *lateBed) pass(d time.Duration) { _ = pause.For(l.t.Context(), d) }

// adopt makes a process the one that answers.
func (l *lateBed) adopt(c *fakeCopy) {
	l.program, l.node, l.token = c, c.s.n, c.key
	c.gets("active")
}

func (l *lateBed) awaitRun() {
	l.t.Helper()
	l.running = l.program.gets("run INTERACTION_CREATE")
	l.pos = l.running.Botnode.Pos
}

func (l *lateBed) crash() {
	l.adopt(l.program.crash())
	l.awaitRun()
}

// killNode ends the first node, and has the second one answer.
func (l *lateBed) killNode() {
	first := l.faulty[0]
	first.dead.Store(true)
	first.server.Abort()
	l.commit(l.nodes[1], func(*fsm.State) fsm.Command { return &fsm.Down{Node: first.self} })
	l.node = l.nodes[1]
}

// restart runs the interaction in a new process at the second node.
func (l *lateBed) restart() {
	l.adopt(l.nodes[1].supervise(bedSecret, l.settings).launch())
	l.awaitRun()
}

// direct calls Discord past the nodes.
func (l *lateBed) direct(method, route, body string) gjson.Result {
	r, w := httptest.NewRequest(method, "/api/v10"+route, strings.NewReader(body)), httptest.NewRecorder()
	r.Header = http.Header{"Authorization": {"Bot " + l.discord.Token()}, "Content-Type": {"application/json"}}
	l.discord.ServeHTTP(w, r)
	return gjson.Parse(w.Body.String())
}

// use begins an interaction in an empty channel, and has the worker run it.
func (l *lateBed) use(kind string) {
	l.arrive(kind)
	if l.program != nil {
		l.awaitRun()
	}
}

func (l *lateBed) arrive(kind string) {
	for _, m := range l.discord.History(l.channel) {
		_ = l.discord.DeleteMessage(l.channel, sim.ID(gjson.GetBytes(m, "id").Uint()))
	}
	number := map[string]int{
		"command": 2, "click": 3, "autocomplete": 4, "form": 5, "menu's form": 5,
	}[kind]
	message := gjson.Parse("null")
	if kind == "click" || kind == "menu's form" {
		message = l.direct("POST", fmt.Sprintf("/channels/%d/messages", l.channel), `{"content":"menu"}`)
	}
	l.interact(number, message)
}

// click uses a button of the current interaction's answer.
func (l *lateBed) click() {
	history := l.discord.History(l.channel)
	l.interact(3, gjson.ParseBytes(history[len(history)-1]))
}

func (l *lateBed) interact(number int, message gjson.Result) {
	in, err := l.discord.Interact(sim.Interact{
		Channel: l.channel, Type: number, Name: "x", Data: map[string]any{},
		Message: sim.ID(message.Get("id").Uint()), NoExternalApps: l.noExternalApps,
	})
	if err != nil {
		l.t.Fatal(err)
	}
	owner, permissions := "0", sim.UseExternalApps
	if sim.IsForeign(l.channel) {
		owner = "1"
	}
	if l.noExternalApps {
		permissions = 0
	}
	l.pass(l.eventDelay)
	l.requests()
	l.in, l.at = in, l.faulty[0].Wall().UnixMilli()
	l.emit(discord.EventInteractionCreate, guildID(0), fmt.Appendf(nil,
		`{"id":"%d","application_id":"99","type":%d,"token":%q,"guild_id":"%d","channel_id":"%d",`+
			`"authorizing_integration_owners":{%q:"1"},"member":{"permissions":"%d"},`+
			`"data":{"name":"x","custom_id":"x"},"message":%s}`,
		in.ID, number, in.Token, guildID(0), l.channel, owner, permissions, message.Raw))
}

// awaitUser has the running event's listener wait for a user.
func (l *lateBed) awaitUser() { l.program.tell(link.Message{Op: link.OpFinal, Event: l.pos}) }

// finish ends the event, and leaves time for a stub's deletion.
func (l *lateBed) finish() {
	if l.program != nil {
		l.program.done(l.running)
	}
	l.pass(300 * time.Millisecond)
}

// requests returns what Discord has got since the last call.
func (l *lateBed) requests() string {
	l.sentMu.Lock()
	defer l.sentMu.Unlock()
	sent := strings.Join(l.sent, " ")
	l.sent = nil
	return sent
}

func (l *lateBed) want(what string, got, want any) {
	l.t.Helper()
	if got != want {
		l.t.Errorf("%s: got %#v, want %#v", what, got, want)
	}
}

// shown returns what users see. Private messages are in parentheses.
func (l *lateBed) shown() string {
	var all []string
	if m := l.direct("GET", l.original(), ""); m.Get("flags").Int()&postLoading != 0 {
		all = append(all, describePost(m))
	}
	for _, m := range l.discord.History(l.channel) {
		all = append(all, describePost(gjson.ParseBytes(m)))
	}
	return strings.Join(all, " ")
}

func (l *lateBed) wantShown(want string) {
	l.t.Helper()
	l.want("what users see", l.shown(), want)
}

func describePost(m gjson.Result) (text string) {
	for _, field := range []string{"content", "components.0.content", "poll.question.text", "attachments.0.filename"} {
		text += m.Get(field).Str
	}
	if m.Get("flags").Int()&postLoading != 0 {
		text = "thinking"
	}
	if m.Get("flags").Int()&postPrivate != 0 {
		return "(" + text + ")"
	}
	return text
}
