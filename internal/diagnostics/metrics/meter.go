package metrics

import (
	"errors"
	"net/http"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Meter counts what happens on a node between two scrapes: handlers, gateway
// connections, take-overs, the log. It implements the Metrics of the node.
type Meter struct {
	all  []prometheus.Collector
	docs []MetricDoc

	handlers         *prometheus.HistogramVec
	commands         *prometheus.CounterVec
	conflicts        *prometheus.CounterVec
	skipped          *prometheus.CounterVec
	events           *prometheus.CounterVec
	gateway          *prometheus.CounterVec
	closes           *prometheus.CounterVec
	takeovers        *prometheus.HistogramVec
	replayed         *prometheus.CounterVec
	appends          prometheus.Observer
	logEntries       prometheus.Counter
	logBytes         prometheus.Counter
	proposals        *prometheus.HistogramVec
	snapshots        *prometheus.HistogramVec
	snapshotFailures prometheus.Counter
	rest             *prometheus.CounterVec
	restTook         *prometheus.HistogramVec
	restWaited       *prometheus.HistogramVec
	proxyRequests    *prometheus.CounterVec
	proxyTook        *prometheus.HistogramVec
	backupAt         prometheus.Gauge
	backupSize       prometheus.Gauge
	backupFailures   prometheus.Counter
	copies           *prometheus.CounterVec
}

// Buckets of times, in seconds: a handler waits for Discord, a take-over for an
// election, an append for the disk.
var (
	handlerBuckets  = []float64{.001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30}
	takeoverBuckets = []float64{.01, .02, .04, .06, .08, .1, .15, .25, .5, 1, 2.5, 5, 15, 60, 300, 3600}
	logBuckets      = []float64{.0001, .00025, .0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5}
	snapshotBuckets = []float64{.01, .05, .1, .5, 1, 2.5, 5, 10, 30, 60}
)

// NewMeter makes a meter.
func NewMeter() *Meter {
	m := new(Meter)
	m.handlers = m.histograms("handler_seconds",
		"Duration of handler runs, by result: ok, failed, panicked, timed_out, cancelled, postponed, late, refused.",
		handlerBuckets, "bot", "handler", "result")
	m.commands = m.counters("commands_total",
		"Runs of commands, components, modals and autocompletions, by command name or custom ID pattern, and result.",
		"bot", "command", "result")
	m.conflicts = m.counters("handler_conflicts_total",
		"Handler runs that were repeated because of a conflict: "+
			"a key that the handler had read changed before it committed.", "bot", "handler")
	m.skipped = m.counters("interactions_skipped_total", "Interactions skipped because they were too old to answer.",
		"bot", "handler")
	m.events = m.counters("gateway_events_total", "Events that this node read from Discord.", "bot")
	m.gateway = m.counters("gateway_total",
		"Gateway connection events: connected, identify, resume, reconnect (op 7), invalid (op 9), unreachable.", "bot",
		"what")
	m.closes = m.counters("gateway_closes_total",
		"Gateway connections lost or closed by Discord, by close code (none if there was no code).", "bot", "code")
	m.takeovers = m.histograms("takeover_seconds",
		"Downtime of shards that this node took over. It starts when the previous node fails or a move begins, "+
			"and ends with the first event on this node.", takeoverBuckets, "bot", "why")
	m.replayed = m.counters("takeover_replayed_events_total",
		"Missed events that Discord replayed when this node took over a shard and resumed its session.", "bot", "why")
	m.appends = m.histograms("log_append_seconds", "Duration of durable appends to the Raft log.",
		logBuckets).WithLabelValues()
	m.logEntries = m.counters("log_entries_total", "Entries appended to the Raft log.").WithLabelValues()
	m.logBytes = m.counters("log_bytes_total", "Bytes appended to the Raft log.").WithLabelValues()
	m.proposals = m.histograms("proposal_seconds", "Latency of this node's writes through Raft, by result: ok, failed.",
		logBuckets, "result")
	m.snapshots = m.histograms("snapshot_seconds", "Duration of snapshots, by result: ok, failed.", snapshotBuckets,
		"result")
	m.snapshotFailures = m.counters("snapshot_failures_total",
		"Snapshots that this node could not take.").WithLabelValues()
	m.rest = m.counters("rest_requests_total",
		"Discord REST requests including retries, by status: 2xx, 3xx, 4xx (except 429), 429, 5xx, error (no reply).",
		"bot", "code")
	m.restTook = m.histograms("rest_request_seconds",
		"Time from sending a Discord REST request to receiving the response headers.", handlerBuckets, "bot")
	m.restWaited = m.histograms("rest_request_with_wait_seconds",
		"Latency of Discord REST requests, including rate limit waits.", handlerBuckets, "bot")
	m.proxyRequests = m.counters("proxy_requests_total",
		"Requests from proxy clients, by status class: 2xx and so on, or none if there was no response.", "code")
	m.proxyTook = m.histograms("proxy_request_seconds",
		"Duration of requests from proxy clients, including rate limit waits.", handlerBuckets)
	m.backupFailures = m.counters("backup_failures_total", "Backups that this node could not save.").WithLabelValues()
	m.backupAt = m.gauge("backup_last_success_timestamp_seconds",
		"Unix time of the newest backup that this node knows of; 0 if there is none.")
	m.copies = m.counters("backup_copies_total", "Backups that this node copied to --backup-s3, by result: ok, failed.",
		"result")
	m.backupSize = m.gauge("backup_last_size_bytes", "Size of the newest backup that this node knows of.")
	return m
}

func (m *Meter) add(c prometheus.Collector, kind, name, help string, labels ...string) {
	m.all = append(m.all, c)
	m.docs = append(m.docs, MetricDoc{Name: prefix + name, Type: kind, Labels: labels, Help: help})
}

func (m *Meter) gauge(name, help string) prometheus.Gauge {
	g := prometheus.NewGauge(prometheus.GaugeOpts{Name: prefix + name, Help: help})
	m.add(g, "gauge", name, help)
	return g
}

// CopiesBackups initializes the copy counters to 0, so that the first copy shows as an increase.
func (m *Meter) CopiesBackups() {
	for _, result := range []string{"ok", "failed"} {
		m.copies.WithLabelValues(result)
	}
}

// BackupCopied counts the outcome of copying a backup.
func (m *Meter) BackupCopied(err error) {
	m.copies.WithLabelValues(outcome(err)).Inc()
}

// Backup records the latest backup and the outcome of the latest attempt.
func (m *Meter) Backup(last time.Time, bytes int64, err error) {
	if err != nil {
		m.backupFailures.Inc()
	}
	if !last.IsZero() {
		m.backupAt.Set(timestamp(last))
		m.backupSize.Set(float64(bytes))
	}
}

func (m *Meter) counters(name, help string, labels ...string) *prometheus.CounterVec {
	v := prometheus.NewCounterVec(prometheus.CounterOpts{Name: prefix + name, Help: help}, labels)
	m.add(v, "counter", name, help, labels...)
	return v
}

func (m *Meter) histograms(name, help string, buckets []float64, labels ...string) *prometheus.HistogramVec {
	v := prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: prefix + name, Help: help, Buckets: buckets}, labels)
	m.add(v, "histogram", name, help, labels...)
	return v
}

