package controller_test

import (
	"context"
	"encoding/json"
	"errors"
	"math/rand/v2"
	"sync/atomic"
	"testing/synctest"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/proxy/clients"
	"github.com/botnode/botnode/worker/controller"
	"github.com/botnode/botnode/worker/link"
	"github.com/botnode/botnode/worker/protocol"
)

// This file plays the worker's side: the far ends of links, a supervisor, and a program with its add-on.

// patience is the virtual time within which whatever a test expects has to come.
const patience = 30 * time.Second

// rules say how a test's worker is run.
type rules struct {
	reruns, defers, hasFiles bool
	hasEmptyFolder           bool // with hasFiles
	replay                   string
}

// hello returns the first message of a supervisor. It is the only function that builds link.Settings.
func (n *node) hello(r rules) link.Message {
	settings := &link.Settings{
		Bot: bot, Supervisor: rand.Uint64(), Name: n.self.ID,
		Reruns: link.RerunsNever, Defer: r.defers, Replay: r.replay,
		StartTimeoutMS: 600_000, EventTimeoutMS: 600_000, DrainTimeoutMS: 600_000,
	}
	if r.reruns {
		settings.Reruns = link.RerunsCrash
	}
	if r.hasFiles {
		settings.Files = []string{"data"}
		settings.HasFiles = !r.hasEmptyFolder
	}
	return link.Message{Op: link.OpHello, Settings: settings}
}

// farEnd is the end of a link that isn't the node's. It reads only a few messages ahead of the test.
type farEnd struct {
	*node
	conn     *link.Conn
	messages chan link.Message // all but the beats; closed when the link has ended
	isFresh  atomic.Bool       // what the last beat has said
}

// dial asks for a link, and sends nothing on it.
func (n *node) dial(path, key string) (*farEnd, error) {
	raw, err := n.network.DialContext(n.Context(), "tcp", n.address)
	n.check(err)
	n.Cleanup(func() { _ = raw.Close() })
	conn, err := link.Open(raw, n.address, path, key)
	if err != nil {
		return nil, err
	}
	e := &farEnd{node: n, conn: conn, messages: make(chan link.Message, 4)}
	go e.read()
	return e, nil
}

// refusal returns the status with which the node refuses a link, or 0.
func (n *node) refusal(path, key string) int {
	_, err := n.dial(path, key)
	if refused, ok := errors.AsType[*link.RefusedError](err); ok {
		return refused.Status
	}
	n.check(err)
	return 0
}

func (n *node) open(path, key string, hello link.Message) *farEnd {
	n.Helper()
	e, err := n.dial(path, key)
	n.check(err)
	e.send(hello)
	return e
}

func (e *farEnd) read() {
	defer close(e.messages)
	for {
		m, err := e.conn.Receive(0)
		if err != nil {
			return
		}
		if m.Op == link.OpBeat {
			e.isFresh.Store(m.Fresh)
			continue
		}
		select {
		case e.messages <- m:
		case <-e.Context().Done():
			return
		}
	}
}

// send returns when the node has done all that it does at once.
func (e *farEnd) send(m link.Message) {
	e.Helper()
	e.check(e.conn.Send(m))
	synctest.Wait()
}

func (e *farEnd) close() {
	e.check(e.conn.Close())
	synctest.Wait()
}

// expect returns the next message, which has to have an op. The op "" stands for the end of the link.
func (e *farEnd) expect(op string) link.Message {
	e.Helper()
	m := receive(e.bed, "the op "+op, e.messages)
	if m.Op != op {
		e.Fatalf("got %+v, want the op %q", m, op)
	}
	return m
}

func (e *farEnd) expectEnd() {
	e.Helper()
	e.expect("")
}

func receive[T any](b *bed, what string, from <-chan T) (value T) {
	b.Helper()
	select {
	case value = <-from:
	case <-time.After(patience):
		b.Fatalf("%s hasn't come", what)
	}
	return value
}

// expectNothing fails if a channel gets a value within a time, or is closed.
func expectNothing[T any](b *bed, within time.Duration, from <-chan T) {
	b.Helper()
	select {
	case value, isOpen := <-from:
		b.Fatalf("got %+v too early; the channel is open: %t", value, isOpen)
	case <-time.After(within):
	}
}

// supervisor is the far end of a supervisor's link.
type supervisor struct{ *farEnd }

// supervise connects the supervisor in the node's own process.
func (n *node) supervise(r rules) supervisor { return n.superviseWith(ownSecret, r) }

func (n *node) superviseWith(key string, r rules) supervisor {
	n.Helper()
	s := supervisor{n.open(link.PathSupervisor, key, n.hello(r))}
	s.expect(link.OpWelcome)
	return s
}

