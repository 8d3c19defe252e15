// Package claim keeps two clusters from running one bot. A node that has lost its disk may found a new
// cluster at its next start, although it is a member of the old one. The old cluster's nodes find it
// and claim it. If its cluster is new, the node abandons that cluster. If both clusters have been in
// use, the operator is told.
package claim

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
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/internal/pause"
	"github.com/botnode/botnode/internal/seldom"
	"github.com/botnode/botnode/replica"
	"github.com/botnode/botnode/transport"
)

// claim is the message to a member that now belongs to another cluster, for example because it lost its
// disk and was started with --bootstrap again. Both clusters then run the same bot, and answer
// everything twice.
type claim struct {
	Cluster string `json:"cluster"`          // the claiming cluster
	Member  string `json:"member"`           // the claimed node
	Addr    string `json:"addr"`             // the sender's address
	Quorum  bool   `json:"quorum,omitempty"` // a majority of the cluster's voters answers
	// Proofs show that the cluster has the tokens of its bots; see proof.
	Proofs [][]byte `json:"proofs,omitempty"`
}

// Answer answers a claim.
type Answer struct {
	Cluster  string `json:"cluster"`            // the claimed node's cluster, or ""
	Founding bool   `json:"founding,omitempty"` // that cluster is new and has run nothing
}

// proof is an HMAC under a bot's token. It is valid against one claimed cluster only, and doesn't
// reveal the token.
func (c *claim) proof(token, against string) []byte {
	m := hmac.New(sha256.New, []byte(token))
	m.Write([]byte(strings.Join([]string{"botnode claim", c.Cluster, against, c.Member, c.Addr, strconv.FormatBool(c.Quorum)}, "\x00")))
	return m.Sum(nil)
}

// look is how often a node looks for members that belong to another cluster.
const look = 200 * time.Millisecond

const (
	// How soon a node is claimed again: claimEvery if it doesn't stand down, claimSoon if it
	// belongs to no cluster yet, and claimSeldom if it refuses for another reason.
	claimEvery  = time.Second
	claimSoon   = look
	claimSeldom = 30 * time.Second
	// claimWords and claimProofs bound the work that an unauthenticated claim can cause.
	claimWords  = 512
	claimProofs = 64
	// claimTimeout bounds a claim, including its quorum check.
	claimTimeout = 3 * time.Second
	// freshFor is how long after its founding a single-node cluster stands down for an older one. After
	// that, operators decide.
	freshFor = time.Hour
	// rivalLasts is how long the status shows a cluster that has claimed this node.
	rivalLasts = 15 * time.Second
)

// Elsewhere is the cluster that a node really belongs to, although it has founded another.
type Elsewhere struct {
	Cluster string
	Addr    string // address of one of its nodes
}

// Options configure Claims.
type Options struct {
	ID        string
	ClusterID func() string
	State     *replica.Replica
	Transport *transport.Transport
	Raft      *consensus.Raft
	// Tokens returns this node's bot tokens.
	Tokens func() []string
	Node   Node
	Log    *zap.Logger
}

// Node is what Claims needs from its node.
type Node interface {
	// AddrOf returns where another node is reached.
	AddrOf(id string) (string, bool)
	// Held reports whether the cluster that this node has founded is still waiting to run its bots.
	Held() bool
	// FoundedAt returns when this process founded a cluster, or the zero time.
	FoundedAt() time.Time
	// Quiet stops the node's work for its bots.
	Quiet()
}

// Claims sends this node's claims and answers those of other clusters.
type Claims struct {
	o  Options
	wg sync.WaitGroup

	mu        sync.Mutex           // guards what follows
	next      map[string]time.Time // earliest time of the next claim, by address
	rival     Elsewhere            // the last claimant that this node didn't stand down for
	rivalAt   time.Time
	elsewhere Elsewhere          // the cluster that this node has stood down for
	standDown chan struct{}      // closed when the node stands down
	told      seldom.Log[string] // throttles the log of second clusters
}

// New returns the claims of a node.
func New(o Options) *Claims { return &Claims{o: o, standDown: make(chan struct{})} }

// Close waits for claims that are under way.
func (s *Claims) Close() error {
	s.wg.Wait()
	s.told.Close()
	return nil
}

// may reports whether a claim to addr is due, and if so schedules the next.
func (s *Claims) may(addr string, now time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if now.Before(s.next[addr]) {
		return false
	}
	s.postpone(addr, now.Add(claimEvery))
	return true
}

// postpone delays the next claim to addr until at. mu is held.
func (s *Claims) postpone(addr string, at time.Time) {
	if s.next == nil || len(s.next) > maxClaimed {
		s.next = make(map[string]time.Time)
	}
	s.next[addr] = at
}

// maxClaimed bounds the addresses that are remembered.
const maxClaimed = 1000

// Follow claims members until ctx ends.
func (s *Claims) Follow(ctx context.Context) {
	pause.Every(ctx, look, func(time.Time) { s.claimMembers(ctx) })
}

