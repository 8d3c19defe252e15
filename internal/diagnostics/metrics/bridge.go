package metrics

import (
	"errors"
	"strings"
	"time"
	"unicode"

	hashi "github.com/hashicorp/go-metrics"
	hashiprom "github.com/hashicorp/go-metrics/prometheus"
	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
)

// bridgeExpiry is how long an idle series is kept, for example that of a removed peer.
const bridgeExpiry = 10 * time.Minute

// Bridge adds the metrics of raft and memberlist (hashicorp/go-metrics) to a registry, with the names and units that
// bridgedMetrics gives them.
//
// The libraries write to a process-wide collector, so the registry that was bridged last gets the
// metrics of all nodes in the process.
func Bridge(reg prometheus.Registerer) error {
	inner := prometheus.NewRegistry()
	h, err := hashiprom.NewPrometheusSinkFrom(hashiprom.PrometheusOpts{
		Expiration: bridgeExpiry, Registerer: inner, Name: "botnode_raft_sink",
	})
	if err != nil {
		return err
	}
	hc := hashi.DefaultConfig("botnode")
	hc.EnableHostname = false
	hc.EnableRuntimeMetrics = false // the registry already has the runtime's metrics
	_, err = hashi.NewGlobal(hc, h)
	return errors.Join(err, reg.Register(newBridge(inner)))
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
		row, isKnown := b.rows[f.GetName()]
		if !isKnown {
			continue
		}
		for _, m := range f.GetMetric() {
			ch <- row.translate(m)
		}
	}
}

// translate returns a library's sample with Prometheus's name, labels and unit.
func (b bridged) translate(m *dto.Metric) prometheus.Metric {
	scale := b.unit.scale
	var names, values []string
	for _, l := range m.GetLabel() {
		names = append(names, snake(l.GetName()))
		values = append(values, l.GetValue())
	}
	desc := prometheus.NewDesc(b.name(), b.help, names, nil)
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
