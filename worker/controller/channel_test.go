package controller_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/link"
)

// member is a spread manager or one of its children.
type member struct {
	*program
	channel *farEnd
}

func (p *program) openChannel() member { return member{p, p.open(link.PathChannel, p.key, plainHello)} }

func (b *bed) setWorkerParts(value string) {
	cmd := &fsm.Configure{Bot: bot, Config: fmt.Appendf(nil, `{"worker_parts":%q}`, value)}
	b.withBot(func(state *fsm.Bot) { cmd.Rev = state.ConfigRev })
	b.must(cmd)
}

// startManager returns a manager at joe that serves, and has no children yet.
func (b *bed) startManager() member {
	b.Helper()
	b.setWorkerParts(fsm.PartsOfManager)
	p := b.joe.supervise(rules{}).start()
	p.openAddon()
	manager := p.openChannel()
	manager.wantPeers()
	return manager
}

// spread returns a manager at joe, and its only child, which serves at mike.
func (b *bed) spread() (manager, child member) {
	b.Helper()
	manager = b.startManager()
	manager.channel.send(link.Message{Op: link.OpLaunch, Part: &link.Part{Shards: []int{0}, Total: 1, Launch: "{}"}})
	atJoe := member{program: manager.supervisor.start()}
	manager.wantPeers(atJoe)
	atJoe.crash("") // after a failed start, another node is tried
	manager.wantPeers()
	child = b.mike.supervise(rules{}).serve().openChannel()
	manager.wantPeers(child)
	child.wantPeers(manager)
	return manager, child
}

// wantPeers compares the next list of peers, and returns whether that says that calls fail.
func (m member) wantPeers(want ...member) (callsFail bool) {
	m.Helper()
	got := m.channel.expect(link.OpPeers)
	isSame := func(p link.Peer, m member) bool { return p.Copy == m.id && slices.Equal(p.Shards, m.shards.Shards) }
	if !slices.EqualFunc(got.Peers, want, isSame) {
		m.Fatalf("the peers are %+v, want %d others", got.Peers, len(want))
	}
	return got.CallsFail
}

func (m member) tell(to member, data string) {
	m.Helper()
	for piece := range slices.Chunk([]byte(data), 512<<10) { // a line of a link is limited
		m.channel.send(link.Message{Op: link.OpData, Copy: to.id, Data: piece})
	}
}

func (m member) wantData(from member, want string) {
	m.Helper()
	var got []byte
	for len(got) < len(want) {
		next := m.channel.expect(link.OpData)
		if next.Copy != from.id {
			m.Fatalf("data from %d, want %d", next.Copy, from.id)
		}
		got = append(got, next.Data...)
	}
	if !bytes.Equal(got, []byte(want)) {
		m.Fatalf("got %.80q, want %.80q", got, want)
	}
}

func launch(shard int, how string) link.Message {
	return link.Message{Op: link.OpLaunch, Part: &link.Part{Shards: []int{shard}, Total: 2, Launch: how}}
}

func TestManagerHasItsChildrenStartedReplacedAndEnded(t *testing.T) {
	withSession(t, func(b *bed) {
		const how = `{"command":["node","shard.js"]}`
		manager := b.startManager()
		manager.channel.send(launch(1, how))
		child := manager.supervisor.serve().openChannel()
		if child.shards.Launch != how || !slices.Equal(child.shards.Shards, []int{1}) {
			b.Fatalf("%+v", child.shards)
		}
		manager.wantPeers(child)
		child.wantPeers(manager)
		manager.tell(child, "at the same node")
		child.wantData(manager, "at the same node")

		child.channel.send(launch(0, how)) // only a manager has children
		child.crash("")
		child.channel.expectEnd()
		manager.wantPeers()
		child = manager.supervisor.serve().openChannel()
		manager.wantPeers(child)

		manager.channel.send(launch(1, ""))
		child.obeyStop()
		manager.wantPeers()
		expectNothing(b, 10*time.Second, manager.supervisor.messages)
	})
}

func TestLaunchThatCannotBeDoneStopsTheManager(t *testing.T) {
	for _, wish := range []link.Message{launch(2, "{}"), launch(0, strings.Repeat(" ", fsm.MaxLaunch+1))} {
		withSession(t, func(b *bed) {
			manager := b.startManager()
			manager.channel.send(wish)
			if order := manager.obeyStop(); !strings.HasPrefix(order.Why, "can't start the manager's child: ") {
				b.Errorf("%+v", order)
			}
		})
	}
}

