package rest

import (
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/botnode/botnode/internal/events/deferral"
)

const (
	// distanceSamples is how many of the last responses Distance goes by.
	distanceSamples = 8
	// maxMeasuredBody is the size of the largest request that is measured. The time of an upload says nothing about the
	// time that a deferral will take.
	maxMeasuredBody = 16 << 10
)

// distanceMeter keeps a sample for each of the last responses.
type distanceMeter struct {
	mu      sync.Mutex // guards samples
	samples []sample   // oldest first
}

// sample is what one response has shown about the time to Discord, and about Discord's clock.
type sample struct {
	roundTrip time.Duration
	// date is the response's date, or zero. Discord wrote it between the request and the response, and rounded it down
	// to a second.
	date time.Time
	// received is only read as a monotonic time, so that the sample stays true when the node's clock is set.
	received time.Time
}

// Distance returns what the last responses have shown about the time to Discord, and about its clock. A node needs that
// to defer an interaction in time. The round trip is the median, since Discord itself takes seconds for some routes.
func (t *RoundTripper) Distance() (d deferral.Distance) {
	m := &t.distance
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.samples) == 0 {
		return d
	}
	roundTrips := make([]time.Duration, 0, distanceSamples)
	for _, s := range m.samples {
		roundTrips = append(roundTrips, s.roundTrip)
	}
	d.Measured = true
	slices.Sort(roundTrips)
	d.RoundTrip = roundTrips[(len(roundTrips)-1)/2]
	leastLead, mostLead := m.clockLead(t.opts.Wall())
	if isWrong := leastLead > 0 || mostLead < 0; isWrong {
		d.ClockLead = mostLead
	}
	d.Uncertainty = d.ClockLead - leastLead
	return d
}

// clockLead returns bounds of how far a clock that shows wall is ahead of Discord's. Both are 0 if no response had a
// date. The caller holds the lock.
func (m *distanceMeter) clockLead(wall time.Time) (least, most time.Duration) {
	now := time.Now()
	hasBounds := false
	for _, s := range slices.Backward(m.samples) {
		if s.date.IsZero() {
			continue
		}
		atMost := wall.Sub(s.date) - now.Sub(s.received)
		atLeast := atMost - s.roundTrip - time.Second
		if hasBounds {
			atLeast = max(atLeast, least)
			atMost = min(atMost, most)
		}
		if atLeast > atMost {
			break // the monotonic clock has drifted or stood still since this sample
		}
		least = atLeast
		most = atMost
		hasBounds = true
	}
	return least, most
}

// measure adds a sample for a response that has just come.
func (t *RoundTripper) measure(req *http.Request, res *http.Response, took time.Duration) {
	isLarge := req.ContentLength < 0 || req.ContentLength > maxMeasuredBody
	if isLarge || res.StatusCode >= http.StatusInternalServerError {
		return
	}
	s := sample{roundTrip: took, received: time.Now()}
	if date, err := http.ParseTime(res.Header.Get("Date")); err == nil {
		s.date = date
	}
	m := &t.distance
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.samples) == distanceSamples {
		m.samples = slices.Delete(m.samples, 0, 1)
	}
	m.samples = append(m.samples, s)
}
