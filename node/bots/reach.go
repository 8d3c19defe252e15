package bots

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/network/outbound"
)

// A spare node has no connection to Discord, so only a take-over would show that it can't make one. Each node therefore
// checks its way there. The check sends no token and opens no session, so it counts against none of the bot's limits.

const (
	// checkEvery is the time between two checks that Discord's API has answered.
	checkEvery = time.Minute
	// checkAgainAfter is the wait after a check that hasn't got as far as Discord, or hasn't been made.
	checkAgainAfter = 5 * time.Second
	// checkTimeout bounds each of a check's two requests.
	checkTimeout = 10 * time.Second
	// unreachableAfter is for how long checks have to fail before the node says so.
	unreachableAfter = 10 * time.Second
)

var errAddressRefused = errors.New("the machine's address is refused")

// Unreachable says why this node can't reach Discord for the bot. It returns "" if it can, or doesn't know.
func (b *Bot) Unreachable() string {
	if why := b.way.fault.Load(); why != nil {
		return *why
	}
	if why := b.unreachable.Load(); why != nil {
		return *why
	}
	return ""
}

// CheckDiscord keeps the bots' Unreachable and this node's fsm.State.LacksDiscord up to date, until ctx ends.
func (a *Bots) CheckDiscord(ctx context.Context) {
	var wg sync.WaitGroup
	for _, b := range a.all {
		wg.Go(func() { b.checkDiscord(ctx) })
	}
	a.watchWays(ctx)
	wg.Wait()
}

func (b *Bot) checkDiscord(ctx context.Context) {
	var failingSince time.Time
	for wait := checkAgainAfter; pause.For(ctx, wait) == nil; {
		var answered bool
		var err error
		begun := time.Now()
		if b.needsCheck() {
			answered, err = b.reachDiscord(ctx, b.config().API)
		}
		if err != nil && b.hasWorker() { // unlike a shard, a worker doesn't try a node's way before it moves there
			b.way.isSuspect.Store(true)
		}
		wait = checkAgainAfter
		if answered {
			wait = checkEvery
		}
		switch {
		case err == nil:
			failingSince = time.Time{}
			b.unreachable.Store(nil)
		case failingSince.IsZero():
			failingSince = begun
		case begun.Sub(failingSince) >= unreachableAfter:
			b.unreachable.Store(new(err.Error()))
		}
	}
}

// needsCheck reports whether the bot has shards, and there is another node from which this one may have to take them.
func (b *Bot) needsCheck() (hasShards bool) {
	o := &b.bots.o
	isHeld := o.Held != nil && o.Held() != nil
	if isHeld || !o.State.CaughtUp() || o.Node.Alone() {
		return false
	}
	o.State.View(func(s *fsm.State) {
		have := s.Bot(b.Name)
		hasShards = have != nil && have.Layout > 0
	})
	return hasShards
}

// reachDiscord asks the API for the gateway's address (events/gateway.mdx, "Get Gateway"), and then sends a plain HTTP
// request to that address. An error page shows that the way is open too, unless the API refuses this machine with it.
// answered says that the API has answered.
func (b *Bot) reachDiscord(ctx context.Context, api string) (answered bool, err error) {
	page, err := b.getWithoutToken(ctx, api+"/gateway", checkTimeout)
	if err != nil {
		return false, fmt.Errorf("no way to Discord's API: %w", err)
	}
	if page.status == http.StatusForbidden || page.status == http.StatusTooManyRequests {
		return true, fmt.Errorf("no way to Discord's API: %w with status %d", errAddressRefused, page.status)
	}
	var gateway struct {
		URL string `json:"url"`
	}
	_ = json.Unmarshal(page.body, &gateway) // an error page has no address
	afterWS, isWebSocket := strings.CutPrefix(gateway.URL, "ws")
	if !isWebSocket {
		return true, nil
	}
	if _, err := b.getWithoutToken(ctx, "http"+afterWS, checkTimeout); err != nil {
		return true, fmt.Errorf("no way to Discord's gateway: %w", err)
	}
	return true, nil
}

// response is the answer to a check.
type response struct {
	status int
	header http.Header
	body   []byte
}

// getWithoutToken makes a request on a new connection, since a take-over needs new ones too.
func (b *Bot) getWithoutToken(ctx context.Context, url string, timeout time.Duration) (response, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return response{}, err
	}
	req.Header.Set("User-Agent", discord.UserAgent(b.bots.o.Version))
	transport := outbound.Defaults(b.bots.o.Dial)
	transport.DisableKeepAlives = true
	defer transport.CloseIdleConnections() // which also ends a dial that is still under way
	res, err := transport.RoundTrip(req)
	if err != nil && ctx.Err() != nil {
		return response{}, fmt.Errorf("%s doesn't answer within %v", req.URL.Host, timeout)
	}
	if err != nil {
		return response{}, err
	}
	defer func() { _ = res.Body.Close() }()
	body, err := io.ReadAll(io.LimitReader(res.Body, 4<<10))
	return response{res.StatusCode, res.Header, body}, err
}
