package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Host is what a node's process knows about itself, apart from the cluster.
type Host struct {
	// Storage is nil if the data directory can't be read: a failing disk must not fail the scrape.
	Storage *Storage
	// Disk is the space on the data directory's disk, or nil if unknown.
	Disk *Disk
	// Certificates are the expiry times of the certificates in use, by listener: cluster, admin_api or proxy.
	Certificates map[string]time.Time
	// LogDropped counts the log lines that didn't reach standard error.
	LogDropped int
}

// Storage is what a node keeps in its data directory.
type Storage struct {
	LogBytes, SnapshotBytes int64
	NewestSnapshot          time.Time // zero for none
}

// Disk is the space on a disk, in bytes.
type Disk struct{ Free, Size uint64 }

var hostMetrics = []metric[*Host]{
	{"disk_free_bytes", "Free bytes on the disk of the node's data directory. The node exits if the disk fills up.",
		gauge, nil, diskSpace(func(d *Disk) uint64 { return d.Free })},
	{"disk_size_bytes", "Size of the disk of the node's data directory.", gauge, nil,
		diskSpace(func(d *Disk) uint64 { return d.Size })},
	{"log_files_bytes", "Size of the Raft log files in the data directory, including preallocated space.", gauge, nil,
		storage(func(s *Storage) float64 { return float64(s.LogBytes) })},
	{"snapshot_files_bytes", "Size of the snapshots in the data directory.", gauge, nil,
		storage(func(s *Storage) float64 { return float64(s.SnapshotBytes) })},
	{"snapshot_newest_timestamp_seconds",
		"When the newest snapshot in the data directory was written; absent if there is none.", gauge, nil,
		func(h *Host, out sample) {
			if h.Storage != nil && !h.Storage.NewestSnapshot.IsZero() {
				out(timestamp(h.Storage.NewestSnapshot))
			}
		}},
	{"log_lines_dropped_total", "Log lines that were dropped because standard error was full or closed.", counter, nil,
		func(h *Host, out sample) { out(float64(h.LogDropped)) }},
	{"certificate_expiry_timestamp_seconds",
		"When this node's TLS certificate expires, by listener: cluster, admin_api, proxy.",
		gauge, []string{"listener"}, func(h *Host, out sample) {
			for listener, end := range h.Certificates {
				out(timestamp(end), listener)
			}
		}},
}

// storage samples a figure of the data directory, if the directory is readable.
func storage(read func(*Storage) float64) func(*Host, sample) {
	return func(h *Host, out sample) {
		if h.Storage != nil {
			out(read(h.Storage))
		}
	}
}

func diskSpace(read func(*Disk) uint64) func(*Host, sample) {
	return func(h *Host, out sample) {
		if h.Disk != nil {
			out(float64(read(h.Disk)))
		}
	}
}

// RegisterHost registers a collector that calls read at each scrape.
func RegisterHost(reg prometheus.Registerer, read func() Host) error {
	return reg.Register(hostCollector(read))
}

type hostCollector func() Host

// Describe implements prometheus.Collector.
func (hostCollector) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (read hostCollector) Collect(ch chan<- prometheus.Metric) {
	h := read()
	sendAll(newScrape(ch), hostMetrics, &h)
}

// timestamp returns t in Unix seconds, as Prometheus expects.
func timestamp(t time.Time) float64 { return float64(t.UnixMilli()) / 1000 }
