package admin

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/metrics"
	"github.com/botnode/botnode/replica"
)

// RegisterMetrics registers a collector that reads b at each scrape, and those of the Go runtime and the process.
func RegisterMetrics(reg prometheus.Registerer, b Backend) error {
	return metrics.Register(reg, metricsSource{b.Reporter, b.Replica})
}

// metricsSource is the part of a Backend that a scrape reads.
type metricsSource struct {
	Reporter
	state *replica.Replica
}

// CacheStats implements metrics.Source.
func (s metricsSource) CacheStats(bot string) (stats []api.CacheStats) {
	_, _ = s.state.Bot(bot, func(b *fsm.Bot) { stats = cacheStats(b) }) // a removed bot has none
	return stats
}
