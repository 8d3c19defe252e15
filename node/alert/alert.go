// Package alert (not public API) tells a Discord webhook of new groups of errors, of a failing release, and of a
// cluster that isn't ok: see docs/design/errorlist.md. It also tells a monitor that a bot is up.
package alert

import (
	"cmp"
	"context"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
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

// Options say where alerts go, unless a bot's own settings say otherwise.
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
	UserAgent string
	Log       *zap.Logger
	// Tell shows a problem in the status, or clears it if it has no message.
	Tell func(api.Problem)

	webhooks map[string]*webhook // by URL
	errorsAt time.Time           // the earliest time of the next message about errors
}

// webhook is what an Alerter remembers of one URL.
type webhook struct {
	url     string
	retryAt time.Time // the earliest time of the next message
	failure error     // of the last message
	told    []string  // the symptoms that were sent since the cluster was last ok
	changed time.Time // since when the health has differed from what was sent; zero if it doesn't
	wasOK   bool      // whether the health was ok at that time
}

// Run sends alerts until ctx ends.
func (a *Alerter) Run(ctx context.Context) {
	pause.Every(ctx, lookEvery, func(now time.Time) {
		byBot := a.followSettings()
		defer a.tellOfFailure(now)
		if len(a.webhooks) == 0 {
			return
		}
		st, err := a.Status(ctx)
		if err != nil || !a.State.Member() {
			return
		}
		for _, to := range a.webhooks {
			a.alertHealth(ctx, to, &st, now)
		}
		if st.State != "leader" || st.Stale {
			return
		}
		a.alertFailingCode(ctx, byBot, &st, now)
		if !now.Before(a.errorsAt) {
			a.alertErrors(ctx, byBot, &st, now)
		}
	})
}

// followSettings returns the options in force for each bot that has a webhook, and keeps a.webhooks to their URLs. It
// reads the state that this node has applied, and so needs no quorum.
func (a *Alerter) followSettings() map[string]Options {
	byBot := make(map[string]Options)
	a.State.View(func(s *fsm.State) {
		for _, name := range s.BotNames() {
			byBot[name] = a.optionsOf(s.Bot(name))
		}
	})
	if len(byBot) == 0 { // a cluster without a bot still has a health
		byBot[""] = a.Options
	}
	maps.DeleteFunc(byBot, func(_ string, o Options) bool { return o.URL == "" || o.URL == fsm.WebhookOff })
	inUse := make(map[string]*webhook)
	for _, o := range byBot {
		inUse[o.URL] = cmp.Or(a.webhooks[o.URL], &webhook{url: o.URL})
	}
	a.webhooks = inUse
	return byBot
}

// optionsOf lays a bot's settings over the node's flags.
func (a *Alerter) optionsOf(b *fsm.Bot) Options {
	return Options{URL: cmp.Or(b.AlertWebhook.URL, a.URL), Text: *cmp.Or(b.Config.AlertErrorText, &a.Text)}
}

// alertHealth tells of a cluster that has new symptoms, or is ok again, once that has lasted for settleTime. It needs
// no quorum. Every node sends such alerts, since no node knows whether another one can.
func (a *Alerter) alertHealth(ctx context.Context, to *webhook, st *api.Status, now time.Time) {
	ok := st.Health == "ok"
	untold := slices.DeleteFunc(append(symptoms(st), st.Health), func(symptom string) bool {
		return slices.Contains(to.told, symptom)
	})
	recovered := ok && to.told != nil
	worsened := !ok && len(untold) > 0
	if !recovered && !worsened {
		to.changed = time.Time{}
		return
	}
	if to.changed.IsZero() || ok != to.wasOK {
		to.changed = now
		to.wasOK = ok
		return
	}
	if now.Sub(to.changed) < settleTime || !a.send(ctx, to, healthMessage(st)) {
		return
	}
	to.changed = time.Time{}
	if recovered {
		to.told = nil
	} else {
		to.told = append(to.told, untold...)
	}
}

// alertFailingCode tells at once of new code that has failed its trial, and has the cluster mark that as sent.
func (a *Alerter) alertFailingCode(ctx context.Context, byBot map[string]Options, st *api.Status, now time.Time) {
	for bot, o := range byBot {
		var trial fsm.Trial
		var before uint64
		a.State.View(func(s *fsm.State) {
			if b := s.Bot(bot); b != nil && b.IsFailing(now.UnixMilli()) {
				trial = b.Trial
				before = b.Releases.Previous
			}
		})
		isDue := trial.Failure.ID != "" && !trial.IsAlerted
		if isDue && a.send(ctx, a.webhooks[o.URL], failingCodeMessage(st, bot, &trial, before)) {
			trial.IsAlerted = true
			_, _ = a.State.Command(ctx, &fsm.PutTrial{Bot: bot, Trial: trial}) // if this fails, it is sent again
		}
	}
}

// alertErrors tells of the groups of errors that no alert has named yet, and has the cluster mark them as sent.
func (a *Alerter) alertErrors(ctx context.Context, byBot map[string]Options, st *api.Status, now time.Time) {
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
		o, hasWebhook := byBot[bot]
		if !hasWebhook || !a.send(ctx, a.webhooks[o.URL], errorsMessage(st, bot, fresh[bot], o.Text)) {
			continue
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
func (a *Alerter) send(ctx context.Context, to *webhook, content string) bool {
	if time.Now().Before(to.retryAt) {
		return false
	}
	wait, err := a.post(ctx, to.url, content)
	to.failure = err
	if err != nil && ctx.Err() == nil {
		to.retryAt = time.Now().Add(wait)
		a.Log.Warn("can't send an alert to the webhook; will retry",
			zap.String("code", "alert_failed"), zap.Duration("after", wait), zap.Error(err))
	}
	return err == nil
}

// tellOfFailure keeps a failed alert in the status, until it is sent or isn't tried any more.
func (a *Alerter) tellOfFailure(now time.Time) {
	problem := api.Problem{
		Code: "alert_failed", Hint: "check the webhook, or give a new URL to `botnode config set alert_webhook`",
	}
	for _, to := range a.webhooks {
		if to.failure != nil && now.Before(to.retryAt.Add(lookEvery)) {
			problem.Message = "an alert couldn't be sent to the webhook: " + to.failure.Error()
		}
	}
	a.Tell(problem)
}
