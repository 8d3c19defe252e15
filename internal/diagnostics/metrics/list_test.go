package metrics

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	hashi "github.com/hashicorp/go-metrics"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil/promlint"
	dto "github.com/prometheus/client_model/go"

	"github.com/botnode/botnode/admin/api"
)

// fullNode has something for each table to report.
type fullNode struct{}

func (fullNode) Status(context.Context) (api.Status, error) {
	worker := &api.Worker{Copies: []api.WorkerCopy{{Node: "mike", State: "active"}}}
	worker.Release, worker.Files = &api.WorkerRelease{Number: 1, Commit: "3f2a9c1"}, &api.WorkerFiles{}
	return api.Status{
		ID:       "mike",
		Problems: []api.Problem{{Code: "few_voters"}},
		Nodes:    []api.Node{{ID: "mike"}},
		Bots:     []api.Bot{{Name: "default", Backlog: api.Backlog{Handler: "save"}, Worker: worker}},
		Shards:   []api.Shard{{Bot: "default", Owner: "mike", LastTakeover: &api.Takeover{Kind: "failover"}}},
	}, nil
}

func (fullNode) CacheStats(string) []api.CacheStats { return []api.CacheStats{{Kind: "channels"}} }

// everything returns a registry in which each metric has a series. The libraries write to
// the registry that was bridged last, so tests that bridge one don't run in parallel.
func everything(t *testing.T) *prometheus.Registry {
	t.Helper()
	m, reg := NewMeter(), prometheus.NewRegistry()
	host := func() Host {
		return Host{Disk: &Disk{Free: 1, Size: 2}, Storage: &Storage{LogBytes: 1, SnapshotBytes: 2, NewestSnapshot: time.Unix(3, 0)}, Certificates: map[string]time.Time{"cluster": time.Unix(4, 0)}}
	}
	if err := errors.Join(Register(reg, fullNode{}), m.Register(reg), RegisterHost(reg, host), Bridge(reg)); err != nil {
		t.Fatal(err)
	}
	m.HandlerEnded("default", "ping", "ok", time.Millisecond)
	m.CommandEnded("default", "config/set", "ok")
	m.HandlerConflict("default", "ping")
	m.InteractionSkipped("default", "ping")
	m.EventsRead("default", 1)
	m.Gateway("default", "resume")
	m.GatewayClosed("default", 4009)
	m.TookOver("default", "failover", time.Millisecond, 1)
	m.Proposed(time.Millisecond, nil)
	m.SnapshotTaken(time.Second, nil)
	m.RESTAnswered("default", 200, time.Millisecond, 0)
	m.ProxyRequest("2xx", time.Millisecond)
	m.CopiesBackups()
	for _, row := range bridgedMetrics {
		var labels []hashi.Label
		for name := range strings.FieldsSeq(row.labels) {
			labels = append(labels, hashi.Label{Name: name, Value: "x"})
		}
		write := map[string]func([]string, float32, []hashi.Label){
			"summary": hashi.AddSampleWithLabels, "counter": hashi.IncrCounterWithLabels, "gauge": hashi.SetGaugeWithLabels,
		}[row.kind]
		write([]string{row.old}, 1, labels)
	}
	return reg
}

// TestMetricsAreClean is `promtool check metrics`. The query is that of scrapes which were set up for version 0.5.
func TestMetricsAreClean(t *testing.T) {
	for _, path := range []string{"/metrics", "/metrics?deprecated=false"} {
		w := httptest.NewRecorder()
		Handler(everything(t)).ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, path, nil))
		if !strings.Contains(w.Body.String(), "\nbotnode_raft_commit_time_seconds_sum 0.001\n") {
			t.Errorf("%s lacks raft's metrics", path)
		}
		if problems, err := promlint.New(w.Body).Lint(); err != nil || len(problems) > 0 {
			t.Errorf("%s: %v, %+v", path, err, problems)
		}
	}
}

// TestMetricsAreDescribed: the list that docs/reference.md is made from has each metric as it is.
func TestMetricsAreDescribed(t *testing.T) {
	families, err := everything(t).Gather()
	if err != nil {
		t.Fatal(err)
	}
	have := make(map[string]*dto.MetricFamily)
	for _, f := range families {
		have[f.GetName()] = f
	}
	own, libraries := List()
	for _, d := range slices.Concat(own, libraries) {
		f := have[d.Name]
		if f == nil {
			t.Errorf("there is no %s", d.Name)
			continue
		}
		var labels []string
		for _, l := range f.GetMetric()[0].GetLabel() {
			labels = append(labels, l.GetName())
		}
		slices.Sort(labels)
		if want := slices.Sorted(slices.Values(d.Labels)); strings.ToLower(f.GetType().String()) != d.Type || f.GetHelp() != d.Help || !slices.Equal(labels, want) {
			t.Errorf("%s is a %s with %v: %s; described as %+v", d.Name, f.GetType(), labels, f.GetHelp(), d)
		}
		delete(have, d.Name)
	}
	for name := range have {
		if strings.HasPrefix(name, prefix) {
			t.Errorf("nothing describes %s", name)
		}
	}
}
