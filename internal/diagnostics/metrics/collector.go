package metrics

import (
	"context"
	"slices"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/botnode/botnode/admin/api"
)

// scrapeTimeout bounds how long a scrape may ask the node.
const scrapeTimeout = 5 * time.Second

// prefix begins the names of all metrics of botnode's own.
const prefix = "botnode_"

// sample sends one sample of a metric, with the values of its labels.
type sample func(v float64, labels ...string)

// metric is a row in a table of metrics that are read from a T at each scrape; name excludes the
// prefix. Guilds, users and channels are never labels: there are too many, and they are private.
type metric[T any] struct {
	name, help string
	kind       prometheus.ValueType
	labels     []string
	read       func(from T, out sample)
}

const (
	gauge   = prometheus.GaugeValue
	counter = prometheus.CounterValue
)

// Source is the node that a scrape reads.
type Source interface {
	// Status returns what the node knows of its cluster.
	Status(ctx context.Context) (api.Status, error)
	// CacheStats returns how much of a bot is cached, or nothing if there is no such bot.
	CacheStats(bot string) []api.CacheStats
}

// Register registers a collector that reads a node at each scrape, and those
// of the Go runtime and the process.
func Register(reg prometheus.Registerer, from Source) error {
	for _, c := range []prometheus.Collector{
		&collector{from: from}, collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
	} {
		if err := reg.Register(c); err != nil {
			return err
		}
	}
	return nil
}

// collector reads a Source. It is an unchecked collector, because its series depend on the state.
type collector struct{ from Source }

// Describe implements prometheus.Collector.
func (*collector) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (c *collector) Collect(ch chan<- prometheus.Metric) {
	ctx, cancel := context.WithTimeout(context.Background(), scrapeTimeout)
	defer cancel()
	st, err := c.from.Status(ctx)
	if err != nil {
		ch <- prometheus.NewInvalidMetric(prometheus.NewDesc(prefix+"info", "The node's status.", nil, nil), err)
		return
	}
	to := newScrape(ch)
	sendAll(to, nodeMetrics, &st)
	for _, b := range st.Bots {
		sendAll(to, botMetrics, &b, b.Name)
		if b.Worker != nil {
			sendAll(to, workerMetrics, b.Worker, b.Name)
		}
		for _, k := range c.from.CacheStats(b.Name) {
			sendAll(to, cacheMetrics, &k, b.Name, k.Kind)
		}
	}
	for _, sh := range st.Shards {
		if sh.Owner == st.ID {
			sendAll(to, shardMetrics, &sh, sh.Bot, strconv.Itoa(sh.ID))
		}
	}
}

// scrape is one reading of the metrics.
type scrape struct {
	ch    chan<- prometheus.Metric
	descs map[string]*prometheus.Desc // by name: all shards share them
}

func newScrape(ch chan<- prometheus.Metric) scrape {
	return scrape{ch: ch, descs: make(map[string]*prometheus.Desc)}
}

// sendAll sends all samples of a table. first holds the leading label values of every row.
func sendAll[T any](to scrape, table []metric[T], from T, first ...string) {
	for _, m := range table {
		desc := to.descs[m.name]
		if desc == nil {
			desc = prometheus.NewDesc(prefix+m.name, m.help, m.labels, nil)
			to.descs[m.name] = desc
		}
		m.read(from, func(v float64, labels ...string) {
			s, err := prometheus.NewConstMetric(desc, m.kind, v, append(slices.Clip(first), labels...)...)
			if err != nil {
				s = prometheus.NewInvalidMetric(desc, err)
			}
			to.ch <- s
		})
	}
}
