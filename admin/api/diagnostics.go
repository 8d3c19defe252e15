package api

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"
)

// Ready returns the node's failed readiness checks, or none if it is ready.
func (c *Client) Ready(ctx context.Context) ([]string, error) {
	to, err := c.url(call{path: "/readyz", query: url.Values{"verbose": {""}}})
	if err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, to, nil)
	if err != nil {
		return nil, err
	}
	res, err := c.httpClient().Do(req)
	if err != nil {
		return nil, c.transportError(call{method: http.MethodGet}, err)
	}
	defer func() { _ = res.Body.Close() }()
	b, err := io.ReadAll(io.LimitReader(res.Body, 1<<16))
	if err != nil {
		return nil, c.transportError(call{method: http.MethodGet}, err)
	}
	if res.StatusCode == http.StatusOK {
		return nil, nil
	}
	if res.StatusCode != http.StatusServiceUnavailable {
		return nil, errors.New("/readyz responded with " + res.Status)
	}
	var missing []string
	for line := range strings.SplitSeq(string(b), "\n") {
		if m, bad := strings.CutPrefix(line, "[-] "); bad {
			missing = append(missing, m)
		}
	}
	return missing, nil
}

// Examination is what one node found out about itself for `botnode doctor`.
type Examination struct {
	ID string `json:"id"`
	// Error says why the node could not be asked; the rest is unset then.
	Error string `json:"error,omitempty"`
	// ClockAheadMS is how far the node's clock is ahead of the asking node's. ClockWithinMS is the
	// uncertainty of that: half the round trip.
	ClockAheadMS  float64 `json:"clock_ahead_ms"`
	ClockWithinMS float64 `json:"clock_within_ms"`
	// SyncMS is how long its disk takes to write and sync 4 KiB in the data
	// directory, the median of nine; -1 without a directory.
	SyncMS float64 `json:"sync_ms"`
	// FreeBytes and FreePercent are the free space on that disk; -1 if unknown.
	FreeBytes   int64   `json:"free_bytes"`
	FreePercent float64 `json:"free_percent"`
	// LogStore is where it keeps its Raft log, "wal" or "bolt"; "" without a directory.
	LogStore string `json:"log_store,omitempty"`
	// Linked and Gossips are the other nodes that it reaches over TCP and UDP.
	Linked  []string `json:"linked"`
	Gossips []string `json:"gossips"`
	// AwaitsState means that the node was admitted, but lacks the list of members, and so has no links to them.
	AwaitsState bool `json:"awaits_state,omitempty"`
	// Lag is how many entries the node knows to be committed but hasn't applied.
	Lag uint64 `json:"lag"`
	// CertificateEnds is zero in a cluster without TLS.
	CertificateEnds time.Time `json:"certificate_ends"`
}

// Examine has all nodes examine themselves. It writes to their disks.
func (c *Client) Examine(ctx context.Context) (out []Examination, err error) {
	return out, c.get(ctx, "/examine", nil, &out)
}

// DebugBundle writes the diagnostics of all nodes to w as a zip archive. profile is the duration of
// the CPU profile, at most 30 s.
func (c *Client) DebugBundle(ctx context.Context, w io.Writer, profile time.Duration) (int64, error) {
	return c.download(ctx, call{
		method: http.MethodGet, path: "/v1/debug/bundle",
		query: url.Values{"seconds": {strconv.Itoa(int(profile.Seconds()))}},
	}, w)
}
