package rest

import (
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/botnode/botnode/internal/deferral"
)

const (
	// distanceSamples is how many responses count for the distance.
	distanceSamples = 8
	// maxMeasuredBody is the largest request that counts. The time of an upload says nothing about a deferral's.
	maxMeasuredBody = 16 << 10
)

// distanceMeter keeps what the last responses have shown.
type distanceMeter struct {
	mu      sync.Mutex          // guards samples
	samples []deferral.Distance // oldest first
}

// Distance returns what the last responses have shown of the way to Discord. The round trip is their median, since some
// routes take Discord itself seconds.
func (t *RoundTripper) Distance() (d deferral.Distance) {
	m := &t.distance
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.samples) == 0 {
		return d
	}
	var roundTrips []time.Duration
	for _, sample := range m.samples {
		roundTrips = append(roundTrips, sample.RoundTrip)
		d.ClockLead = max(d.ClockLead, sample.ClockLead)
	}
	slices.Sort(roundTrips)
	d.RoundTrip = roundTrips[(len(roundTrips)-1)/2]
	return d
}

// measure takes a response that has just come.
func (t *RoundTripper) measure(req *http.Request, res *http.Response, took time.Duration) {
	isLarge := req.ContentLength < 0 || req.ContentLength > maxMeasuredBody
	if isLarge || res.StatusCode >= http.StatusInternalServerError {
		return
	}
	sample := deferral.Distance{RoundTrip: took}
	// Discord wrote the date after the request was sent, and rounded it down to a second.
	if date, err := http.ParseTime(res.Header.Get("Date")); err == nil {
		sent := t.opts.Wall().Add(-took)
		sample.ClockLead = max(sent.Sub(date.Add(time.Second)), 0)
	}
	m := &t.distance
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.samples) == distanceSamples {
		m.samples = slices.Delete(m.samples, 0, 1)
	}
	m.samples = append(m.samples, sample)
}