// program is a process of a copy.
type program struct {
	*node
	supervisor supervisor
	id         uint64
	key        string
	shards     link.Part // zero unless the process is for a part
	addon      *farEnd
	events     chan event // closed when the gateway connection has to end
}

// event is an event as a program gets it.
type event struct {
	*fsm.Entry
	mode string
}

// start waits for the order to start a copy.
func (s supervisor) start() *program {
	s.Helper()
	m := s.expect(link.OpStart)
	p := &program{node: s.node, supervisor: s, id: m.Copy, key: m.Key}
	if m.Part != nil {
		p.shards = *m.Part
	}
	return p
}

// serve starts a copy, and returns when that is the active one.
func (s supervisor) serve() *program {
	s.Helper()
	p := s.start()
	p.logIn()
	return p
}

func (p *program) client() clients.Client {
	client, _ := p.keys.Lookup(p.key)
	return client
}

func (p *program) openAddon() {
	p.Helper()
	p.addon = p.open(link.PathAddon, p.key, link.Message{
		Op: link.OpHello, Process: "main", Confirms: true, Shards: p.shards.Shards, TotalShards: p.shards.Total,
	})
	if child := p.addon.expect(link.OpWelcome).Copy; child != 0 {
		p.id = child
		p.key = link.ChildKey(p.key, child)
	}
}

func (p *program) logIn() {
	p.Helper()
	p.openAddon()
	shard := 0
	if p.shards.Total > 0 {
		shard = p.shards.Shards[0]
	}
	p.events = p.identify(p.Context(), p.host.Copy(p.client()), shard, max(p.shards.Total, 1))
	p.addon.send(link.Message{Op: link.OpReady, Shards: []int{shard}})
	p.awaitState(p.id, fsm.CopyActive)
}

// identify does what the proxy does for a gateway connection, whose client answers each ping. The connection
// ends with ctx.
func (b *bed) identify(ctx context.Context, c *controller.Copy, shard, shards int) chan event {
	b.Helper()
	inTime, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	stream, _, err := c.Begin(inTime, protocol.Identify{
		Shard: shard, Shards: shards, Intents: discord.IntentGuildMessages | discord.IntentMessageContent,
		Passes: func(e *fsm.Entry) bool { return discord.ShardOf(e.Guild, shards) == shard },
	})
	b.check(err)
	events := make(chan event, 10_000)
	go func() {
		defer close(events)
		defer stream.Close()
		for {
			items, wake, isOver := stream.Take()
			for _, item := range items {
				var tag struct{ Mode string }
				_ = json.Unmarshal(item.Tag, &tag) // a client gets no tag
				if item.Entry == nil {
					stream.Pong(item.Ping)
				} else if item.Type != "BOTNODE" {
					events <- event{item.Entry, tag.Mode}
				}
			}
			if isOver {
				return
			}
			select {
			case <-wake:
			case <-ctx.Done():
				return
			}
		}
	}()
	return events
}

// begin calls the listeners of the next event that isn't muted, which has to be at a position.
func (p *program) begin(pos uint64) {
	p.Helper()
	e := event{mode: "mute"}
	for e.mode == "mute" {
		e = receive(p.bed, "an event", p.events)
	}
	if e.mode != "run" || e.Pos != pos {
		p.Fatalf("got %+v in the mode %q, want to run the event %d", e.Entry, e.mode, pos)
	}
	p.addon.send(link.Message{Op: link.OpBegan, Event: pos})
}

// beginMessage has a user say something, and begins that event.
func (p *program) beginMessage() (pos uint64) {
	p.Helper()
	pos = p.say()
	p.begin(pos)
	return pos
}

func (p *program) finish(positions ...uint64) {
	p.addon.send(link.Message{Op: link.OpDone, Events: positions})
}

// crash ends the process with the code 1, after it has printed output.
func (p *program) crash(output string) {
	p.Helper()
	p.end(link.Message{Why: "exit status 1", ExitCode: new(1), Stack: output})
}

// obeyStop waits for the order to stop the copy, and ends the process.
func (p *program) obeyStop() (order link.Message) {
	p.Helper()
	if order = p.supervisor.expect(link.OpStop); order.Copy != p.id {
		p.Fatalf("%+v is for another copy than %d", order, p.id)
	}
	p.end(link.Message{Why: "signal: terminated", ExitCode: new(-1)})
	return order
}

func (p *program) end(ended link.Message) {
	p.Helper()
	ended.Op = link.OpEnded
	ended.Copy = p.id
	p.supervisor.send(ended)
	if p.addon != nil {
		p.addon.close()
	}
	p.awaitState(p.id, fsm.CopyGone)
	synctest.Wait()
}
