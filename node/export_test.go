package node

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/node/keys"
	"github.com/botnode/botnode/node/peers"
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

// AdmitNobody is what a stop begins with.
func (n *Node) AdmitNobody(ctx context.Context) { n.gate.Close(ctx) }

// Leaves is how many leaves and stops are under way.
func (n *Node) Leaves() int32 { return n.leaver.UnderWay() }

// TakeSnapshot has raft take a snapshot, as it does once its log has grown.
func (n *Node) TakeSnapshot(ctx context.Context) error { return n.raft.Load().Snapshot(ctx) }

// Ask calls the node at addr, over the connection that stands if there is one.
func (n *Node) Ask(ctx context.Context, addr string) error {
	_, err := n.peers.AskReport(ctx, addr)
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

// ForgetEnrolmentsAfter sets how long a machine with a certificate has to be admitted.
func (n *Node) ForgetEnrolmentsAfter(grace time.Duration) { n.leader.SetGrace(grace) }

// EnrolOnly gets the node a certificate from the node at peer, as a join does first.
func (n *Node) EnrolOnly(ctx context.Context, peer, token string) error {
	return n.keys.Enrol(ctx, peer, token)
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

// AskToJoin asks the node at addr to decide on a joiner that says it knows some rules,
// and to admit it unless it is only asked.
func (n *Node) AskToJoin(ctx context.Context, addr, joiner string, rules uint64, prepare bool) error {
	_, err := n.peers.Ask(ctx, addr, peers.Request{Kind: "join", ID: joiner, Addr: "127.0.0.1:1", Incarnation: 1, Rules: rules, Prepare: prepare})
	return err
}

// ConfiguredAddrs returns the addresses in the cluster's configuration, by node.
func (n *Node) ConfiguredAddrs() (out []string) {
	servers := n.raft.Load().Servers()
	slices.SortFunc(servers, func(a, b consensus.Server) int { return strings.Compare(a.ID, b.ID) })
	for _, s := range servers {
		out = append(out, s.Addr)
	}
	return out
}

// Claimed has this node hear a claim that was made with a bot's token.
func (n *Node) Claimed(cluster, token string) {
	m := hmac.New(sha256.New, []byte(token))
	m.Write([]byte(strings.Join([]string{"botnode claim", cluster, n.ClusterID(), n.o.ID, "", "true"}, "\x00")))
	b, _ := json.Marshal(map[string]any{"cluster": cluster, "member": n.o.ID, "quorum": true, "proofs": [][]byte{m.Sum(nil)}}) // plain fields
	n.claims.Handle(b)
}

// SetUp does what a node does first when it leads.
func (n *Node) SetUp(ctx context.Context) error {
	if !n.leader.SetUp(ctx, n.Term()) {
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
