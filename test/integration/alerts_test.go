//go:build unix

package integration

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"math/big"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/network/freeport"
	"github.com/botnode/botnode/internal/testkit/testbot"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/wait"
)

const rulesFile = "../../deploy/prometheus/botnode.rules.yml"

// watcher is a Prometheus that watches a cluster, with the alerts that are shipped.
type watcher struct {
	c    *cluster
	addr string
}

// Watch starts a Prometheus, the program at path. Its alerts fire at once instead of after a while.
func (c *cluster) Watch(path string, nodes ...*testcluster.Node) *watcher {
	c.T.Helper()
	rules, err := os.ReadFile(rulesFile)
	c.Must(err)
	atOnce := regexp.MustCompile(`(?m)^( +for: ).*$`).ReplaceAllString(string(rules), "${1}0s")
	c.File("rules.yml", atOnce)
	var targets []string
	for _, n := range nodes {
		targets = append(targets, fmt.Sprintf("%q", n.HTTP))
	}
	config := c.File("prometheus.yml", `
global: {scrape_interval: 1s, scrape_timeout: 1s, evaluation_interval: 500ms}
rule_files: [rules.yml]
scrape_configs: [{job_name: botnode, static_configs: [{targets: [`+strings.Join(targets, ", ")+`]}]}]
`)
	w := &watcher{c: c}
	w.addr, err = freeport.Addr()
	c.Must(err)
	p, err := testproc.Start(testproc.Options{Path: path, Log: filepath.Join(c.Dir, "prometheus.log"), Args: []string{
		"--config.file=" + config, "--storage.tsdb.path=" + filepath.Join(c.Dir,
			"prometheus"), "--web.listen-address=" + w.addr,
	}})
	c.Must(err)
	c.T.Cleanup(func() { p.Close() })
	return w
}

// firing returns the alerts that fire, with their labels.
func (w *watcher) firing() (map[string][]string, error) {
	var answer struct {
		Data struct {
			Alerts []struct{ Labels map[string]string }
		}
	}
	out := make(map[string][]string)
	err := w.get("/api/v1/alerts", &answer)
	for _, a := range answer.Data.Alerts {
		out[a.Labels["alertname"]] = append(out[a.Labels["alertname"]], fmt.Sprint(a.Labels))
	}
	return out, err
}

// WaitSample waits until a query has a result.
func (w *watcher) WaitSample(query string) {
	w.c.T.Helper()
	wait.For(w.c.T, query, func() error {
		var answer struct {
			Data struct{ Result []any }
		}
		err := w.get("/api/v1/query?query="+url.QueryEscape(query), &answer)
		return wait.That(err == nil && len(answer.Data.Result) > 0, "%v", err)
	})
}

// get asks Prometheus.
func (w *watcher) get(path string, out any) error {
	req, err := http.NewRequestWithContext(w.c.T.Context(), http.MethodGet, "http://"+w.addr+path, http.NoBody)
	if err != nil {
		return err
	}
	res, err := w.c.HTTP(w.c.Nodes["joe"]).Do(req)
	if err != nil {
		return err
	}
	defer func() { _ = res.Body.Close() }()
	return json.NewDecoder(res.Body).Decode(out)
}

// AskAll asks what the panels of the dashboard do. Most of them have something to show of any
// cluster.
func (w *watcher) AskAll() {
	w.c.T.Helper()
	text, err := os.ReadFile("../../deploy/prometheus/dashboard.json")
	w.c.Must(err)
	var board struct {
		Panels []struct {
			Title   string
			Targets []struct{ Expr string }
		}
	}
	w.c.Must(json.Unmarshal(text, &board))
	asked, answered := 0, 0
	for _, p := range board.Panels {
		for _, target := range p.Targets {
			var answer struct {
				Error string
				Data  struct{ Result []any }
			}
			w.c.Must(w.get("/api/v1/query?query="+url.QueryEscape(strings.ReplaceAll(target.Expr, "$job", "botnode")),
				&answer))
			if asked++; len(answer.Data.Result) > 0 {
				answered++
			}
			if answer.Error != "" {
				w.c.T.Errorf("panel %q: %s", p.Title, answer.Error)
			}
		}
	}
	w.c.T.Logf("%d of %d queries of the dashboard have a result", answered, asked)
	if answered < asked/2 {
		w.c.T.Error("that is too few")
	}
}

// WaitAlert waits until an alert fires that has a label of this value.
func (w *watcher) WaitAlert(name, value string) {
	w.c.T.Helper()
	wait.For(w.c.T, name+" fires", func() error {
		all, err := w.firing()
		return wait.That(err == nil && strings.Contains(strings.Join(all[name], " "), ":"+value), "%v, %v", all, err)
	})
}

