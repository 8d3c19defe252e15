package process

import (
	"errors"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/consensus/store"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/metrics"
	"github.com/botnode/botnode/internal/network/certfile"
	"github.com/botnode/botnode/internal/storage/disk"
	"github.com/botnode/botnode/node"
)

// host is the source of the process's host metrics.
type host struct {
	node  *node.Node
	dir   string
	http  *certfile.Certificate // from --http-tls-cert, or nil
	https bool                  // the admin API has TLS
	proxy *certfile.Certificate // from --proxy-tls-cert, or nil

	logDropped func() int // or nil
}

// metricsHandler gives the node a registry of its own.
func metricsHandler(h host, m *metrics.Meter) (http.Handler, error) {
	reg := prometheus.NewRegistry()
	err := errors.Join(
		admin.RegisterMetrics(reg, h.node.Admin()), m.Register(reg),
		metrics.RegisterHost(reg, h.read), metrics.Bridge(reg),
	)
	// Removed bots are forgotten at each scrape: a handler that ends after the removal still counts its run.
	return metrics.Handler(prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) {
		var removed []string
		h.node.View(func(s *fsm.State) { removed = s.RemovedBots() })
		for _, bot := range removed {
			m.ForgetBot(bot)
		}
		return reg.Gather()
	})), err
}

func (h host) read() metrics.Host {
	out := metrics.Host{Certificates: make(map[string]time.Time)}
	if h.logDropped != nil {
		out.LogDropped = h.logDropped()
	}
	if usage, err := store.UsageOf(h.dir); err == nil {
		out.Storage = (*metrics.Storage)(&usage)
	}
	if s, known := disk.SpaceOf(h.dir); known {
		out.Disk = &metrics.Disk{Free: s.Free, Size: s.Total}
	}
	if own, err := h.node.Keys().Certificate(); err == nil {
		out.Certificates["cluster"] = own.Leaf.NotAfter
		if h.https {
			out.Certificates["admin_api"] = own.Leaf.NotAfter
		}
	}
	if h.http != nil {
		out.Certificates["admin_api"] = h.http.NotAfter()
	}
	if h.proxy != nil {
		out.Certificates["proxy"] = h.proxy.NotAfter()
	}
	return out
}