// Register makes the meter's series part of a registry.
func (m *Meter) Register(reg prometheus.Registerer) error {
	var failures []error
	for _, c := range m.all {
		failures = append(failures, reg.Register(c))
	}
	return errors.Join(failures...)
}

// ForgetBot drops the series of a bot.
func (m *Meter) ForgetBot(bot string) {
	for _, c := range m.all {
		if series, ok := c.(interface{ DeletePartialMatch(prometheus.Labels) int }); ok {
			series.DeletePartialMatch(prometheus.Labels{"bot": bot})
		}
	}
}

// HandlerEnded records how long a run of a handler took. This method and those that follow implement node.Metrics.
func (m *Meter) HandlerEnded(bot, handler, result string, took time.Duration) {
	m.handlers.WithLabelValues(bot, handler, result).Observe(took.Seconds())
}

// CommandEnded counts a run of a command.
func (m *Meter) CommandEnded(bot, command, result string) {
	m.commands.WithLabelValues(bot, command, result).Inc()
}

// HandlerConflict counts a run that has to be repeated.
func (m *Meter) HandlerConflict(bot, handler string) {
	m.conflicts.WithLabelValues(bot, handler).Inc()
}

// InteractionSkipped counts an interaction that came too late.
func (m *Meter) InteractionSkipped(bot, handler string) {
	m.skipped.WithLabelValues(bot, handler).Inc()
}

// EventsRead counts events.
func (m *Meter) EventsRead(bot string, n uint64) { m.events.WithLabelValues(bot).Add(float64(n)) }

// Gateway counts what happens to gateway connections.
func (m *Meter) Gateway(bot, what string) { m.gateway.WithLabelValues(bot, what).Inc() }

// GatewayClosed counts connections that ended.
func (m *Meter) GatewayClosed(bot string, code int) {
	label := "none"
	if code != 0 {
		label = strconv.Itoa(code)
	}
	m.closes.WithLabelValues(bot, label).Inc()
}

// TookOver counts take-overs.
func (m *Meter) TookOver(bot, why string, gap time.Duration, replayed int) {
	m.takeovers.WithLabelValues(bot, why).Observe(gap.Seconds())
	m.replayed.WithLabelValues(bot, why).Add(float64(replayed))
}

// StoredLogs counts a durable append.
func (m *Meter) StoredLogs(entries int, bytes int64, took time.Duration) {
	m.appends.Observe(took.Seconds())
	m.logEntries.Add(float64(entries))
	m.logBytes.Add(float64(bytes))
}

// Proposed counts the answer to a proposal.
func (m *Meter) Proposed(took time.Duration, err error) {
	m.proposals.WithLabelValues(outcome(err)).Observe(took.Seconds())
}

// SnapshotTaken counts a snapshot.
func (m *Meter) SnapshotTaken(took time.Duration, err error) {
	m.snapshots.WithLabelValues(outcome(err)).Observe(took.Seconds())
	if err != nil {
		m.snapshotFailures.Inc()
	}
}

// RESTAnswered counts a request to Discord; status is 0 if it had no answer.
func (m *Meter) RESTAnswered(bot string, status int, took, waited time.Duration) {
	m.rest.WithLabelValues(bot, statusClass(status)).Inc()
	m.restTook.WithLabelValues(bot).Observe(took.Seconds())
	m.restWaited.WithLabelValues(bot).Observe((waited + took).Seconds())
}

// statusClass maps any status to one of a few label values.
func statusClass(status int) string {
	switch {
	case status == http.StatusTooManyRequests:
		return "429"
	case status >= 200 && status < 600:
		return strconv.Itoa(status/100) + "xx"
	}
	return "error"
}

// ProxyRequest counts a request of a client of the proxy.
func (m *Meter) ProxyRequest(code string, took time.Duration) {
	m.proxyRequests.WithLabelValues(code).Inc()
	m.proxyTook.WithLabelValues().Observe(took.Seconds())
}

func outcome(err error) string {
	if err != nil {
		return "failed"
	}
	return "ok"
}
