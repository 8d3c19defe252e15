package manifests

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/grafana/grafana-foundation-sdk/go/cog"
	"github.com/grafana/grafana-foundation-sdk/go/dashboard"
	"github.com/grafana/grafana-foundation-sdk/go/prometheus"
	"github.com/grafana/grafana-foundation-sdk/go/stat"
	"github.com/grafana/grafana-foundation-sdk/go/timeseries"
)

// TestDashboard reads the dashboard into Grafana's own types, with the options of its panels. Fields
// that are left out have Grafana's defaults.
func TestDashboard(t *testing.T) {
	known := cog.NewRuntime()
	known.RegisterPanelcfgVariant(stat.VariantConfig())
	known.RegisterPanelcfgVariant(timeseries.VariantConfig())
	known.RegisterDataqueryVariant(prometheus.VariantConfig())
	text, err := os.ReadFile("../../deploy/prometheus/dashboard.json")
	if err != nil {
		t.Fatal(err)
	}
	for _, fault := range faults(t, text) {
		t.Error(fault)
	}
	wrong := strings.NewReplacer(`"unit": "short"`, `"units": "short"`, `"w": 6,`, `"w": "six",`).Replace(string(text))
	if found := faults(t, []byte(wrong)); len(found) < 2 {
		t.Errorf("a field that there isn't and a text for a number are read as %q", found)
	}
}

// faults returns what Grafana doesn't know of a dashboard.
func faults(t *testing.T, text []byte) (found []string) {
	t.Helper()
	var d dashboard.Dashboard //nolint:staticcheck // the shipped dashboard has this schema
	err := d.UnmarshalJSONStrict(text)
	var all cog.BuildErrors
	if err != nil && !errors.As(err, &all) {
		return []string{err.Error()}
	}
	for _, e := range all {
		if e.Message != "required field is missing from input" {
			found = append(found, e.Error())
		}
	}
	return found
}
