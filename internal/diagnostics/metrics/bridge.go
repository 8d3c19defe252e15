package metrics

import (
	"errors"
	"strings"
	"time"
	"unicode"

	armon "github.com/armon/go-metrics"
	armonprom "github.com/armon/go-metrics/prometheus"
	hashi "github.com/hashicorp/go-metrics"
	hashiprom "github.com/hashicorp/go-metrics/prometheus"
	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
)

// bridgeExpiry is how long an idle series is kept, for example that of a removed peer.
const bridgeExpiry = 10 * time.Minute

// deprecated is the prefix of the help text of a metric that has been replaced.
const deprecated = "Deprecated: "

// Bridge adds the metrics of raft and memberlist (hashicorp/go-metrics) and of the log store
// of older versions (armon/go-metrics) to a registry, under botnode_raft_ and botnode_memberlist_.
// A metric whose name or unit breaks Prometheus's conventions appears twice: converted as the table
// of bridged metrics says, and under the library's name, which is deprecated.
//
// Both libraries write to a process-wide collector, so the registry that was bridged last gets the
// metrics of all nodes in the process.
func Bridge(reg prometheus.Registerer) error {
	inner := prometheus.NewRegistry()
	h, err := hashiprom.NewPrometheusSinkFrom(hashiprom.PrometheusOpts{
		Expiration: bridgeExpiry, Registerer: inner, Name: "botnode_raft_sink",
	})
	if err != nil {
		return err
	}
	a, err := armonprom.NewPrometheusSinkFrom(armonprom.PrometheusOpts{
		Expiration: bridgeExpiry, Registerer: inner, Name: "botnode_store_sink",
	})
	if err != nil {
		return err
	}
	hc := hashi.DefaultConfig("botnode")
	hc.EnableHostname = false
	hc.EnableRuntimeMetrics = false // the registry already has the runtime's metrics
	ac := armon.DefaultConfig("botnode")
	ac.EnableHostname = false
	ac.EnableRuntimeMetrics = false
	_, herr := hashi.NewGlobal(hc, h)
	_, aerr := armon.NewGlobal(ac, a)
	return errors.Join(herr, aerr, reg.Register(newBridge(inner)))
}

// bridge exports the libraries' metrics with Prometheus-style names and units.
type bridge struct {
	from prometheus.Gatherer
	rows map[string]bridged // by the library's name, with the prefix
}

func newBridge(from prometheus.Gatherer) *bridge {
	b := &bridge{from: from, rows: make(map[string]bridged)}
	for _, row := range bridgedMetrics {
		b.rows[prefix+row.old] = row
	}
	return b
}

// Describe implements prometheus.Collector.
func (*bridge) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (b *bridge) Collect(ch chan<- prometheus.Metric) {
	families, err := b.from.Gather()
	if err != nil {
		ch <- prometheus.NewInvalidMetric(prometheus.NewDesc("botnode_raft_sink",
			"Metrics of the raft and memberlist libraries.",
			nil, nil), err)
	}
	for _, f := range families {
		old := f.GetName()
		row, known := b.rows[old]
		name := old
		if known {
			name = row.name()
		}
		for _, m := range f.GetMetric() {
			if known {
				ch <- translated(m, name, row.help, row.unit.scale, snake)
			}
			if name != old || !known {
				ch <- translated(m, old, oldHelp(old, name), 1, func(label string) string { return label })
			}
		}
	}
}

// oldHelp is the help of a metric under its library's name.
func oldHelp(old, name string) string {
	switch {
	case name != old:
		return deprecated + "use " + name + "."
	case strings.HasPrefix(old, prefix+"raft_boltdb_"):
		return deprecated + "it measures the log store of older versions; use botnode_log_append_seconds."
	}
	return "A metric exported by the raft or memberlist library."
}

// translated returns a sample under another name, with its value multiplied by scale.
func translated(m *dto.Metric, name, help string, scale float64, label func(string) string) prometheus.Metric {
	var names, values []string
	for _, l := range m.GetLabel() {
		names = append(names, label(l.GetName()))
		values = append(values, l.GetValue())
	}
	desc := prometheus.NewDesc(name, help, names, nil)
	var out prometheus.Metric
	var err error
	switch s := m.GetSummary(); {
	case s != nil:
		quantiles := make(map[float64]float64)
		for _, q := range s.GetQuantile() {
			quantiles[q.GetQuantile()] = q.GetValue() * scale
		}
		out, err = prometheus.NewConstSummary(desc, s.GetSampleCount(), s.GetSampleSum()*scale, quantiles, values...)
	case m.GetCounter() != nil:
		out, err = prometheus.NewConstMetric(desc, counter, m.GetCounter().GetValue()*scale, values...)
	default:
		out, err = prometheus.NewConstMetric(desc, gauge, m.GetGauge().GetValue()*scale, values...)
	}
	if err != nil {
		return prometheus.NewInvalidMetric(desc, err)
	}
	return out
}

// snake turns camelCase into snake_case. An acronym is one word.
func snake(s string) string {
	var b strings.Builder
	runes := []rune(s)
	for i, r := range runes {
		if i > 0 && startsWord(runes, i) {
			b.WriteByte('_')
		}
		b.WriteRune(unicode.ToLower(r))
	}
	return b.String()
}

// startsWord reports whether a word of a camelCase name starts at i, which is above 0.
func startsWord(name []rune, i int) bool {
	if !unicode.IsUpper(name[i]) {
		return false
	}
	afterWord := unicode.IsLower(name[i-1])
	afterAcronym := unicode.IsUpper(name[i-1]) && i+1 < len(name) && unicode.IsLower(name[i+1])
	return afterWord || afterAcronym
}
