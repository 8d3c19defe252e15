package forward

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/internal/base/pause"
)

// Acceptor receives, on the leader, the entries of other nodes' proposers. It proposes each node's entries in the order
// in which they were sent, although requests may overtake each other.
type Acceptor struct {
	raft   *consensus.Raft
	encode func(any) []byte

	mu      sync.Mutex
	senders map[string]*sender
}

// NewAcceptor makes an acceptor that encodes results with encode.
func NewAcceptor(r *consensus.Raft, encode func(any) []byte) *Acceptor {
	return &Acceptor{raft: r, encode: encode, senders: make(map[string]*sender)}
}

// heldMax bounds the entries of one sender that wait for an earlier one.
const heldMax = 64

// acceptTimeout bounds the leader's work on one request for an index. The sender's deadline is usually shorter.
const acceptTimeout = 30 * time.Second

// sender is what the acceptor knows of the entries that one node sends: see position. next is the sequence number of
// the entry to propose next, and held has the entries that have arrived too early.
//
// Invariant: held has only entries of the current stream, and all are above next.
type sender struct {
	mu      pause.Mutex // held while an entry is proposed, which waits if raft's queue is full
	session uint64
	stream  uint64
	next    uint64
	held    map[uint64]heldEntry
	// former holds the sender's earlier sessions. A late request from a dead process may still be read from its
	// connection, and must not end the current stream.
	former map[uint64]bool
}

type heldEntry struct {
	entry  []byte
	reply  func([]byte, error)
	shared bool
}

// Handle answers a request of the node from, whose id is authenticated. It blocks only while raft's queue is full.
// reply is called exactly once, at any time, on any goroutine. Handle keeps a part of req, so the caller must not reuse
// it.
func (a *Acceptor) Handle(from string, req []byte, reply func([]byte, error)) {
	if len(req) == 0 {
		reply(nil, errForward)
		return
	}
	switch req[0] {
	case askEntry, askShared:
		p, entry, err := decodeEntry(req[1:])
		if err != nil {
			reply(nil, err)
			return
		}
		a.sender(from).accept(p, heldEntry{entry, reply, req[0] == askShared}, a.propose)
	case askIndex:
		a.readIndex(reply)
	default:
		reply(nil, fmt.Errorf("%w: unknown request type %d", errForward, req[0]))
	}
}

func (a *Acceptor) sender(id string) *sender {
	a.mu.Lock()
	defer a.mu.Unlock()
	s, ok := a.senders[id]
	if !ok {
		s = newSender()
		a.senders[id] = s
	}
	return s
}

func newSender() *sender {
	return &sender{held: make(map[uint64]heldEntry), former: make(map[uint64]bool)}
}

// accept proposes e if it is the next entry of its stream, followed by the held entries that waited for e. If e has
// come too early, accept holds it.
func (s *sender) accept(p position, e heldEntry, propose func(heldEntry)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.former[p.session] {
		refuse(e)
		return
	}
	if p.session != s.session || p.stream > s.stream {
		s.begin(p)
	}
	switch {
	case p.stream < s.stream || p.seq < s.next || len(s.held) >= heldMax:
		refuse(e)
		return
	case p.seq > s.next:
		if old, twice := s.held[p.seq]; twice {
			refuse(old)
		}
		s.held[p.seq] = e
		return
	}
	propose(e)
	s.next++
	for {
		e, ok := s.held[s.next]
		if !ok {
			return
		}
		delete(s.held, s.next)
		propose(e)
		s.next++
	}
}

// begin starts a stream. It rejects the held entries of the previous stream, which will never be next.
func (s *sender) begin(p position) {
	for _, e := range s.held {
		refuse(e)
	}
	clear(s.held)
	if p.session != s.session && s.stream > 0 {
		s.former[s.session] = true
	}
	s.session = p.session
	s.stream = p.stream
	s.next = 0
}

// refuse answers that the entry was not appended. Call it only for an entry that wasn't proposed.
func refuse(e heldEntry) { e.reply([]byte{gotNotLeader}, nil) }

// propose hands an entry to raft, and replies to the entry's sender once the outcome is known.
func (a *Acceptor) propose(e heldEntry) {
	f := propose(a.raft, e.entry, e.shared)
	answer := func(context.Context) {
		index, res, err := f.Result()
		if err != nil {
			e.reply(encodeOutcome(0, nil, err), nil)
			return
		}
		e.reply(encodeOutcome(index, a.encode(res), nil), nil)
	}
	if !a.raft.Go(answer) {
		refuse(e) // the node is closed, so Propose refused as well
	}
}

func propose(r *consensus.Raft, entry []byte, shared bool) *consensus.Future {
	if shared {
		return r.ProposeShared(entry)
	}
	return r.Propose(entry)
}

// readIndex answers a request for a linearizable index.
func (a *Acceptor) readIndex(reply func([]byte, error)) {
	ok := a.raft.Go(func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, acceptTimeout)
		defer cancel()
		index, err := a.raft.LinearizableIndex(ctx)
		reply(encodeOutcome(index, nil, err), nil)
	})
	if !ok {
		reply([]byte{gotNotLeader}, nil)
	}
}
