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

// Distance returns what the last responses have shown of the way to Discord. A single slow one counts only until the
// next comes.
func (t *RoundTripper) Distance() (d deferral.Distance) {
	m := &t.distance
	m.mu.Lock()
	defer m.mu.Unlock()
	d.ClockChecked = len(m.samples) > 0
	var longest, secondLongest time.Duration
	for _, sample := range m.samples {
		secondLongest = max(secondLongest, min(longest, sample.RoundTrip))
		longest = max(longest, sample.RoundTrip)
		d.RoundTrip = max(sample.RoundTrip, secondLongest) // that of the newest sample stays
		d.ClockChecked = d.ClockChecked && sample.ClockChecked
	}
	return d
}

// measure takes a response that has just come.
func (t *RoundTripper) measure(req *http.Request, res *http.Response, took time.Duration) {
	upload := req.ContentLength < 0 || req.ContentLength > maxMeasuredBody
	if upload || res.StatusCode >= http.StatusInternalServerError {
		return
	}
	sample := deferral.Distance{RoundTrip: took, ClockChecked: true}
	// Discord wrote the date after the request was sent, and rounded it down to a second.
	if date, err := http.ParseTime(res.Header.Get("Date")); err == nil {
		sample.ClockChecked = !t.opts.Wall().Add(-took).After(date.Add(time.Second))
	}
	m := &t.distance
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.samples) == distanceSamples {
		m.samples = slices.Delete(m.samples, 0, 1)
	}
	m.samples = append(m.samples, sample)
}
