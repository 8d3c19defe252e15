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
	mu      sync.Mutex // guards samples
	samples []sample   // oldest first
}

// sample is what one response has shown.
type sample struct {
	roundTrip time.Duration
	// The node's clock is ahead of Discord's by between leastLead and mostLead, if the response had a date.
	hasDate             bool
	leastLead, mostLead time.Duration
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
	var roundTrips, mostLeads []time.Duration
	isAhead := false
	for _, s := range m.samples {
		roundTrips = append(roundTrips, s.roundTrip)
		if s.hasDate {
			isAhead = isAhead || s.leastLead > 0
			mostLeads = append(mostLeads, s.mostLead)
		}
	}
	d.Measured = true
	slices.Sort(roundTrips)
	d.RoundTrip = roundTrips[(len(roundTrips)-1)/2]
	if isAhead {
		d.ClockLead = max(slices.Min(mostLeads), 0)
	}
	return d
}

// measure takes a response that has just come.
func (t *RoundTripper) measure(req *http.Request, res *http.Response, took time.Duration) {
	isLarge := req.ContentLength < 0 || req.ContentLength > maxMeasuredBody
	if isLarge || res.StatusCode >= http.StatusInternalServerError {
		return
	}
	s := sample{roundTrip: took}
	// Discord wrote the date between the request and the response, and rounded it down to a second.
	if date, err := http.ParseTime(res.Header.Get("Date")); err == nil {
		s.hasDate = true
		s.mostLead = t.opts.Wall().Sub(date)
		s.leastLead = s.mostLead - took - time.Second
	}
	m := &t.distance
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.samples) == distanceSamples {
		m.samples = slices.Delete(m.samples, 0, 1)
	}
	m.samples = append(m.samples, s)
}
