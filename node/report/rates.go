package report

import (
	"context"
	"time"

	"github.com/botnode/botnode/internal/base/pause"
)

// rates are a node's counts of the last second. They don't change once they are published.
type rates struct {
	events float64
	rest   map[string]float64 // by bot
}

// measureRates keeps the rates in the node's report current, until ctx ends. Rates computed on request would be
// averages since the previous request, which may be days ago.
func (l *Local) measureRates(ctx context.Context) {
	at := time.Now()
	var events uint64
	var requests map[string]uint64
	pause.Every(ctx, time.Second, func(time.Time) {
		if time.Since(at) < time.Second/2 {
			return // the tick before was late, and a rate of the few milliseconds since would be 0 or huge
		}
		now := time.Now()
		read := uint64(0)
		sent := l.Bots.Usage().Requests
		for _, s := range l.Manager.Status() {
			read += s.Read
		}
		// A bot's count of requests begins anew when its API's address changes.
		per := func(n, before uint64) float64 { return float64(n-min(before, n)) / now.Sub(at).Seconds() }
		r := &rates{events: per(read, events), rest: make(map[string]float64)}
		for bot, n := range sent {
			r.rest[bot] = per(n, requests[bot])
		}
		l.rates.Store(r)
		at = now
		events = read
		requests = sent
	})
}