// claimMembers claims the members of this node's cluster that belong to another one.
func (s *Claims) claimMembers(ctx context.Context) {
	for _, m := range s.o.Raft.Servers() {
		addr, known := s.o.Node.AddrOf(m.ID)
		if m.ID == s.o.ID || !known {
			continue
		}
		refused := s.o.Transport.Refusal(addr)
		foreign := errors.Is(refused, transport.ErrWrongCluster) || errors.Is(refused, transport.ErrUntrusted)
		if foreign && s.may(addr, time.Now()) {
			s.wg.Go(func() { s.claim(ctx, addr, m.ID) })
		}
	}
}

// claim claims the node id at addr, if it belongs to another cluster.
func (s *Claims) claim(ctx context.Context, addr, id string) {
	ctx, cancel := context.WithTimeout(ctx, claimTimeout)
	defer cancel()
	c := claim{Cluster: s.o.ClusterID(), Member: id, Addr: s.o.Transport.Addr()}
	a, err := s.tell(ctx, addr, c)
	if err != nil || a.Cluster == "" || a.Cluster == c.Cluster || c.Cluster == "" {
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
	for _, token := range s.o.Tokens() {
		c.Proofs = append(c.Proofs, c.proof(token, a.Cluster))
	}
	_, _ = s.tell(ctx, addr, c) // repeated later if needed
}

func (s *Claims) tell(ctx context.Context, addr string, c claim) (a Answer, err error) {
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

// Handle answers a node of another cluster.
//
// The claim may name an id other than this node's: a container that has lost its disk also has a new
// name. What counts is that this node has a member's address.
func (s *Claims) Handle(b []byte) []byte {
	var c claim
	mine := s.o.ClusterID()
	if json.Unmarshal(b, &c) == nil && mine != "" && c.Cluster != "" && c.Cluster != mine && s.proven(&c, mine) {
		s.claimed(&c)
	}
	out, _ := json.Marshal(Answer{Cluster: mine, Founding: mine != "" && s.o.Node.Held()}) // plain fields
	return out
}

// proven reports whether a claim comes from a cluster that has the token of one of this node's bots.
func (s *Claims) proven(c *claim, mine string) bool {
	if len(c.Cluster)+len(c.Member)+len(c.Addr) > claimWords || len(c.Proofs) > claimProofs {
		return false
	}
	for _, token := range s.o.Tokens() {
		want := c.proof(token, mine)
		if slices.ContainsFunc(c.Proofs, func(p []byte) bool { return hmac.Equal(p, want) }) {
			return true
		}
	}
	return false
}

// claimed stands down for the claiming cluster if this node's cluster is new and has no other node.
// Otherwise two clusters run one bot, and operators are told.
func (s *Claims) claimed(c *claim) {
	fresh := c.Quorum && time.Since(s.o.Node.FoundedAt()) < freshFor
	if len(s.o.Raft.Servers()) < 2 && (s.o.Node.Held() || fresh) {
		s.StandDown(Elsewhere{Cluster: c.Cluster, Addr: c.Addr})
		return
	}
	if !c.Quorum {
		return // without a quorum, the claimant runs no bot
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.rival, s.rivalAt = Elsewhere{Cluster: c.Cluster, Addr: c.Addr}, time.Now()
	at := seldom.Now()
	s.told.Add(c.Cluster, func(int) {
		s.o.Log.Error("two clusters run this bot, and each event is handled twice: end one of them",
			zap.String("code", "second_cluster"), zap.String("other_cluster", c.Cluster),
			zap.String("addr", c.Addr), at)
	})
}

// StandDown stops this node's work for the cluster that it has founded.
func (s *Claims) StandDown(to Elsewhere) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.elsewhere != (Elsewhere{}) {
		return
	}
	s.elsewhere = to
	s.o.Log.Warn("this node belongs to another cluster: the one that it has made stands down",
		zap.String("code", "stood_down"), zap.String("other_cluster", to.Cluster), zap.String("addr", to.Addr))
	s.o.Node.Quiet()
	close(s.standDown)
}

// StoodDown is closed when the node turns out to belong to an older cluster than the
// one that it has founded. It does nothing more then, and Elsewhere says where to join.
func (s *Claims) StoodDown() <-chan struct{} { return s.standDown }

// Elsewhere returns the cluster that this node has stood down for.
func (s *Claims) Elsewhere() Elsewhere {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.elsewhere
}

// Rival returns a second cluster that runs this node's bots and has claimed the node recently.
func (s *Claims) Rival() (Elsewhere, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.rival, time.Since(s.rivalAt) < rivalLasts
}

// Ask asks the node at addr which cluster it belongs to, without claiming it.
func (s *Claims) Ask(ctx context.Context, addr string) (Answer, error) {
	return s.tell(ctx, addr, claim{})
}

// ClusterAt is Ask for a cluster that may differ from this node's in whether it uses TLS. It returns
// that cluster's id.
func (s *Claims) ClusterAt(ctx context.Context, addr string, useTLS bool) (string, error) {
	res, err := s.o.Transport.AskAnyCluster(ctx, addr, useTLS, []byte("{}")) // a claim of nothing
	if err != nil {
		return "", err
	}
	var a Answer
	err = json.Unmarshal(res, &a)
	return a.Cluster, err
}
