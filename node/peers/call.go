package peers

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/botnode/botnode/transport"
)

// Two followers may lose the route between them while both reach the leader. The cluster then works, so nothing moves
// away from either. Their requests to each other go through the leader for as long as they have no link.

// The codes of HandleForward's own errors.
const (
	codeNotForwarded   = "not_forwarded"   // the request wasn't passed on
	codeUnknownOutcome = "unknown_outcome" // it was passed on, and no answer came
)

// Call asks another node.
func (p *Peers) Call(ctx context.Context, id string, m transport.Method, msg []byte) ([]byte, error) {
	addr, ok := p.Reach(id)
	if !ok {
		return nil, errors.New("the address of node " + id + " is not known")
	}
	return p.call(ctx, addr, m, msg)
}

// CallWhileLinked is Call for a request that may be repeated. It fails as soon as the link that carries the request
// goes down, so that the repeat can take another way.
func (p *Peers) CallWhileLinked(ctx context.Context, id string, m transport.Method, msg []byte) ([]byte, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if l := p.links.get(p.firstHop(id, m)); l.isUp {
		stop := context.AfterFunc(l.life, cancel)
		defer stop()
	}
	return p.Call(ctx, id, m, msg)
}

// firstHop returns the node to which a request for the node id is sent: that node, or the leader.
func (p *Peers) firstHop(id string, m transport.Method) string {
	r := p.o.Raft()
	if id == "" || id == p.o.ID || r == nil || p.Links(id) || !slices.Contains(p.o.Forwardable, m) {
		return id
	}
	if leader := r.Leader(); leader.Known && p.Links(leader.ID) {
		return leader.ID
	}
	return id
}

// call sends a request to an address. Only an address from Reach names its node, and can be reached through the leader.
func (p *Peers) call(ctx context.Context, addr string, m transport.Method, msg []byte) ([]byte, error) {
	id, _ := transport.Target(addr)
	leader := p.firstHop(id, m)
	if leader == id {
		return p.o.Transport.Call(ctx, addr, m, msg)
	}
	leaderAddr, _ := p.Reach(leader) // it has a link, and so an address
	answer, err := p.o.Transport.Call(ctx, leaderAddr, p.o.Forward, encodeForward(id, m, msg))
	code := ""
	if remote := new(transport.RemoteError); errors.As(err, &remote) {
		code = remote.Code
	}
	if code == codeUnknownOutcome {
		return nil, fmt.Errorf("%w: node %s, asked through node %s", transport.ErrUnknownOutcome, id, leader)
	}
	hadNoEffect := code == codeNotForwarded || errors.Is(err, transport.ErrUnreachable)
	if !hadNoEffect {
		return answer, err
	}
	answer, err = p.o.Transport.Call(ctx, addr, m, msg) // the node may have just started
	if errors.Is(err, transport.ErrUnreachable) || errors.Is(err, transport.ErrUnknownOutcome) {
		err = fmt.Errorf("no route from node %s to node %s, directly or through the leader: %w", p.o.ID, id, err)
	}
	return answer, err
}

// HandleForward passes a member's request on to the node that it names, and returns that node's answer.
func (p *Peers) HandleForward(ctx context.Context, from transport.Peer, request []byte) ([]byte, error) {
	id, m, msg, ok := decodeForward(request)
	// Links is false for all nodes until Raft is open, which IsMember needs.
	if !ok || !slices.Contains(p.o.Forwardable, m) || !p.Links(id) || !p.IsMember(from.ID) {
		return nil, &transport.RemoteError{Code: codeNotForwarded}
	}
	addr, _ := p.Reach(id)
	answer, err := p.o.Transport.Call(ctx, addr, m, msg)
	switch {
	case errors.Is(err, transport.ErrUnreachable):
		return nil, &transport.RemoteError{Code: codeNotForwarded}
	case errors.Is(err, transport.ErrUnknownOutcome):
		return nil, &transport.RemoteError{Code: codeUnknownOutcome}
	}
	return answer, err
}

// encodeForward returns the request for the leader: method[1] len[1] id msg.
func encodeForward(id string, m transport.Method, msg []byte) []byte {
	return slices.Concat([]byte{byte(m), byte(len(id))}, []byte(id), msg)
}

func decodeForward(request []byte) (id string, m transport.Method, msg []byte, ok bool) {
	if len(request) < 2 {
		return "", 0, nil, false
	}
	end := 2 + int(request[1])
	if len(request) < end {
		return "", 0, nil, false
	}
	return string(request[2:end]), transport.Method(request[0]), request[end:], true
}
