package node

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/node/forget"
	"github.com/botnode/botnode/node/keys"
	"github.com/botnode/botnode/transport"
	"github.com/botnode/botnode/trust"
)

// ProposeRaw proposes an encoded command through this node.
func (n *Node) ProposeRaw(ctx context.Context, cmd []byte) (fsm.Result, error) {
	b, err := n.proposer.Propose(ctx, cmd)
	if err != nil {
		return fsm.Result{}, err
	}
	return fsm.DecodeResult(b)
}

// TakeSnapshot has raft take a snapshot, as it does once its log has grown.
func (n *Node) TakeSnapshot(ctx context.Context) error { return n.raft.Load().Snapshot(ctx) }

// Ask calls the node at addr, over the connection that stands if there is one.
func (n *Node) Ask(ctx context.Context, addr string) error {
	_, err := n.peers.AskReport(ctx, addr)
	return err
}

// StopForwarding makes the node answer as a version that can't pass requests on.
func (n *Node) StopForwarding() {
	n.transport.Handle(methodForward, func(context.Context, transport.Peer, []byte) ([]byte, error) {
		return nil, &transport.RemoteError{Code: transport.CodeUnknownMethod}
	})
}

// CallForward sends an encoded request to the node at addr, which is to pass it on.
func (n *Node) CallForward(ctx context.Context, addr, request string) error {
	_, err := n.transport.Call(ctx, addr, methodForward, []byte(request))
	return err
}

// Enrol has the node admit a machine of an id at addr with a join token, and
// returns the number of its enrolment.
func (n *Node) Enrol(ctx context.Context, token, id, addr string) (uint64, error) {
	t, err := trust.ParseJoinToken(token)
	if err != nil {
		return 0, err
	}
	r, err := trust.NewRequest(nil)
	if err != nil {
		return 0, err
	}
	g, err := n.keys.Grant(ctx, keys.Request{Token: t.ID, Secret: t.Secret, ID: id, CSR: r.CSR}, addr)
	if err != nil {
		return 0, err
	}
	k, err := trust.OpenKeychain(new(trust.Memory), id)
	if err == nil {
		err = k.Accept(r, g)
	}
	return k.Holder().Enrolment, err
}

// LoseKeys empties the part of a node's memory that is its trust.json.
func (m *Memory) LoseKeys() { m.trust = new(trust.Memory) }

// Decide proposes a command as the leader of a term, as package shard does.
func (n *Node) Decide(ctx context.Context, term uint64, cmd fsm.Command) error {
	generation := uint64(0)
	n.View(func(s *fsm.State) { generation = s.Generation })
	_, err := n.late.Lead(term, fsm.Encode(generation, cmd))(ctx)
	return err
}

// Term returns the term that this node leads, 0 for none.
func (n *Node) Term() uint64 {
	term, _ := n.raft.Load().Established()
	return term
}

// SetUp does what a node does first when it leads.
func (n *Node) SetUp(ctx context.Context) error {
	if !n.member.Leader().SetUp(ctx, n.Term()) {
		return errors.New("the cluster is not set up")
	}
	return nil
}

// AllowAllIntents makes the node believe that the flags of a bot's application allow every intent.
func (n *Node) AllowAllIntents(bot string) {
	n.intents[bot].Denied = func(context.Context) (discord.Intents, error) { return 0, nil }
}

// KnowNoRequests makes the node answer other nodes as a version does that lacks their requests' kinds.
func (n *Node) KnowNoRequests() { n.peers.Serve(nil) }

// ConfiguredAddrs returns the addresses in Raft's configuration, ordered by node.
func (n *Node) ConfiguredAddrs() (out []string) {
	servers := n.raft.Load().Servers()
	slices.SortFunc(servers, func(a, b consensus.Server) int { return strings.Compare(a.ID, b.ID) })
	for _, s := range servers {
		out = append(out, s.Addr)
	}
	return out
}

// Eraser returns an eraser like the node's own.
func (n *Node) Eraser() *forget.Eraser { return n.newEraser() }