// WaitQuiet waits until nothing fires but one alert.
func (w *watcher) WaitQuiet(but string) {
	w.c.T.Helper()
	wait.For(w.c.T, "no alert fires", func() error {
		all, err := w.firing()
		delete(all, but)
		return wait.That(err == nil && len(all) == 0, "%v, %v", all, err)
	})
}

// shortLived makes a certificate for loopback that ends in three days, and returns its files.
func (c *cluster) shortLived() (cert, key string) {
	c.T.Helper()
	pair, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	c.Must(err)
	form := &x509.Certificate{
		SerialNumber: big.NewInt(1), NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(72 * time.Hour),
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
	}
	der, err := x509.CreateCertificate(rand.Reader, form, form, pair.Public(), pair)
	c.Must(err)
	secret, err := x509.MarshalPKCS8PrivateKey(pair)
	c.Must(err)
	text := func(kind string, b []byte) string {
		return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: b}))
	}
	return c.File("cert.pem", text("CERTIFICATE", der)), c.File("key.pem", text("PRIVATE KEY", secret))
}

// TestAlerts breaks a cluster in all the ways that there are alerts for.
func TestAlerts(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("long form: Prometheus needs a minute; `.ci/release deploy` runs it")
	}
	prometheus, err := exec.LookPath("prometheus")
	if err != nil {
		t.Skip("there is no prometheus here; `.ci/release deploy` gets it on Debian")
	}
	home := t.TempDir()
	c := &cluster{testcluster.New(t, testcluster.Real{Dir: home}, testcluster.Options(3))}
	c.Program.Bot = testbot.Talk
	nowhere, err := freeport.Addr()
	must(t, err)
	c.Env = []string{"AWS_ACCESS_KEY_ID=key", "AWS_SECRET_ACCESS_KEY=secret"}
	c.Trio("--backup-dir", filepath.Join(c.Dir, "backups"), "--backup-every", "2s", "--backup-s3",
		"http://"+nowhere+"/backups")
	proxy, err := freeport.Addr()
	must(t, err)
	cert, key := c.shortLived()
	stranger := c.New("stranger", "--bootstrap", "--proxy-addr", proxy, "--proxy-tls-cert", cert, "--proxy-tls-key", key)
	stranger.Args = append(stranger.Args, "--files", "data", "--", "false")
	w := c.Watch(prometheus, c.Nodes["joe"], c.Nodes["mike"], c.Nodes["robert"], stranger)
	w.WaitAlert("BotnodeBackupsNotCopied", "botnode") // nothing listens there
	w.WaitQuiet("BotnodeBackupsNotCopied")
	w.AskAll()

	breaks := []struct {
		alert, value string
		do           func()
	}{
		{"BotnodeHandlersFail", "talk", func() {
			c.Say(0, "!fail")
			w.WaitSample(`botnode_handler_seconds_count{result="failed"}`)
			c.Say(0, "!fail") // a rate is between two samples
		}},
		{"BotnodeProblem", "dead_letters", func() {}}, // what becomes of the same message
		{"BotnodeEventsLost", "default", func() {
			c.Inject(sim.Fault{Kind: "expire"})
			c.Inject(sim.Fault{Kind: "cut"})
		}},
		{"BotnodeInvalidRequests", "default", func() {
			c.WaitServed()
			c.Inject(sim.Fault{Kind: "rest_error", Status: http.StatusForbidden, Count: 1100})
			must(t, c.Sim.StartLoad(sim.Load{Kind: "ping", Rate: 500, N: 1100}).Wait()) // a refusal costs one request
		}},
		{"BotnodeNotConnected", "shards_not_ready", func() { c.Inject(sim.Fault{Kind: "outage", MS: 15_000}) }},
		{"BotnodeCertificateEnds", "proxy", func() { c.Launch(stranger) }},
		{"BotnodeTwoClusters", "botnode", func() {}}, // the stranger's
		{"BotnodeWorkerDown", "default", func() {}},  // its worker ends at once
		{"BotnodeWorkerCrashes", "default", func() {}},
		{"BotnodeFilesUnreplicated", "default", func() {
			must(t, os.WriteFile(filepath.Join(home, "data", "large"), nil, 0o600))
			must(t, os.Truncate(filepath.Join(home, "data", "large"), 1<<30))
		}},
		{"BotnodeNodeDown", "robert", func() {
			c.Kill9("stranger")
			c.Kill9("robert")
		}},
		{"BotnodeNoLeader", "page", func() { c.Kill9("mike") }},
	}
	rules, err := os.ReadFile(rulesFile)
	must(t, err)
	if n := strings.Count(string(rules), "- alert: "); n != 1+len(breaks) {
		t.Errorf("%d alerts, and %d ways to break a cluster for them", n, 1+len(breaks))
	}
	for _, b := range breaks {
		b.do()
		w.WaitAlert(b.alert, b.value)
		t.Logf("%s fires", b.alert)
	}
}
