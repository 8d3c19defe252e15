//go:build unix

package chaos

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/testkit/testcluster"
)

var severed = memnet.Link{Cut: true}

// others returns the machines of all nodes except n.
func (r *run) others(n *node) (out []int) {
	for _, x := range r.nodesBut(n) {
		out = append(out, x.Machine)
	}
	return out
}

// around breaks the links between some machines and others, in both directions.
func (r *run) around(some, others []int, l memnet.Link) (heal func()) {
	out := r.cluster.System.Break(memnet.Fault{From: some, To: others, Link: l})
	in := r.cluster.System.Break(memnet.Fault{From: others, To: some, Link: l})
	return func() {
		out()
		in()
	}
}

// isolate cuts a node off the other nodes. It can still reach Discord.
func isolate(who chooser) func(*run, fault) (string, func(), error) {
	return func(r *run, f fault) (string, func(), error) {
		n, err := who(r, f.rng())
		if err != nil {
			return "", nil, err
		}
		return n.ID + " is cut off the other nodes", r.around([]int{n.Machine}, r.others(n), severed), nil
	}
}

// unplug cuts a node off everything.
func unplug(r *run, f fault) (string, func(), error) {
	n := r.anyNode(f.rng())
	return n.ID + " is unplugged", r.around([]int{n.Machine}, append(r.others(n), testcluster.Discord), severed), nil
}

// oneWay drops the packets that a node sends to the others (out), or that they send to it. In half of the cases the
// node is the leader.
func oneWay(out bool) func(*run, fault) (string, func(), error) {
	return func(r *run, f fault) (string, func(), error) {
		n := r.oftenLeader(f.rng())
		if out {
			cut := memnet.Fault{From: []int{n.Machine}, To: r.others(n), Link: severed}
			return n.ID + " is not heard", r.cluster.System.Break(cut), nil
		}
		cut := memnet.Fault{From: r.others(n), To: []int{n.Machine}, Link: severed}
		return n.ID + " is deaf", r.cluster.System.Break(cut), nil
	}
}

// killUnheard kills a node whose last answers were lost, so that its disk has more entries than the others know of. The
// link has to stay cut for longer than a request's timeout, or the answers would arrive after all.
func killUnheard(r *run, f fault) (string, func(), error) {
	n, err := chooser(slowest).held(r, f)
	if err != nil {
		return "", nil, err
	}
	heal := r.cluster.System.Break(memnet.Fault{From: []int{n.Machine}, To: r.others(n), Link: severed})
	r.sleep(between(f.rng(), 0, moment))
	r.cluster.kill(n)
	return "kill -9 " + n.ID + ", which was not heard", func() {
		defer n.hold.Unlock()
		heal()
		r.cluster.start(n)
	}, nil
}

// pair cuts the link between the leader and one follower. The other nodes can reach both.
func pair(r *run, f fault) (string, func(), error) {
	a, err := leader(r, f.rng())
	if err != nil {
		return "", nil, err
	}
	b, err := follower(r, f.rng())
	if err != nil || a == b {
		return "", nil, errSkipped
	}
	what, heal := r.cutRoute(a, b, f)
	return what, heal, nil
}

// cutRoute cuts the link between two nodes, in one direction or in both.
func (r *run) cutRoute(a, b *node, f fault) (what string, heal func()) {
	switch f.seed % 4 {
	case 0:
		a, b = b, a
	case 1, 2:
		return a.ID + " and " + b.ID + " are cut off each other", r.around([]int{a.Machine}, []int{b.Machine}, severed)
	}
	cut := memnet.Fault{From: []int{a.Machine}, To: []int{b.Machine}, Link: severed}
	return b.ID + " doesn't hear " + a.ID, r.cluster.System.Break(cut)
}

