// Package keys (not public API) holds a node's certificate, the secret that all nodes share, and the authority that
// signs certificates. It keeps them in line with what the cluster agrees on, gives machines with a
// join token their certificates, and encrypts the snapshots of the state.
package keys

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/network/authlimit"
	"github.com/botnode/botnode/membership"
	"github.com/botnode/botnode/replica"
	"github.com/botnode/botnode/transport"
	"github.com/botnode/botnode/trust"
)

// ErrPlain is returned by Open and Enable if TLS is wanted and the directory's cluster has none.
var ErrPlain = errors.New("the data directory belongs to a cluster without TLS between its nodes. " +
	"To keep running without TLS, pass --insecure. To enable TLS on a single-node cluster, pass --cluster-tls " +
	"(docs/grow.md). If the other nodes do use TLS, this node has lost its trust.json: restore that file, " +
	"or remove the node from the cluster and join it again with an empty --data-dir and a join token")

// ErrGone is returned by node.New, and given to Options.Fatal, if the directory's cluster has TLS and
// the node's keys are gone: the node would serve the cluster's state to anybody.
var ErrGone = errors.New("the data directory belongs to a cluster with TLS between its nodes, " +
	"but this node's trust.json is missing: " +
	"restore the file. If you can't, remove the node from its cluster, " +
	"empty its --data-dir and join again with a join token")

// Options say whose keys they are, and where they are kept.
type Options struct {
	ID      string
	Storage trust.Storage
	// Wanted enables TLS for a node that has no certificate yet.
	Wanted bool
	// Explicit says that the operator has asked for TLS itself, not only for an address or a join that
	// needs it. Only then does an existing cluster get TLS: see Enable.
	Explicit  bool
	Replica   *replica.Replica
	ClusterID func() string
	// Former returns the advice for a node of the old cluster that this one was recovered
	// from. For any other cluster it returns "".
	Former func(cluster string) string
	// Now is the clock for renewals. A certificate made by a wrong clock would shut the node out.
	Now func() time.Time
	Log *zap.Logger
	// Fatal is called when the node must not go on.
	Fatal func(error)
}

// Node is what the keys need from their node, which is assembled after them.
type Node struct {
	Transport *transport.Transport
	Members   *membership.Membership
	Raft      *consensus.Raft
	HTTPAddr  string
	// FreeID prepares the enrolment of a machine, or returns an error if its id belongs to another one.
	// cluster is the one that the new machine already belongs to, or "".
	FreeID func(ctx context.Context, id, addr, cluster string) error
}

// Keys are a node's keys. Without TLS between the nodes there are none, and the
// Keychain is nil.
type Keys struct {
	*trust.Keychain
	o     Options
	state *replica.Replica
	node  Node
	wrong authlimit.Limiter // wrong join tokens, by address
	// sealed is an upper bound of the epoch of the secret that encrypts the node's snapshot. It is owned by Follow.
	sealed uint64
	named  bool // the certificate was made to fit this process's addresses; owned by Follow
	// nextRenewal is when RenewIfInvalid tries again. It is owned by Follow.
	nextRenewal time.Time
}

// Open opens a node's keys, if the node uses TLS to the others.
func Open(o Options) (*Keys, error) {
	chain, err := trust.OpenKeychain(o.Storage, o.ID)
	if err != nil {
		return nil, err
	}
	k := &Keys{o: o, state: o.Replica}
	switch {
	case !chain.Ready() && !o.Wanted:
		return k, nil
	case !chain.Ready() && o.ClusterID() != "" && !o.Explicit:
		return nil, ErrPlain
	}
	chain.Refuse = k.checkRevoked
	k.Keychain = chain
	_, k.sealed = chain.Secrets()
	return k, nil
}

// Attach connects the keys to their node, before the node starts.
func (k *Keys) Attach(n Node) error {
	k.node = n
	return k.useForGossip()
}

// Enabled reports whether the nodes speak TLS to each other.
func (k *Keys) Enabled() bool { return k.Keychain != nil }

// Ready reports whether this node has a certificate.
func (k *Keys) Ready() bool { return k.Enabled() && k.Keychain.Ready() }

