package metrics

import (
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	dto "github.com/prometheus/client_model/go"
)

// Handler serves a registry at /metrics. With ?deprecated=false it leaves out the deprecated names.
func Handler(reg prometheus.Gatherer) http.Handler {
	o := promhttp.HandlerOpts{MaxRequestsInFlight: 4, Timeout: 20 * time.Second}
	all := promhttp.HandlerFor(reg, o)
	current := promhttp.HandlerFor(currentOnly{reg}, o)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		with := true
		if text := r.URL.Query().Get("deprecated"); text != "" {
			var err error
			if with, err = strconv.ParseBool(text); err != nil {
				http.Error(w, `query parameter "deprecated" must be true or false`, http.StatusBadRequest)
				return
			}
		}
		if with {
			all.ServeHTTP(w, r)
			return
		}
		current.ServeHTTP(w, r)
	})
}

// currentOnly filters out deprecated metrics.
type currentOnly struct{ prometheus.Gatherer }

// Gather implements prometheus.Gatherer.
func (g currentOnly) Gather() ([]*dto.MetricFamily, error) {
	families, err := g.Gatherer.Gather()
	isDeprecated := func(f *dto.MetricFamily) bool { return strings.HasPrefix(f.GetHelp(), deprecated) }
	return slices.DeleteFunc(families, isDeprecated), err
}
