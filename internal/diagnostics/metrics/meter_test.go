package metrics

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// series gathers a registry into lines "name{label=value,...} value". The value
// of a histogram is how many samples it has.
func series(t *testing.T, reg *prometheus.Registry) map[string]float64 {
	t.Helper()
	families, err := reg.Gather()
	if err != nil {
		t.Fatal(err)
	}
	out := map[string]float64{}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			var labels []string
			for _, l := range m.GetLabel() {
				labels = append(labels, l.GetName()+"="+l.GetValue())
			}
			v := m.GetGauge().GetValue() + m.GetCounter().GetValue() + m.GetSummary().GetSampleSum() +
				float64(m.GetHistogram().GetSampleCount())
			out[f.GetName()+"{"+strings.Join(labels, ",")+"}"] = v
		}
	}
	return out
}

func TestMeter(t *testing.T) {
	t.Parallel()
	m, reg := NewMeter(), prometheus.NewRegistry()
	if err := errors.Join(Register(reg, fullNode{}), m.Register(reg)); err != nil {
		t.Fatal(err)
	}
	m.HandlerEnded("default", "ping", "panicked", 2*time.Millisecond)
	m.HandlerConflict("default", "ping")
	m.InteractionSkipped("default", "interactions")
	m.EventsRead("default", 3)
	m.Gateway("default", "resume")
	m.GatewayClosed("default", 4009)
	m.GatewayClosed("default", 0)
	m.TookOver("default", "failover", 50*time.Millisecond, 7)
	m.StoredLogs(2, 300, time.Millisecond)
	m.Proposed(time.Millisecond, errors.New("no quorum"))
	m.SnapshotTaken(time.Second, nil)
	m.SnapshotTaken(time.Second, errors.New("no space"))
	for _, status := range []int{200, 204, 404, 429, 503, 0, 999} {
		m.RESTAnswered("default", status, 100*time.Millisecond, 3*time.Second)
	}
	got := series(t, reg)
	for name, want := range map[string]float64{
		"botnode_handler_conflicts_total{bot=default,handler=ping}":            1,
		"botnode_interactions_skipped_total{bot=default,handler=interactions}": 1,
		"botnode_gateway_events_total{bot=default}":                            3,
		"botnode_gateway_total{bot=default,what=resume}":                       1,
		"botnode_gateway_closes_total{bot=default,code=4009}":                  1,
		"botnode_gateway_closes_total{bot=default,code=none}":                  1,
		"botnode_takeover_replayed_events_total{bot=default,why=failover}":     7,
		"botnode_log_entries_total{}":                                          2,
		"botnode_log_bytes_total{}":                                            300,
		"botnode_handler_seconds{bot=default,handler=ping,result=panicked}":    1,
		"botnode_takeover_seconds{bot=default,why=failover}":                   1,
		"botnode_log_append_seconds{}":                                         1,
		"botnode_proposal_seconds{result=failed}":                              1,
		"botnode_snapshot_seconds{result=ok}":                                  1,
		"botnode_snapshot_failures_total{}":                                    1,
		"botnode_rest_requests_total{bot=default,code=2xx}":                    2,
		"botnode_rest_requests_total{bot=default,code=4xx}":                    1,
		"botnode_rest_requests_total{bot=default,code=429}":                    1,
		"botnode_rest_requests_total{bot=default,code=5xx}":                    1,
		"botnode_rest_requests_total{bot=default,code=error}":                  2,
		"botnode_rest_request_seconds{bot=default}":                            7,
		"botnode_rest_request_with_wait_seconds{bot=default}":                  7,
	} {
		if v, ok := got[name]; !ok || v != want {
			t.Errorf("%s = %v (there: %t), want %v", name, v, ok, want)
		}
	}
	if took, waited := sum(t, reg, "botnode_rest_request_seconds"), sum(t, reg, "botnode_rest_request_with_wait_seconds"); took > 0.71 || waited < 21.6 {
		t.Errorf("%v s without the wait, %v s with it", took, waited)
	}
}

// sum returns the sum of a histogram of one series.
func sum(t *testing.T, reg *prometheus.Registry, name string) float64 {
	t.Helper()
	families, err := reg.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		if f.GetName() == name {
			return f.GetMetric()[0].GetHistogram().GetSampleSum()
		}
	}
	t.Fatalf("no %s", name)
	return 0
}
