package consensus

import (
	"sync"

	"github.com/hashicorp/raft"
)

// pusher tells followers of a new commit index at once.
//
// Raft sends the commit index with the next AppendEntries. On an idle cluster that takes one or two commit timeouts,
// and short timeouts would cost CPU time constantly. A push is an empty AppendEntries right after a commit, and costs
// one message. It is safe because raft itself could have sent it: a push has the leader's term, follows an entry that
// the follower has acknowledged in that term, and its commit index isn't above that entry.
type pusher struct {
	w *wire
	// commit returns the commit index of this node.
	commit func() uint64
	// nudge holds one token if a push may be due.
	nudge chan struct{}

	mu    sync.Mutex
	peers map[raft.ServerID]*pushPeer
}

// pushPeer is what is known of a follower.
type pushPeer struct {
	target raft.ServerAddress
	// acked is the template of a push, without the commit index. Its PrevLogEntry is the newest entry that the follower
	// has acknowledged. Its Term is 0 if there is no such entry.
	acked raft.AppendEntriesRequest
	// told is the highest commit index that was sent in acked.Term.
	told uint64
	// busy counts the requests in flight. No push starts while there are any. When a request ends, answered checks
	// whether a push is due.
	busy int
}

func newPusher(w *wire, commit func() uint64) *pusher {
	return &pusher{w: w, commit: commit, nudge: make(chan struct{}, 1), peers: make(map[raft.ServerID]*pushPeer)}
}

// poke wakes run; it doesn't block.
func (p *pusher) poke() { notify(p.nudge) }

// sending records a request that raft is about to send.
func (p *pusher) sending(id raft.ServerID, target raft.ServerAddress, req *raft.AppendEntriesRequest) {
	p.mu.Lock()
	defer p.mu.Unlock()
	peer, ok := p.peers[id]
	if !ok {
		peer = &pushPeer{}
		p.peers[id] = peer
	}
	if req.Term != peer.acked.Term {
		peer.acked = raft.AppendEntriesRequest{}
		peer.told = 0
	}
	peer.target = target
	peer.told = max(peer.told, req.LeaderCommitIndex)
	peer.busy++
}

// answered records the response to one of raft's requests or to a push.
func (p *pusher) answered(
	id raft.ServerID, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse, err error,
) {
	p.mu.Lock()
	defer p.mu.Unlock()
	peer := p.peers[id]
	peer.busy--
	if err != nil || !resp.Success {
		peer.acked = raft.AppendEntriesRequest{}
		peer.told = 0
		return
	}
	at := req.PrevLogEntry
	term := req.PrevLogTerm
	if n := len(req.Entries); n > 0 {
		at = req.Entries[n-1].Index
		term = req.Entries[n-1].Term
	}
	// Keep what is known if a newer request has been answered before this one.
	if req.Term != peer.acked.Term || at >= peer.acked.PrevLogEntry {
		peer.acked = *req
		peer.acked.Entries = nil
		peer.acked.PrevLogEntry = at
		peer.acked.PrevLogTerm = term
	}
	if p.commit() > peer.told {
		p.poke()
	}
}

func (p *pusher) run() {
	for {
		select {
		case <-p.nudge:
		case <-p.w.done:
			return
		}
		for id, push := range p.due() {
			p.w.wg.Go(func() {
				var resp raft.AppendEntriesResponse
				err := p.w.NetworkTransport.AppendEntries(id, push.target, &push.req, &resp)
				p.answered(id, &push.req, &resp, err)
			})
		}
	}
}

type push struct {
	target raft.ServerAddress
	req    raft.AppendEntriesRequest
}

// due returns the pushes to send now, and marks them as in flight.
func (p *pusher) due() map[raft.ServerID]push {
	p.mu.Lock()
	defer p.mu.Unlock()
	commit := p.commit()
	out := make(map[raft.ServerID]push)
	for id, peer := range p.peers {
		upTo := min(commit, peer.acked.PrevLogEntry)
		if peer.acked.Term == 0 || peer.busy > 0 || upTo <= peer.told {
			continue
		}
		// The leadership must be checked after the commit index was read. A node that leads in this term now also led
		// in it then, so the index was committed in a log that agrees with the follower's.
		if !p.w.wanted(peer.acked.Term, id) {
			delete(p.peers, id)
			continue
		}
		req := peer.acked
		req.LeaderCommitIndex = upTo
		peer.told = upTo
		peer.busy++
		out[id] = push{peer.target, req}
	}
	return out
}
