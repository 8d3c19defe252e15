package bots

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
)

// A node watches its way to Discord's API in rounds. While Discord answers the bot's own requests, a round sends
// nothing. Otherwise it may send a probe, and if that fails, asks the other nodes to send one now. Comparing what the
// nodes have noticed by themselves wouldn't do, since they notice an outage, and its end, at different times.

const (
	// roundEvery is the time between two rounds, and bounds a probe.
	roundEvery = 3 * time.Second
	// staleAfter is the age at which a result is renewed, on a node that runs the worker or has had a failure.
	staleAfter = 7 * time.Second
	// askTimeout bounds the wait for the other nodes' probes.
	askTimeout = roundEvery + time.Second
)

// way is what other goroutines share with a bot's wayWatcher.
type way struct {
	isSuspect atomic.Bool            // the next round is to send a probe
	isFailing atomic.Bool            // the last probe has failed
	isLacking atomic.Bool            // the verdict that the replicated state is to have
	fault     atomic.Pointer[string] // the failure, if the status is to show it
}

// watchWays runs the rounds of all bots until ctx ends.
func (a *Bots) watchWays(ctx context.Context) {
	if pause.Poll(ctx, time.Second, a.o.State.CaughtUp) != nil {
		return
	}
	a.o.State.View(func(s *fsm.State) { // the node's last process may have made a report
		for _, b := range a.all {
			b.way.isLacking.Store(s.LacksDiscord(a.o.Self))
		}
	})
	var wg sync.WaitGroup
	for _, b := range a.all {
		w := &wayWatcher{bot: b, lack: lack{isLacking: b.way.isLacking.Load()}, checkedAt: time.Now()}
		wg.Go(func() { w.run(ctx) })
	}
	wg.Wait()
}

// wayWatcher runs the rounds of one bot.
type wayWatcher struct {
	bot       *Bot
	lack      lack
	checkedAt time.Time // the time of the last result
	// mayBeEarned means that the bot would probably get the next machine banned too, if the present failure is a ban.
	mayBeEarned bool
	// otherLacked means that another node lacked Discord already when this one last had it.
	otherLacked bool
}

func (w *wayWatcher) run(ctx context.Context) {
	for next := time.Now(); pause.For(ctx, time.Until(next)) == nil; {
		next = time.Now().Add(roundEvery)
		w.round(ctx)
		w.bot.way.isLacking.Store(w.lack.isLacking)
		w.bot.bots.reportLack(ctx)
	}
}

func (w *wayWatcher) round(ctx context.Context) {
	b := w.bot
	contact := b.contact()
	switch {
	case !b.needsCheck():
		w.succeeded(time.Now())
	case contact.AnsweredAt.After(w.checkedAt):
		w.succeeded(contact.AnsweredAt)
	case w.needsProbe(contact):
		if _, err := b.probe(ctx); err != nil {
			w.failed(ctx, err, contact)
		} else {
			w.succeeded(time.Now())
		}
	}
}

func (w *wayWatcher) needsProbe(contact rest.Contact) bool {
	b := w.bot
	isStale := time.Since(w.checkedAt) >= staleAfter
	isSuspect := b.way.isSuspect.Swap(false) || contact.FailedAt.After(w.checkedAt)
	if b.way.isFailing.Load() { // many probes may prolong a ban
		return isStale || w.lack.lonelyRounds > 0
	}
	isWatched := w.lack.isLacking || b.runsWorkerHere()
	return isSuspect || (isStale && isWatched)
}

func (w *wayWatcher) succeeded(at time.Time) {
	b := w.bot
	w.checkedAt = at
	b.way.isFailing.Store(false)
	b.way.fault.Store(nil)
	// A worker that has had to come here, and works, mustn't be sent away by the rest of a long probation.
	servesWell := w.lack.isLacking && w.lack.hasWorkedFor(firstProbation, at) && b.runsWorkerHere()
	b.bots.o.State.View(func(s *fsm.State) {
		w.otherLacked = !s.LacksDiscord(b.bots.o.Self) && slices.ContainsFunc(s.Nodes(), func(id string) bool {
			n, _ := s.Node(id)
			return n.Up && n.LacksDiscord
		})
		w.lack.succeeded(at, servesWell || (w.lack.isLacking && b.needsThisNode(s)))
	})
}

