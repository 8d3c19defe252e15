package cluster

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/diagnostics/logthrottle"
	"github.com/botnode/botnode/transport"
)

// claim is a cluster's message to one of its members that now belongs to another cluster, for example because the
// member lost its disk and was started with --bootstrap again. Without claims both clusters would run the same bot, and
// answer everything twice.
type claim struct {
	Cluster string `json:"cluster"`          // the claiming cluster
	Member  string `json:"member"`           // the claimed node
	Addr    string `json:"addr"`             // the sender's address
	Quorum  bool   `json:"quorum,omitempty"` // a majority of the cluster's voters answers
	// Proofs show that the cluster has the tokens of its bots; see proof.
	Proofs [][]byte `json:"proofs,omitempty"`
}

// claimAnswer answers a claim.
type claimAnswer struct {
	Cluster string `json:"cluster"`            // the claimed node's cluster, or ""
	Paused  bool   `json:"founding,omitempty"` // that cluster is new and has run nothing yet
	// NotJoining says that the process doesn't wait to be admitted anywhere.
	NotJoining bool `json:"not_joining,omitempty"`
}

// proof returns an HMAC of the claim under a bot's token. It is valid only against the claimed node's cluster, whose id
// is against, and doesn't reveal the token.
func (c *claim) proof(token, against string) []byte {
	m := hmac.New(sha256.New, []byte(token))
	fields := []string{"botnode claim", c.Cluster, against, c.Member, c.Addr, strconv.FormatBool(c.Quorum)}
	m.Write([]byte(strings.Join(fields, "\x00")))
	return m.Sum(nil)
}

// claimCheck is how often a node looks for members that belong to another cluster.
const claimCheck = 200 * time.Millisecond

const (
	// How soon a node is claimed again: after claimSoon if it belongs to no cluster yet, after claimSeldom if its
	// answer shows no second cluster for another reason, and otherwise after claimEvery.
	claimEvery  = time.Second
	claimSoon   = claimCheck
	claimSeldom = 30 * time.Second
	// maxClaimBytes and maxClaimProofs bound the work that an unauthenticated claim can cause.
	maxClaimBytes  = 512
	maxClaimProofs = 64
	// claimTimeout bounds a claim, including its quorum check.
	claimTimeout = 3 * time.Second
	// standDownWindow is how long after its bootstrap a single-node cluster stands down for an older cluster. After
	// that time, operators have to decide which cluster stays.
	standDownWindow = time.Hour
	// rivalLasts is how long the status shows a cluster that has claimed this node.
	rivalLasts = 15 * time.Second
)

// Elsewhere is the cluster that a node really belongs to, although it has bootstrapped another.
type Elsewhere struct {
	Cluster string
	Addr    string // address of one of its nodes
}

// claims keeps two clusters from running one bot. A member that has lost its disk may bootstrap a new cluster at its
// next start. The old cluster's nodes find that member, and send it a claim. If the member's cluster is new, the member
// abandons it, which is called standing down. If both clusters have been in use, the operator is told.
type claims struct {
	o     *Options
	pause *bootstrapPause
	wg    sync.WaitGroup // claims that are being sent

	joining atomic.Bool // this process has asked to be admitted, and waits for the answer

	mu        sync.Mutex           // guards what follows; no other lock of this package is taken under it
	next      map[string]time.Time // earliest time of the next claim, by address
	rival     Elsewhere            // the last claimant that this node didn't stand down for
	rivalAt   time.Time
	elsewhere Elsewhere               // the cluster that this node has stood down for
	stoodDown chan struct{}           // closed when the node stands down
	logged    logthrottle.Log[string] // throttles the log of second clusters
}

// due reports whether a claim to addr is due, and if so schedules the next.
func (s *claims) due(addr string, now time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if now.Before(s.next[addr]) {
		return false
	}
	s.postpone(addr, now.Add(claimEvery))
	return true
}

// postpone delays the next claim to addr until at. mu is held.
func (s *claims) postpone(addr string, at time.Time) {
	if s.next == nil || len(s.next) > maxClaimed {
		s.next = make(map[string]time.Time)
	}
	s.next[addr] = at
}

// maxClaimed bounds the addresses that are remembered.
const maxClaimed = 1000

// follow claims members until ctx ends.
func (s *claims) follow(ctx context.Context) {
	pause.Every(ctx, claimCheck, func(time.Time) { s.claimMembers(ctx) })
}

// claimMembers claims the members of this node's cluster that belong to another one.
func (s *claims) claimMembers(ctx context.Context) {
	for _, m := range s.o.Raft.Servers() {
		addr, known := s.o.Peers.AddrOf(m.ID)
		if m.ID == s.o.Self.ID || !known {
			continue
		}
		refused := s.o.Transport.Refusal(addr)
		foreign := errors.Is(refused, transport.ErrWrongCluster) || errors.Is(refused, transport.ErrUntrusted)
		if foreign && s.due(addr, time.Now()) {
			s.wg.Go(func() { s.claim(ctx, addr, m.ID) })
		}
	}
}

// claim claims the node id at addr, if that node belongs to another cluster. The first message only asks for the node's
// cluster, since the proofs in the second message are made for that cluster.
func (s *claims) claim(ctx context.Context, addr, id string) {
	ctx, cancel := context.WithTimeout(ctx, claimTimeout)
	defer cancel()
	c := claim{Cluster: s.o.ClusterID.Get(), Member: id, Addr: s.o.Transport.Addr()}
	a, err := s.send(ctx, addr, c)
	if err != nil || a.Cluster == "" || a.Cluster == c.Cluster || c.Cluster == "" { // no sign of a second cluster
		s.mu.Lock()
		defer s.mu.Unlock()
		switch {
		case err == nil && a.Cluster == "":
			s.postpone(addr, time.Now().Add(claimSoon))
		case err == nil:
			s.postpone(addr, time.Now().Add(claimSeldom))
		}
		return
	}
	recent, end := context.WithTimeout(ctx, time.Second)
	defer end()
	c.Quorum = s.o.State.Sync(recent) == nil
	for _, token := range s.o.Bots.Tokens() {
		c.Proofs = append(c.Proofs, c.proof(token, a.Cluster))
	}
	_, _ = s.send(ctx, addr, c) // repeated later if needed
}

