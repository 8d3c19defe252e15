package cluster

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/json"
	"strings"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/node/peers"
)

// ForgetEnrolmentsAfter sets how long a node with a certificate has to be admitted.
func (m *Member) ForgetEnrolmentsAfter(grace time.Duration) { m.leader.grace.Store(int64(grace)) }

// AskToJoin asks the node at addr to decide on a joiner that knows some rules, and to admit it unless prepare is set.
func (m *Member) AskToJoin(ctx context.Context, addr, joiner string, rules uint64, prepare bool) error {
	req := peers.Request{Kind: "join", ID: joiner, Addr: "127.0.0.1:1", Incarnation: 1, Rules: rules, Prepare: prepare}
	_, err := m.o.Peers.Ask(ctx, addr, req)
	return err
}

// JoinRequest returns the request by which this process has asked to be admitted.
func (m *Member) JoinRequest() peers.Request {
	return peers.Request{
		Kind: "join", ID: m.o.Self.ID, Addr: m.o.Transport.Addr(), Incarnation: m.o.Self.Inc, Rules: fsm.KnownRules,
	}
}

// AskLeader sends a request to the leader.
func (m *Member) AskLeader(ctx context.Context, req peers.Request) error {
	_, err := m.o.Peers.AskLeader(ctx, req)
	return err
}

// RemoveFromRaft takes the first step of a node's removal, on the leader.
func (m *Member) RemoveFromRaft(ctx context.Context, id string) error {
	return m.o.Raft.Remove(ctx, id)
}

// Lists reports whether a node is in this one's Raft configuration.
func (m *Member) Lists(id string) bool { return m.o.Peers.IsMember(id) }

// Claimed gives this node a claim that was made with a bot's token. It spells the wire format out, and so pins it.
func (m *Member) Claimed(cluster, token string) {
	id, mac := m.o.Self.ID, hmac.New(sha256.New, []byte(token))
	mac.Write([]byte(strings.Join([]string{"botnode claim", cluster, m.o.ClusterID.Get(), id, "", "true"}, "\x00")))
	c := map[string]any{"cluster": cluster, "member": id, "quorum": true, "proofs": [][]byte{mac.Sum(nil)}}
	b, _ := json.Marshal(c) // plain fields
	m.HandleClaim(b)
}