// Lacking reports whether this node needs a certificate and has none yet.
func (k *Keys) Lacking() bool { return k.Enabled() && !k.Keychain.Ready() }

// Certificate returns this node's certificate with its chain; an error while it
// has none.
func (k *Keys) Certificate() (*tls.Certificate, error) {
	if !k.Enabled() {
		return nil, trust.ErrNoCertificate
	}
	return k.Keychain.Certificate()
}

// Missing reports whether the cluster has TLS and this node has no keys.
func (k *Keys) Missing() (yes bool) {
	k.state.View(func(s *fsm.State) { yes = !k.Ready() && s.Trust().Epoch != 0 })
	return yes
}

// checkRevoked refuses the certificates of nodes that were removed.
func (k *Keys) checkRevoked(h trust.Holder) error {
	if text := k.o.Former(h.ClusterID); text != "" {
		return errors.New(text)
	}
	revoked := false
	k.state.View(func(s *fsm.State) { revoked = s.Trust().Revoked(h.ID, h.Enrolment) })
	if revoked || k.HasEnded(h.Enrolment) {
		return fmt.Errorf("node %s was removed from the cluster, or another node took its id: "+
			"to join again, start the node with an empty --data-dir and a join token", h.ID)
	}
	return nil
}

// Credentials returns the node's credentials for the transport, or nil without TLS.
func (k *Keys) Credentials() transport.Credentials {
	if !k.Enabled() {
		return nil // not a nil *Keychain in an interface
	}
	return k.Keychain
}

// hosts are the names and addresses under which clients of the admin API may
// reach this node.
func (k *Keys) hosts() []string {
	out := []string{"localhost", "127.0.0.1", "::1"}
	for _, addr := range []string{k.node.Transport.Addr(), k.node.HTTPAddr} {
		host, _, err := net.SplitHostPort(addr)
		if err != nil || host == "" {
			continue
		}
		ip := net.ParseIP(host)
		wildcard := ip != nil && ip.IsUnspecified()
		if !wildcard && !slices.Contains(out, host) {
			out = append(out, host)
		}
	}
	return out
}

// useForGossip has gossip use the keys that this node holds.
func (k *Keys) useForGossip() error {
	if !k.Ready() {
		return nil
	}
	secrets, inUse := k.Secrets()
	var keys [][]byte
	for _, s := range slices.Backward(secrets) {
		switch {
		case s.Epoch == inUse:
			keys = slices.Insert(keys, 0, s.GossipKey())
		case k.gossips(s.Epoch):
			keys = append(keys, s.GossipKey())
		}
	}
	return k.node.Members.SetKeys(keys)
}

// gossips reports whether other nodes may be gossiping with an epoch's secret: during a rotation, the
// old and the new one.
func (k *Keys) gossips(epoch uint64) (yes bool) {
	k.state.View(func(s *fsm.State) {
		t := s.Trust()
		rotating := t.Next != 0
		newOrOld := epoch == t.Next || epoch+1 == t.Next
		yes = rotating && newOrOld
	})
	return yes
}

// Found creates the keys of the cluster that this node founds, that is, bootstraps.
func (k *Keys) Found(clusterID string) error {
	if !k.Enabled() {
		return nil
	}
	if err := k.Keychain.Found(clusterID, k.hosts(), time.Now()); err != nil {
		return err
	}
	return k.useForGossip()
}

// Establish brings a bootstrap node's authority into the replicated state.
func (k *Keys) Establish(ctx context.Context) error {
	if !k.Enabled() {
		return nil
	}
	c, pending := k.Founding()
	if !pending {
		return nil
	}
	res, err := k.state.Propose(ctx, &fsm.InitCA{
		Node: k.o.ID, Authority: fsm.Authority{Epoch: 1, Cert: c.Cert, Key: c.SealedKey}, NotAfter: c.NotAfter,
	})
	switch {
	case err != nil:
		return err
	case res.Code != fsm.OK && res.Code != fsm.Old:
		return errors.New(res.Msg)
	}
	return k.Founded()
}