func (s *claims) send(ctx context.Context, addr string, c claim) (a claimAnswer, err error) {
	b, err := json.Marshal(c)
	if err != nil {
		return a, err
	}
	res, err := s.o.Transport.AskForeign(ctx, addr, b)
	if err != nil {
		return a, err
	}
	return a, json.Unmarshal(res, &a)
}

// handle answers a node of another cluster, and acts on its claim if that is valid.
//
// The claim may name an id other than this node's: a container that has lost its disk also has a new name. What counts
// is that this node has a member's address.
func (s *claims) handle(b []byte) []byte {
	var c claim
	mine := s.o.ClusterID.Get()
	if json.Unmarshal(b, &c) == nil && mine != "" && c.Cluster != "" && c.Cluster != mine && s.verify(&c, mine) {
		s.claimed(&c)
	}
	a := claimAnswer{Cluster: mine, Paused: mine != "" && s.pause.active(), NotJoining: !s.joining.Load()}
	out, _ := json.Marshal(a) // plain fields
	return out
}

// verify reports whether a claim comes from a cluster that has the token of one of this node's bots.
func (s *claims) verify(c *claim, mine string) bool {
	if len(c.Cluster)+len(c.Member)+len(c.Addr) > maxClaimBytes || len(c.Proofs) > maxClaimProofs {
		return false
	}
	for _, token := range s.o.Bots.Tokens() {
		want := c.proof(token, mine)
		if slices.ContainsFunc(c.Proofs, func(p []byte) bool { return hmac.Equal(p, want) }) {
			return true
		}
	}
	return false
}

// claimed stands down for the claiming cluster if this node's cluster is new and has no other node. Otherwise two
// clusters run one bot, and operators are told.
func (s *claims) claimed(c *claim) {
	if len(s.o.Raft.Servers()) < 2 && s.isNewEnoughToYield(c) {
		s.standDown(Elsewhere{Cluster: c.Cluster, Addr: c.Addr})
		return
	}
	if !c.Quorum {
		return // without a quorum, the claimant runs no bot
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.rival = Elsewhere{Cluster: c.Cluster, Addr: c.Addr}
	s.rivalAt = time.Now()
	at := logthrottle.Now()
	s.logged.Add(c.Cluster, func(int) {
		s.o.Log.Error("two clusters are running this bot, so each event is handled twice: stop one of the clusters",
			zap.String("code", "second_cluster"), zap.String("other_cluster", c.Cluster),
			zap.String("addr", c.Addr), at)
	})
}

// isNewEnoughToYield reports whether this node's cluster is so new that it gives way to a claim. A cluster that has run
// nothing gives way to any claim. One that has run its bots does so only within standDownWindow, and only to a cluster
// with a quorum.
func (s *claims) isNewEnoughToYield(c *claim) bool {
	if s.pause.active() {
		return true
	}
	return c.Quorum && time.Since(s.pause.bootstrappedAt()) < standDownWindow
}

// standDown stops this node's work for the cluster that it has bootstrapped.
func (s *claims) standDown(to Elsewhere) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.elsewhere != (Elsewhere{}) {
		return
	}
	s.elsewhere = to
	s.o.Log.Warn(
		"an existing cluster lists this node as a member, so this node is abandoning the new cluster that it created",
		zap.String("code", "stood_down"), zap.String("other_cluster", to.Cluster), zap.String("addr", to.Addr))
	s.o.Manager.Quiet()
	close(s.stoodDown)
}

// ask asks the node at addr which cluster it belongs to, without claiming it.
func (s *claims) ask(ctx context.Context, addr string) (claimAnswer, error) {
	return s.send(ctx, addr, claim{})
}

// HandleClaim answers a node of another cluster.
func (m *Member) HandleClaim(b []byte) []byte { return m.claims.handle(b) }

// StoodDown returns a channel that is closed when the node turns out to belong to an older cluster than the one that it
// has bootstrapped. The node does no more work then, and Elsewhere says which cluster it has to join.
func (m *Member) StoodDown() <-chan struct{} { return m.claims.stoodDown }

// Elsewhere returns the cluster that this node has stood down for.
func (m *Member) Elsewhere() Elsewhere {
	m.claims.mu.Lock()
	defer m.claims.mu.Unlock()
	return m.claims.elsewhere
}

// Rival returns a second cluster that runs this node's bots and has claimed the node recently.
func (m *Member) Rival() (Elsewhere, bool) {
	m.claims.mu.Lock()
	defer m.claims.mu.Unlock()
	return m.claims.rival, time.Since(m.claims.rivalAt) < rivalLasts
}

// ClusterAt returns the id of the cluster that the node at addr belongs to. It is like claims.ask, but also reaches a
// cluster that differs from this node's in whether it uses TLS.
func (m *Member) ClusterAt(ctx context.Context, addr string, useTLS bool) (string, error) {
	res, err := m.o.Transport.AskAnyCluster(ctx, addr, useTLS, []byte("{}")) // a claim of nothing
	if err != nil {
		return "", err
	}
	var a claimAnswer
	err = json.Unmarshal(res, &a)
	return a.Cluster, err
}
