package metrics

import (
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
)

// MetricDoc describes a metric.
type MetricDoc struct {
	Name string
	Type string // gauge, counter, histogram or summary
	// Labels are the names of its labels.
	Labels []string
	Help   string
}

// List lists a node's own metrics and those of its libraries. It leaves out those of the Go
// runtime and the process.
func List() (own, libraries []MetricDoc) {
	own = slices.Concat(docs(nodeMetrics), docs(botMetrics), docs(workerMetrics), docs(shardMetrics),
		docs(cacheMetrics), docs(hostMetrics), NewMeter().docs)
	for _, row := range bridgedMetrics {
		d := MetricDoc{Name: row.name(), Type: row.kind, Help: row.help, Labels: strings.Fields(snake(row.labels))}
		libraries = append(libraries, d)
	}
	return own, libraries
}

func docs[T any](table []metric[T]) (out []MetricDoc) {
	kinds := map[prometheus.ValueType]string{gauge: "gauge", counter: "counter"}
	for _, m := range table {
		out = append(out, MetricDoc{Name: prefix + m.name, Type: kinds[m.kind], Labels: m.labels, Help: m.help})
	}
	return out
}
