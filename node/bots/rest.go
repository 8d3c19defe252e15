package bots

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/shard"
)

// config returns the bot's replicated configuration, or its seed until the cluster has one.
func (b *Bot) config() fsm.Config {
	config := b.Seed
	b.bots.o.State.View(func(s *fsm.State) {
		if have := s.Bot(b.Name); have != nil {
			config = have.Config
		}
	})
	return config
}

// client returns the transport for the API that the replicated configuration names.
func (b *Bot) client() (*rest.RoundTripper, string, error) {
	config := b.config()
	api := config.API
	limit := globalLimit(&config)
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.limiter == nil {
		// One limiter for the life of the process, even if the API changes: the other nodes keep
		// account of its requests and its slots.
		b.limiter = rest.NewCluster(rest.ClusterOptions{
			Self: rest.Member{ID: b.bots.o.Self.ID, Inc: b.bots.o.Self.Inc}, Peers: peers{b.bots, b.Name},
			GlobalPerSecond: limit,
			Logger:          b.bots.o.Log.Named("rest").With(zap.String("bot", b.Name)),
		})
		b.limiter.SetLeader(b.bots.leader())
	}
	b.limiter.SetGlobalPerSecond(limit)
	if b.trip != nil && b.api == api {
		return b.trip, api, nil
	}
	trip, err := rest.New(rest.Options{
		BaseURL: api, Dial: b.bots.o.Dial, Token: b.TokenNow,
		Limiter:     b.limiter,
		UserAgent:   discord.UserAgent(b.bots.o.Version),
		Off:         b.bots.o.Held,
		Permissions: b.permissions,
		Memory:      memory{b.bots, b.Name},
		NoPauses:    b.bots.o.NoRoutePauses,
		Wall:        b.bots.o.Wall,
		Gate: func(context.Context) error {
			if !b.bots.o.Node.Fresh() {
				return shard.ErrNotFresh
			}
			return nil
		},
		OnAnswer: func(status int, took, waited time.Duration) {
			if b.bots.o.OnAnswer != nil {
				b.bots.o.OnAnswer(b.Name, status, took, waited)
			}
		},
		Logger: b.bots.o.Log.Named("rest"),
	})
	if err != nil {
		return nil, "", err
	}
	if b.trip != nil {
		b.trip.Close()
	}
	b.trip = trip
	b.api = api
	return trip, api, nil
}

// globalLimit returns the most requests that the cluster may make in a second. An API at another address than Discord's
// may be a simulator without a limit, or a relay to Discord. Only its answers tell which, so there the limit applies on
// demand.
func globalLimit(c *fsm.Config) int {
	switch {
	case c.RESTPerSecond > 0:
		return c.RESTPerSecond
	case isDiscord(c.API):
		return shareOfLimit(c.Shards)
	}
	return rest.OnDemand(shareOfLimit(c.Shards))
}

// isDiscord reports whether an API's address is Discord's own.
func isDiscord(api string) bool {
	u, err := url.Parse(api)
	if err != nil {
		return false
	}
	return u.Hostname() == "discord.com" || strings.HasSuffix(u.Hostname(), ".discord.com")
}

// shareOfLimit returns the part of Discord's global limit that goes with a shard setting. The limit applies to the
// whole bot, and clusters that each run a range of its shards don't know of each other. So each cluster takes its
// shards' share, rounded down, though not below 1.
func shareOfLimit(shards string) int {
	set, err := fsm.ParseShards(shards)
	if err != nil || set.Total == 0 {
		return rest.DiscordsLimit
	}
	return max(rest.DiscordsLimit*int(set.To-set.From+1)/int(set.Total), 1)
}

// get reads a JSON object of the API.
func (b *Bot) get(ctx context.Context, path string, into any) error {
	trip, api, err := b.client()
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, api+path, nil)
	if err != nil {
		return err
	}
	res, err := trip.RoundTrip(req)
	if err != nil && trip.TokenRefused() { // the transport sends nothing more with this token
		return fmt.Errorf("%w: %w", shard.ErrTokenRefused, rest.Redact(err))
	}
	if err != nil {
		return rest.Redact(err)
	}
	defer func() { _ = res.Body.Close() }()
	body, err := io.ReadAll(io.LimitReader(res.Body, 1<<20))
	if err != nil {
		return err
	}
	if rest.RefusedAtEdge(res.StatusCode, res.Header) { // another node may get an answer
		return fmt.Errorf("%w with status %d", errAddressRefused, res.StatusCode)
	}
	if res.StatusCode == http.StatusUnauthorized {
		return answered{fmt.Errorf("%w: got %s for GET %s", shard.ErrTokenRefused, res.Status, path)}
	}
	if res.StatusCode != http.StatusOK {
		return answered{fmt.Errorf("discord responded %s to GET %s", res.Status, path)}
	}
	return json.Unmarshal(body, into)
}