func TestManagerThatIsNotSpreadGetsNoChannel(t *testing.T) {
	withSession(t, func(b *bed) { b.joe.supervise(rules{}).start().openChannel().channel.expectEnd() })
}

func TestEachByteArrivesOnceAndInOrderOverABadNetwork(t *testing.T) {
	withSession(t, func(b *bed) {
		manager, child := b.spread()
		random := rand.New(rand.NewPCG(1, 2))
		var sent string
		for i := range 200 {
			b.joe.callsAreLost.Store(random.IntN(3) == 0)
			b.joe.answersAreLost.Store(random.IntN(2) == 0)
			text := fmt.Sprint(i, " ")
			manager.tell(child, text)
			sent += text
			b.pass(time.Duration(random.IntN(100)) * time.Millisecond)
		}
		b.joe.callsAreLost.Store(false)
		b.joe.answersAreLost.Store(false)
		child.wantData(manager, sent)
		expectNothing(b, 10*time.Second, child.channel.messages)
	})
}

func TestChildThatIsBlockedForLongLosesNothing(t *testing.T) {
	withSession(t, func(b *bed) {
		manager, child := b.spread()
		var sent strings.Builder
		for sent.Len() < 3<<20 { // more than the connection and its reader hold
			fmt.Fprintf(&sent, "%1000d", sent.Len())
		}
		manager.tell(child, sent.String())
		b.pass(time.Minute)
		child.tell(manager, "the other direction goes on")
		manager.wantData(child, "the other direction goes on")
		child.wantData(manager, sent.String())
	})
}

func TestSenderIsStoppedBeforeItFillsItsNodesMemory(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes 64 MiB through a link")
	}
	withSession(t, func(b *bed) {
		manager, child := b.spread()
		b.mike.callsAreLost.Store(true)
		child.tell(manager, string(make([]byte, 64<<20)))
		expectNothing(b, time.Second, child.supervisor.messages)
		child.tell(manager, string(make([]byte, 1<<20)))
		if order := child.obeyStop(); !strings.Contains(order.Why, "64 MiB") {
			b.Errorf("%+v", order)
		}
	})
}

func TestLastWordsOutliveTheirSender(t *testing.T) {
	withSession(t, func(b *bed) {
		manager, child := b.spread()
		b.mike.callsAreLost.Store(true)
		child.tell(manager, "goodbye")
		child.supervisor.close()
		manager.wantPeers()
		b.mike.callsAreLost.Store(false)
		manager.wantData(child, "goodbye")
	})
}

func TestManagerStaysForTheLastCallsOfAStoppedBot(t *testing.T) {
	withSession(t, func(b *bed) {
		manager, child := b.spread()
		pos := child.beginMessage()
		b.stopBot()
		expectNothing(b, 10*time.Second, child.channel.messages)
		child.tell(manager, "a call")
		manager.wantData(child, "a call")
		child.finish(pos)
		child.obeyStop()
		manager.obeyStop()
	})
}

// A call that waited for a manager that never comes would keep its event open, and so the child from ending.
func TestChildsCallsFailOnlyIfNoManagerWillCome(t *testing.T) {
	for name, tc := range map[string]struct {
		change    func(*bed)
		callsFail bool
	}{
		"the bot goes on":          {func(*bed) {}, false},
		"the bot is stopped":       {(*bed).stopBot, true},
		"it is no longer spread":   {func(b *bed) { b.setWorkerParts("") }, true},
		"ranges take over its job": {func(b *bed) { b.setWorkerParts("1") }, true},
	} {
		t.Run(name, func(t *testing.T) {
			withSession(t, func(b *bed) {
				manager, child := b.spread()
				child.beginMessage()
				tc.change(b)
				manager.crash("")
				b.pass(100 * time.Millisecond)
				last := child.channel.expect(link.OpPeers)
				for len(child.channel.messages) > 0 {
					last = child.channel.expect(link.OpPeers)
				}
				if len(last.Peers) > 0 || last.CallsFail != tc.callsFail {
					b.Errorf("%+v", last)
				}
			})
		})
	}
}
