//go:build unix

package chaos

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/testworker"
	"github.com/botnode/botnode/worker/link"
)

// This file has a spread manager, and the calls across shards that its children make, as with fetchClientValues: a
// child asks the manager, which asks each part, and replies when all have replied.

// spreadParts returns the children that a spread manager asks for.
func (w *workerBooks) spreadParts() []fsm.ShardList {
	layouts := []string{"3/3", "2/4", "4/6"}
	parts, _ := fsm.ParseRanges(layouts[w.r.o.seed/2%uint64(len(layouts))]) // all layouts are valid
	return parts
}

// The lines of a stream have their number in that stream, one of these words, and the number of a request.
const (
	wordRequest = "request"
	wordReply   = "reply"
)

// exchange is the end that a spread manager or one of its children has of the channel.
type exchange struct {
	p       *workerProgram
	channel *testworker.Channel
	// received counts each peer's lines, and unfinished has the beginning of its next one. Only serve uses them.
	received   map[uint64]int
	unfinished map[uint64][]byte

	mu        sync.Mutex // guards what follows
	peers     []link.Peer
	callsFail bool
	requests  int
	replied   map[int]bool
	sent      map[uint64]int // counts the lines for each peer
	unsent    []link.Message
	changed   chan struct{} // closed and replaced at each change of the above
}

func newExchange(p *workerProgram) *exchange {
	x := &exchange{
		p: p, channel: p.OpenChannel(), received: map[uint64]int{}, unfinished: map[uint64][]byte{},
		replied: map[int]bool{}, sent: map[uint64]int{}, changed: make(chan struct{}),
	}
	p.Go(x.write)
	return x
}

func (x *exchange) change(f func()) {
	x.mu.Lock()
	defer x.mu.Unlock()
	f()
	close(x.changed)
	x.changed = make(chan struct{})
}

// await returns when isDone is true. It calls isDone with the mutex held.
func (x *exchange) await(isDone func() bool) {
	for {
		x.mu.Lock()
		done, changed := isDone(), x.changed
		x.mu.Unlock()
		if done {
			return
		}
		x.p.Await(changed)
	}
}

// serve reads the channel, and doesn't return. A manager asks for its children once it is told that it is active.
func (x *exchange) serve() {
	hasLaunched := x.p.IsSpreadChild
	for {
		m := x.channel.Receive()
		if m.Op == link.OpData {
			x.receive(m.Copy, m.Data)
			continue
		}
		x.change(func() {
			x.peers = m.Peers
			x.callsFail = m.CallsFail
		})
		if !hasLaunched {
			hasLaunched = true
			for _, shards := range x.p.books.spreadParts() {
				x.channel.Launch(shards)
			}
		}
	}
}

// receive checks that a stream's lines come once and in order, and acts on them.
func (x *exchange) receive(peer uint64, data []byte) {
	lines := bytes.Split(append(x.unfinished[peer], data...), []byte("\n"))
	x.unfinished[peer] = lines[len(lines)-1]
	for _, line := range lines[:len(lines)-1] {
		var number, request int
		var word string
		x.received[peer]++
		if _, err := fmt.Sscan(string(line), &number, &word, &request); err != nil || number != x.received[peer] {
			x.p.books.r.violate("line %d of a stream to the worker's process%s is %q",
				x.received[peer], describePart(x.p.Process), line)
		}
		if word == wordReply {
			x.change(func() { x.replied[request] = true })
			continue
		}
		x.p.Go(func() {
			// As in the add-on, the reply waits until the node has named the peer.
			x.await(func() bool { return x.has(peer) })
			if !x.p.IsSpreadChild {
				for _, shards := range x.p.books.spreadParts() {
					x.ask(shards)
				}
			}
			x.send(peer, wordReply, request)
		})
	}
}

// has reports whether a copy is a peer. The caller holds the mutex.
func (x *exchange) has(id uint64) bool {
	return slices.ContainsFunc(x.peers, func(peer link.Peer) bool { return peer.Copy == id })
}