func (w *wayWatcher) failed(ctx context.Context, err error, contact rest.Contact) {
	b := w.bot
	w.checkedAt = time.Now()
	if isFirst := !b.way.isFailing.Swap(true); isFirst {
		w.mayBeEarned = contact.IsNearBan || (contact.MadeInvalid && w.otherLacked)
	}
	why := "no way to Discord's API: " + err.Error()
	isEarned := w.mayBeEarned && errors.Is(err, errAddressRefused)
	if isEarned {
		why += "; the bot's own invalid requests may have caused that, so it isn't moved to another address"
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	isAlone := !isEarned && !w.lack.isLacking && b.bots.o.Node.OtherReachesDiscord(ctx, b.Name)
	w.lack.failed(w.checkedAt, isAlone)
	if isEarned || w.lack.isLacking {
		b.way.fault.Store(&why)
	}
}

// probe finds out whether a request gets through to the API, and returns its status. Cloudflare may ban one route
// alone, so a refusal counts only if the API's root, for which Discord has a 404, is refused too.
func (b *Bot) probe(ctx context.Context) (status int, err error) {
	var res response
	for _, path := range []string{"/gateway", "/"} {
		res, err = b.getWithoutToken(ctx, b.config().API+path, roundEvery)
		if err != nil || !rest.RefusedAtEdge(res.status, res.header) {
			return res.status, err
		}
	}
	return 0, fmt.Errorf("%w with status %d", errAddressRefused, res.status)
}

// TryDiscord reports whether Discord's API works from this node now. Another node asks, whose own probe has failed.
func (a *Bots) TryDiscord(ctx context.Context, bot string) bool {
	b := a.named[bot]
	if b == nil || !b.needsCheck() || b.way.isFailing.Load() {
		return false
	}
	status, err := b.probe(ctx)
	if err != nil {
		b.way.isSuspect.Store(true)
	}
	return err == nil && status < http.StatusInternalServerError
}

// reportLack commits the verdict of the bots' watchers, if the state has another. The next round repeats a failure.
func (a *Bots) reportLack(ctx context.Context) {
	isLacking := slices.ContainsFunc(a.all, func(b *Bot) bool { return b.way.isLacking.Load() })
	isNews := false
	a.o.State.View(func(s *fsm.State) {
		isNews = s.LacksDiscord(a.o.Self) != isLacking
	})
	if !isNews {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, roundEvery)
	defer cancel()
	switch _, err := a.o.State.Command(ctx, &fsm.ReportDiscord{Node: a.o.Self, IsLacking: isLacking}); {
	case err != nil:
		a.o.Log.Debug("failed to report whether this node reaches Discord", zap.Error(err))
	case isLacking:
		a.o.Log.Warn("this node can't reach Discord's API, and another node can; the bots avoid this node",
			zap.String("code", "node_lacks_discord"))
	default:
		a.o.Log.Info("this node reaches Discord's API again, and may run the bots")
	}
}

func (b *Bot) contact() rest.Contact {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.trip == nil {
		return rest.Contact{}
	}
	return b.trip.Contact()
}

func (b *Bot) hasWorker() (has bool) {
	_, _ = b.bots.o.State.Bot(b.Name, func(have *fsm.Bot) { has = len(have.WorkerNodes()) > 0 })
	return has
}

func (b *Bot) runsWorkerHere() (runs bool) {
	_, _ = b.bots.o.State.Bot(b.Name, func(have *fsm.Bot) {
		runs = slices.Contains(have.ServingNodes(), b.bots.o.Self)
	})
	return runs
}

// needsThisNode reports whether the bot does worse without this node than it would on a line that may fail again.
func (b *Bot) needsThisNode(s *fsm.State) bool {
	have := s.Bot(b.Name)
	if have == nil || len(s.NodesWithDiscord()) == 0 {
		return true
	}
	lacksItToo := func(node fsm.NodeRef) bool { return node != b.bots.o.Self && s.LacksDiscord(node) }
	isUnserved := func(sh fsm.Shard) bool { return !sh.Parked && (sh.Owner.None() || lacksItToo(sh.Owner)) }
	return slices.ContainsFunc(have.ServingNodes(), lacksItToo) || slices.ContainsFunc(have.Shards(), isUnserved)
}
