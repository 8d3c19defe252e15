package remote

import (
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/botnode/botnode/cli/terminal"
)

// replicatedData lists the routes whose responses look the same whether they are current or stale, so that the user
// needs a warning. The status, and the routes derived from it, aren't listed, because they show a missing leader
// anyway.
var replicatedData = []string{
	"kv", "cache", "timers", "dead-letters", "events", "config", "snapshot", "files", "releases",
}

// staleNote is an HTTP transport that calls note when a node without a leader answers a read of replicatedData.
type staleNote struct {
	http.RoundTripper
	note func()
}

// RoundTrip implements http.RoundTripper.
func (s staleNote) RoundTrip(req *http.Request) (*http.Response, error) {
	res, err := s.RoundTripper.RoundTrip(req)
	if err != nil || req.Method != http.MethodGet || res.Header.Get("Botnode-Stale") != "true" {
		return res, err
	}
	_, route, _ := strings.Cut(req.URL.Path, "/v1/")
	route, _, _ = strings.Cut(route, "/")
	answered := res.StatusCode == http.StatusOK || res.StatusCode == http.StatusNotFound
	if answered && slices.Contains(replicatedData, route) {
		s.note()
	}
	return res, nil
}

// notingStale returns a client like c that warns once of stale answers.
func notingStale(p *terminal.Printer, c *http.Client) *http.Client {
	noting := *c
	noting.Transport = staleNote{c.Transport, sync.OnceFunc(func() {
		p.Warnf("this node can't reach a leader, so this output may be out of date: see `botnode status`\n")
	})}
	return &noting
}