// callAcrossShards returns true when the manager has the replies of all parts, and false if the call has to fail.
func (x *exchange) callAcrossShards() bool { return x.ask(fsm.ShardList{}) }

// ask returns when the process with some shards has replied; a manager has none. As the add-on does, it waits for such
// a process, and asks the next one if that goes. It gives up only if its node says so, so that the judge sees a hang.
func (x *exchange) ask(shards fsm.ShardList) (hasReplied bool) {
	var request int
	x.change(func() {
		x.requests++
		request = x.requests
	})
	for mustFail := false; !hasReplied && !mustFail; {
		var id uint64
		x.await(func() bool {
			for _, peer := range x.peers {
				if peer.Total == shards.Total && slices.Equal(peer.Shards, shards.IDs) {
					id = peer.Copy
				}
			}
			mustFail = x.callsFail
			return id != 0 || mustFail
		})
		if mustFail {
			break
		}
		x.send(id, wordRequest, request)
		x.await(func() bool {
			hasReplied = x.replied[request]
			return hasReplied || !x.has(id) || x.callsFail
		})
	}
	return hasReplied
}

func (x *exchange) send(peer uint64, word string, request int) {
	x.change(func() {
		x.sent[peer]++
		x.unsent = append(x.unsent, link.Message{Copy: peer, Data: fmt.Appendln(nil, x.sent[peer], word, request)})
	})
}

// write sends each line in two pieces, so that a stream grows while the nodes deliver it.
func (x *exchange) write() {
	for {
		var lines []link.Message
		x.await(func() bool {
			lines, x.unsent = x.unsent, nil
			return len(lines) > 0
		})
		for _, m := range lines {
			x.channel.Send(m.Copy, m.Data[:len(m.Data)/2])
			x.channel.Send(m.Copy, m.Data[len(m.Data)/2:])
		}
	}
}

// mayLackProcess reports whether a spread manager or one of its children may have been down or restarting at a time. A
// stop, an exec or a broken route is no reason for that. The caller holds w.mu.
func (w *workerBooks) mayLackProcess(at time.Time) bool {
	since := at.Add(-answerLimit)
	isRecent := func(t time.Time) bool { return t.After(since) && !t.After(at) }
	for _, s := range w.starts {
		if isRecent(s.launched) || (s.mayHaveCrashed() && isRecent(s.endedAt)) {
			return true
		}
	}
	w.r.mu.Lock()
	defer w.r.mu.Unlock()
	for _, x := range w.r.records {
		isHarmless := slices.ContainsFunc([]string{"worker-stop", "worker-exec", "route"}, func(prefix string) bool {
			return strings.HasPrefix(x.kind.name, prefix)
		})
		if !isHarmless && x.begun.Before(at) && x.end.After(since) {
			return true
		}
	}
	return false
}

// judgeCalls checks that no call across shards waits for answerLimit. That time begins anew when a process crashes, and
// doesn't pass while a node may be lost. The caller holds w.mu.
func (w *workerBooks) judgeCalls() {
	excuses := w.r.excusedSilences()
	for _, s := range w.starts {
		if s.mayHaveCrashed() {
			excuses = append(excuses, span{s.endedAt, s.endedAt})
		}
	}
	w.r.mu.Lock()
	for _, x := range w.r.records {
		if x.kind.losesNode() {
			excuses = append(excuses, span{x.begun, x.end})
		}
	}
	w.r.mu.Unlock()
	for job, runs := range w.runs {
		for _, run := range runs {
			if run.call.from.IsZero() {
				continue
			}
			if run.callHasFailed && !w.mayLackProcess(run.call.to) {
				w.r.violate("the call across shards of %s fails at %.1fs, though all processes have served",
					job, w.r.since(run.call.to))
			}
			wait := span{run.call.from, cmp.Or(run.call.to, run.start.endedAt, time.Now())}
			for _, s := range uncovered(wait, excuses) {
				if s.to.Sub(s.from) > answerLimit {
					w.r.violate("the call across shards of %s waits from %.1fs to %.1fs, though no process is lost",
						job, w.r.since(s.from), w.r.since(s.to))
				}
			}
		}
	}
}
