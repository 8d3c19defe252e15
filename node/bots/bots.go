// Package bots (not public API) is a node's side of Discord's REST API, for each bot of its program: the
// token, the client, and the limiter that keeps Discord's limits together with those of
// the other nodes.
package bots

import (
	"context"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/node/keys"
	"github.com/botnode/botnode/replica"
	"github.com/botnode/botnode/transport"
)

// Spec is a bot as the node's program and flags describe it.
type Spec struct {
	Name  string
	Token string     // "" if the cluster supplies it
	Seed  fsm.Config // used until the cluster has a configuration
}

// Options configure the bots of a node.
type Options struct {
	Self    fsm.NodeRef
	Version string // for the header User-Agent
	Bots    []Spec
	State   *replica.Replica
	Keys    *keys.Keys
	Node    Node
	// Limits is the transport's method by which the nodes' rate limiters call each other.
	Limits transport.Method
	// Wall reads the clock by which events get their age.
	Wall func() time.Time
	// Dial is nil for the machine's own network.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
	// Held returns an error while no request may be sent. May be nil.
	Held func() error
	// NoRoutePauses is passed on as rest.Options.NoPauses.
	NoRoutePauses bool
	// OnAnswer is called for each request to Discord. May be nil.
	OnAnswer func(bot string, status int, took, waited time.Duration)
	Log      *zap.Logger
}

// Node is what the bots need of the node that they are on.
type Node interface {
	// Fresh reports whether a leader has answered the node recently.
	Fresh() bool
	// Leader returns the leader that the node knows.
	Leader() consensus.Leader
	// Alone reports whether the cluster has no other node.
	Alone() bool
	// Call asks another node.
	Call(ctx context.Context, id string, m transport.Method, msg []byte) ([]byte, error)
	// OtherReachesDiscord reports whether Bots.TryDiscord succeeds on some other node.
	OtherReachesDiscord(ctx context.Context, bot string) bool
	// TokenReplaced is called when a bot's token has changed.
	TokenReplaced(bot string)
}

// Bots are the bots of a node's program. All methods are safe for concurrent use.
type Bots struct {
	o     Options
	all   []*Bot // in the order of Options
	named map[string]*Bot
}

// Bot holds one bot's token, REST client and limiter.
type Bot struct {
	Spec
	bots   *Bots
	sealed sealedToken
	asking chan struct{} // capacity 1: full while the gateway's address is looked up

	gateway     atomic.Pointer[gatewayAddress] // nil until Discord has given one
	unreachable atomic.Pointer[string]         // why the node can't reach Discord, or nil
	way         way

	mu      sync.Mutex // guards what follows
	trip    *rest.RoundTripper
	limiter *rest.Cluster // nil until it is needed
	api     string
}

// New returns the bots of a node. It sends no requests.
func New(o Options) *Bots {
	a := &Bots{o: o, named: make(map[string]*Bot)}
	for _, s := range o.Bots {
		b := &Bot{Spec: s, bots: a, asking: make(chan struct{}, 1)}
		a.all = append(a.all, b)
		a.named[s.Name] = b
	}
	return a
}

// Close closes the bots' clients.
func (a *Bots) Close() error {
	for _, b := range a.all {
		b.close()
	}
	return nil
}

func (b *Bot) close() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.trip != nil {
		b.trip.Close()
	}
	if b.limiter != nil {
		b.limiter.Close()
	}
}

// Bot returns the named bot, or nil if the program doesn't have it.
func (a *Bots) Bot(name string) *Bot { return a.named[name] }

// Usage sums up the bots' use of Discord's REST API.
type Usage struct {
	Requests map[string]uint64 // by bot, the requests of this node since its start
	Refused  map[string]string // by bot, why Discord refuses it; nil if it refuses none
}

// Usage returns the bots' use so far.
func (a *Bots) Usage() (u Usage) {
	u.Requests = make(map[string]uint64, len(a.all))
	for _, b := range a.all {
		u.Requests[b.Name] = b.requests()
		if why := b.refusal(); why != "" {
			if u.Refused == nil {
				u.Refused = make(map[string]string)
			}
			u.Refused[b.Name] = why
		}
	}
	return u
}

func (b *Bot) requests() uint64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.trip == nil {
		return 0
	}
	return uint64(b.trip.Stats().Requests)
}

// Invalid returns the bot's count of invalid requests on all nodes, as far as this node knows it.
func (b *Bot) Invalid() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.trip == nil {
		return 0
	}
	s := b.trip.Stats()
	return s.Invalid + s.Others
}

// Bans returns when Cloudflare's bans of this node end, by bot and route.
func (a *Bots) Bans() map[string]map[string]time.Time {
	return askEachBot(a, (*rest.RoundTripper).Bans)
}

// Delayed returns the requests that have waited inside this node for at least the time least, by bot and cause.
func (a *Bots) Delayed(least time.Duration) map[string]map[rest.Cause]rest.Delayed {
	return askEachBot(a, func(t *rest.RoundTripper) map[rest.Cause]rest.Delayed { return t.Delayed(least) })
}

// Failing returns the routes on which this node's requests have failed for at least the time least, by bot.
func (a *Bots) Failing(least time.Duration) map[string]map[string]rest.Failing {
	return askEachBot(a, func(t *rest.RoundTripper) map[string]rest.Failing { return t.Failing(least) })
}

// askEachBot returns a fact about the requests of each bot that has made any, by bot.
func askEachBot[T any](a *Bots, ask func(*rest.RoundTripper) T) map[string]T {
	facts := make(map[string]T, len(a.all))
	for _, b := range a.all {
		b.mu.Lock()
		trip := b.trip
		b.mu.Unlock()
		if trip != nil {
			facts[b.Name] = ask(trip)
		}
	}
	return facts
}

// Limited returns how many of the bot's requests wait for a rate limit on this node, and how often
// Discord has answered 429, by the limit's scope.
func (b *Bot) Limited() (waiting int64, by map[string]int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.trip == nil {
		return 0, nil
	}
	s := b.trip.Stats()
	by = make(map[string]int64)
	for scope, times := range s.Limited {
		if times > 0 {
			by[string(scope)] = times
		}
	}
	return s.Waiting, by
}

// Client returns the rate-limited transport for Discord's API, and the API's base URL.
func (b *Bot) Client() (http.RoundTripper, string, error) { return b.client() }

// reconfigure applies the configured rate limit and API address to later requests.
func (b *Bot) reconfigure() error {
	b.mu.Lock()
	none := b.trip == nil
	b.mu.Unlock()
	if none {
		return nil // the first request will read the configuration
	}
	_, _, err := b.client()
	return err
}