// answered marks the error of a request that Discord has answered.
type answered struct{ error }

func (e answered) Unwrap() error      { return e.error }
func (answered) Is(target error) bool { return target == shard.ErrBadResponse }

// refusal returns why Discord refuses the bot, "" if it doesn't.
func (b *Bot) refusal() string {
	b.mu.Lock()
	trip := b.trip
	b.mu.Unlock()
	if trip == nil || !trip.TokenRefused() {
		return ""
	}
	return "401 unauthorized: the token is wrong"
}

// Info asks Discord for the bot's gateway and session starts (events/gateway.mdx, "Get Gateway Bot").
func (b *Bot) Info(ctx context.Context) (shard.GatewayInfo, error) {
	var answer struct {
		URL    string `json:"url"`
		Shards int    `json:"shards"`
		Limit  struct {
			Total          int   `json:"total"`
			Remaining      int   `json:"remaining"`
			MaxConcurrency int   `json:"max_concurrency"`
			ResetAfter     int64 `json:"reset_after"` // milliseconds
		} `json:"session_start_limit"`
	}
	api := b.config().API
	if err := b.get(ctx, "/gateway/bot", &answer); err != nil {
		return shard.GatewayInfo{}, err
	}
	if answer.URL == "" || answer.Shards < 1 {
		return shard.GatewayInfo{}, answered{errors.New("missing URL or shard count in Discord's gateway info")}
	}
	b.gateway.Store(&gatewayAddress{api: api, url: answer.URL})
	return shard.GatewayInfo{
		URL: answer.URL, Shards: answer.Shards, Remaining: answer.Limit.Remaining,
		Limit: answer.Limit.Total, MaxConcurrency: answer.Limit.MaxConcurrency,
		ResetAfter: time.Duration(answer.Limit.ResetAfter) * time.Millisecond,
	}, nil
}

// gatewayAddress is the general gateway URL that an API gave. It is valid only while the bot uses that API.
type gatewayAddress struct{ api, url string }

// GatewayURL returns the general address of the gateway. All shards of a new node want it at once, so one caller asks
// Discord and the others wait for that answer.
func (b *Bot) GatewayURL(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, 15*time.Second)
	defer cancel()
	select {
	case b.asking <- struct{}{}:
		defer func() { <-b.asking }()
	case <-ctx.Done():
		return "", fmt.Errorf("the gateway's address is not known yet: %w", ctx.Err())
	}
	for { // the API may change during the request
		api := b.config().API
		if known := b.gateway.Load(); known != nil && known.api == api {
			return known.url, nil
		}
		addr, err := b.askGateway(ctx)
		if err != nil {
			b.bots.o.Log.Debug("can't fetch the gateway address", zap.String("bot", b.Name), zap.Error(err))
			return "", err
		}
		b.gateway.Store(&gatewayAddress{api: api, url: addr})
	}
}

// askGateway reads the gateway's address from Discord's route Get Gateway. The route Get Gateway Bot has the address
// too, but allows the whole cluster only two requests in five seconds, and the leader would take a shard that waited so
// long for one that can't reach Discord. So Get Gateway Bot is asked only if the other route is rate limited, or if a
// server in Discord's place lacks it.
func (b *Bot) askGateway(ctx context.Context) (string, error) {
	var answer struct {
		URL string `json:"url"`
	}
	err := b.get(ctx, "/gateway", &answer)
	lacksURL := err == nil && answer.URL == ""
	if errors.Is(err, shard.ErrBadResponse) || errors.Is(err, rest.ErrRateLimited) || lacksURL {
		info, err := b.Info(ctx)
		return info.URL, err
	}
	return answer.URL, err
}

// Warm opens a connection to the API if there may be none.
func (b *Bot) Warm(ctx context.Context) {
	if trip, _, err := b.client(); err == nil {
		trip.Warm(ctx)
	}
}

// Distance returns what the bot's last requests have shown about how long a request takes to reach Discord.
func (b *Bot) Distance() deferral.Distance {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.trip == nil {
		return deferral.Distance{}
	}
	return b.trip.Distance()
}
