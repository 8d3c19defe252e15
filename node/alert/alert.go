// Package alert (not public API) tells a Discord webhook of new groups of errors, and of a cluster that isn't ok. See
// docs/design/errorlist.md.
package alert

import (
	"context"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/pause"
	"github.com/botnode/botnode/replica"
)

const (
	lookEvery = 10 * time.Second
	// errorsEvery is the least time between two messages about a bot's errors.
	errorsEvery = time.Minute
	// settleTime is how long a change of the cluster's health must last before it is sent, so that a restart alerts
	// nobody.
	settleTime = time.Minute
)

// Options say where alerts go.
type Options struct {
	// URL is the webhook's, and a secret; "" for no alerts.
	URL string
	// Text adds the errors' texts, which may quote users.
	Text bool
}

// Alerter sends a node's alerts. All exported fields are required.
type Alerter struct {
	Options
	State     *replica.Replica
	Status    func(context.Context) (api.Status, error)
	Transport http.RoundTripper
	Log       *zap.Logger

	retryAt, errorsAt time.Time // the earliest times of the next message, and of the next about errors
	told              []string  // the symptoms that were sent since the cluster was last ok
	changed           time.Time // since when the health has differed from what was sent; zero if it doesn't
	wasOK             bool      // whether the health was ok at that time
}

// Run sends alerts until ctx ends.
func (a *Alerter) Run(ctx context.Context) {
	if a.URL == "" {
		return
	}
	pause.Every(ctx, lookEvery, func(now time.Time) {
		st, err := a.Status(ctx)
		if err != nil || !a.State.Member() {
			return
		}
		a.alertHealth(ctx, &st, now)
		if st.State == "leader" && !st.Stale && !now.Before(a.errorsAt) {
			a.alertErrors(ctx, &st, now)
		}
	})
}

// alertHealth tells of a cluster that has new symptoms, or is ok again, once that has lasted for settleTime. It needs
// no quorum. Every node sends such alerts, since no node knows whether another one can.
func (a *Alerter) alertHealth(ctx context.Context, st *api.Status, now time.Time) {
	ok := st.Health == "ok"
	untold := slices.DeleteFunc(append(symptoms(st), st.Health), func(symptom string) bool {
		return slices.Contains(a.told, symptom)
	})
	recovered := ok && a.told != nil
	worsened := !ok && len(untold) > 0
	if !recovered && !worsened {
		a.changed = time.Time{}
		return
	}
	if a.changed.IsZero() || ok != a.wasOK {
		a.changed = now
		a.wasOK = ok
		return
	}
	if now.Sub(a.changed) < settleTime || !a.send(ctx, healthMessage(st)) {
		return
	}
	a.changed = time.Time{}
	if recovered {
		a.told = nil
	} else {
		a.told = append(a.told, untold...)
	}
}

// alertErrors tells of the groups of errors that no alert has named yet, and has the cluster mark them as sent.
func (a *Alerter) alertErrors(ctx context.Context, st *api.Status, now time.Time) {
	fresh := make(map[string]fsm.ErrorList)
	a.State.View(func(s *fsm.State) {
		for _, bot := range s.BotNames() {
			for _, g := range s.Bot(bot).Errors() {
				if !g.Alerted {
					fresh[bot] = append(fresh[bot], g)
				}
			}
		}
	})
	for _, bot := range slices.Sorted(maps.Keys(fresh)) {
		if !a.send(ctx, errorsMessage(st, bot, fresh[bot], a.Text)) {
			return
		}
		a.errorsAt = now.Add(errorsEvery)
		done := &fsm.ReportErrors{Bot: bot, ID: rand.Uint64()}
		for _, g := range fresh[bot] {
			done.Alerted = append(done.Alerted, g.ID)
		}
		_, _ = a.State.Command(ctx, done) // if this fails, the groups are sent again
	}
}

// send reports whether Discord has taken a message.
func (a *Alerter) send(ctx context.Context, content string) bool {
	if time.Now().Before(a.retryAt) {
		return false
	}
	wait, err := a.post(ctx, content)
	if err != nil && ctx.Err() == nil {
		a.retryAt = time.Now().Add(wait)
		a.Log.Warn("can't send an alert to the webhook of --alert-webhook-file; will retry",
			zap.String("code", "alert_failed"), zap.Duration("after", wait), zap.Error(err))
	}
	return err == nil
}
