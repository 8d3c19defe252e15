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
	// If the response had a date, the node's clock is ahead of Discord's by at least leastLead, and at most mostLead.
	hasDate             bool
	leastLead, mostLead time.Duration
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

// measure adds a sample for a response that has just come.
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