// breakRoute cuts the link between two followers. That excuses nothing while the leader stays. From the moment at which
// it doesn't, one of the two may lead or be needed for a majority, so the fault is also recorded as a net-pair.
func breakRoute(r *run, f fault) (string, func(), error) {
	rng := f.rng()
	lead, err := leader(r, rng)
	if err != nil {
		return "", nil, err
	}
	followers := r.nodesBut(lead)
	order := rng.Perm(len(followers))
	what, heal := r.cutRoute(followers[order[0]], followers[order[1]], f)
	healed := make(chan struct{})
	var watcher sync.WaitGroup
	watcher.Go(func() {
		for r.seen.leader() == lead.ID && !lead.faulty() {
			if !sleep(healed, majorityEvery) {
				return
			}
		}
		begun := time.Now().Add(-second) // the run learns of a new leader late
		<-healed
		r.mu.Lock()
		defer r.mu.Unlock()
		r.records = append(r.records, record{fault{n: f.n, kind: &kind{name: "net-pair"}}, what, begun, time.Now()})
	})
	r.did("route")
	return what, func() {
		heal()
		close(healed)
		watcher.Wait()
	}, nil
}

// flap cuts a node off the others again and again.
func flap(r *run, f fault) (string, func(), error) {
	rng := f.rng()
	n := r.anyNode(rng)
	done := make(chan struct{})
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for {
			heal := r.around([]int{n.Machine}, r.others(n), severed)
			goOn := sleep(done, time.Duration(50+rng.IntN(1500))*time.Millisecond)
			heal()
			if !goOn || !sleep(done, time.Duration(50+rng.IntN(800))*time.Millisecond) {
				return
			}
		}
	}()
	return n.ID + " flaps", func() {
		close(done)
		<-ended
	}, nil
}

// slow makes all links between nodes slow and lossy.
func slow(r *run, f fault) (string, func(), error) {
	rng := f.rng()
	l := memnet.Link{
		Delay:  time.Duration(1+rng.IntN(40)) * time.Millisecond,
		Jitter: time.Duration(1+rng.IntN(20)) * time.Millisecond,
		Loss:   float64(rng.IntN(6)) / 100,
	}
	all := r.others(nil)
	return fmt.Sprintf("all links: %+v", l), r.cluster.System.Break(memnet.Fault{From: all, To: all, Link: l}), nil
}

// slowOne makes one node's links very slow.
func slowOne(r *run, f fault) (string, func(), error) {
	rng := f.rng()
	n := r.anyNode(rng)
	l := memnet.Link{
		Delay:  time.Duration(50+rng.IntN(350)) * time.Millisecond,
		Jitter: time.Duration(1+rng.IntN(200)) * time.Millisecond,
		Loss:   float64(rng.IntN(20)) / 100, Rate: 64<<10 + rng.IntN(1<<20),
	}
	return fmt.Sprintf("%s: %+v", n.ID, l), r.around([]int{n.Machine}, r.others(n), l), nil
}

// offDiscord cuts a shard's owner off Discord. It can still reach the other nodes.
func offDiscord(r *run, f fault) (string, func(), error) {
	n, err := owner(r, f.rng())
	if err != nil {
		return "", nil, err
	}
	return n.ID + " is cut off Discord", r.around([]int{n.Machine}, []int{testcluster.Discord}, severed), nil
}

// dropDiscordConnections drops for good the packets of an owner's open connections to Discord. New connections work.
func dropDiscordConnections(r *run, f fault) (string, func(), error) {
	n, err := owner(r, f.rng())
	if err != nil {
		return "", nil, err
	}
	r.cluster.DropDiscordConnections(n.ID)
	r.did("drop")
	return "the open connections of " + n.ID + " to Discord are dead", func() {}, nil
}

// dropPeerConnections drops for good the packets of a node's open connections to the other nodes.
func dropPeerConnections(r *run, f fault) (string, func(), error) {
	n := r.oftenLeader(f.rng())
	r.cluster.DropPeerConnections(n.ID)
	n.droppedAt.Store(new(time.Now()))
	r.did("drop")
	return "the open connections of " + n.ID + " to the other nodes are dead", func() {}, nil
}

// split cuts the leader and another node off the rest.
func split(r *run, f fault) (string, func(), error) {
	rng := f.rng()
	a, err := leader(r, rng)
	if err != nil {
		return "", nil, err
	}
	b, err := follower(r, rng)
	if err != nil || a == b {
		return "", nil, errSkipped
	}
	rest := slices.DeleteFunc(r.others(a), func(machine int) bool { return machine == b.Machine })
	return a.ID + " and " + b.ID + " are cut off the rest", r.around([]int{a.Machine, b.Machine}, rest, severed), nil
}
