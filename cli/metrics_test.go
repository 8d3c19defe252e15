package cli

import (
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil/promlint"

	"github.com/botnode/botnode/internal/diagnostics/metrics"
	"github.com/botnode/botnode/internal/testkit/certtest"
	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// scrape reads the metrics at an address.
func scrape(t *testing.T, url string) string {
	t.Helper()
	res, err := http.Get(url) //nolint:noctx // a test
	must(t, err)
	defer res.Body.Close()
	b, err := io.ReadAll(res.Body)
	must(t, err)
	return string(b)
}

var metricHelp = regexp.MustCompile(`(?m)^# HELP (botnode_\w+) `)

// TestMetricsOfANode: a running node's metrics are those that the reference describes, the linter
// of `promtool check metrics` has nothing to say of them, and they have
// what only the process knows: its certificates, its disk, its requests to Discord.
func TestMetricsOfANode(t *testing.T) {
	cert, key := certtest.Write(t, t.TempDir(), "localhost", 1)
	addr := testproc.FreeAddr(t)
	joe := startNode(t, withToken, simulated(t), "joe", "--bootstrap", "--cluster-tls", "--metrics-addr", addr,
		"--http-tls-cert", cert, "--http-tls-key", key, "--proxy-addr", "127.0.0.1:0", "--proxy-tls-cert", cert, "--proxy-tls-key", key)
	text := ""
	wait.For(t, "a ready shard", func() error {
		text = scrape(t, "http://"+addr+"/metrics")
		return wait.That(strings.Contains(text, `botnode_shard_ready{bot="default",shard="0"} 1`), "%s", text)
	})
	if strings.Contains(text, "botnode_snapshot_newest") {
		t.Error("there is no snapshot yet")
	}
	for _, line := range []string{
		`botnode_certificate_expiry_timestamp_seconds{listener="cluster"} 1.`, `botnode_certificate_expiry_timestamp_seconds{listener="admin_api"} 1.`,
		`botnode_certificate_expiry_timestamp_seconds{listener="proxy"} 1.`, `botnode_log_files_bytes 6.`, `botnode_snapshot_files_bytes 0`,
		`botnode_log_lines_dropped_total 0`,
		`botnode_rest_requests_total{bot="default",code="2xx"} `, `botnode_rest_request_seconds_count{bot="default"} `,
	} {
		if !strings.Contains(text, "\n"+line) {
			t.Errorf("no line begins with %s", line)
		}
	}
	var described []string
	own, libraries := metrics.List()
	for _, m := range slices.Concat(own, libraries) {
		described = append(described, m.Name)
	}
	for _, m := range metricHelp.FindAllStringSubmatch(text, -1) {
		if !slices.Contains(described, m[1]) {
			t.Errorf("docs/reference.md lacks %s", m[1])
		}
	}
	problems, err := promlint.New(strings.NewReader(scrape(t, "http://"+addr+"/metrics"))).Lint()
	if err != nil || len(problems) > 0 {
		t.Errorf("%v, %+v", err, problems)
	}
	joe.terminate()
}
