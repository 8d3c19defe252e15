package install

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/internal/diagnostics/metrics"
	"github.com/botnode/botnode/worker"
)

// tool runs a program that checks a file of deploy/, where the machine has it.
func tool(t *testing.T, name string, args ...string) {
	t.Helper()
	if _, err := exec.LookPath(name); err != nil {
		debian := map[string]string{"systemd-analyze": "systemd", "promtool": "prometheus"}
		t.Skipf("it needs %s, which is in Debian's package %s", name, debian[name])
	}
	if out, err := exec.CommandContext(t.Context(), name, args...).CombinedOutput(); err != nil {
		t.Errorf("%s %s: %v\n%s", name, strings.Join(args, " "), err, out)
	}
}

// TestUnit has systemd read the unit, and say how much of the machine it leaves open: of 100, at
// most 15.
func TestUnit(t *testing.T) {
	text, err := os.ReadFile(filepath.Join(root, "deploy/systemd/botnode.service"))
	if err != nil {
		t.Fatal(err)
	}
	for _, line := range []string{"RestartPreventExitStatus=2", "Environment=GOTRACEBACK=crash", "LimitCORE=0"} {
		if !strings.Contains(string(text), "\n"+line+"\n") {
			t.Errorf("the unit lacks %s, by which a crash is restarted and a wrong setting isn't", line)
		}
	}
	analyze(t, "")
}

// TestUnitWithAWorker does the same with the addition for a worker, whose time to stop has to cover the defaults.
func TestUnitWithAWorker(t *testing.T) {
	text, err := os.ReadFile(filepath.Join(root, "deploy/systemd/worker.conf"))
	if err != nil {
		t.Fatal(err)
	}
	const ending = 15*time.Second + 25*time.Second // of the program, and of the node
	stop := worker.DefaultStartTimeout + worker.DefaultDrainTimeout + ending + 5*time.Second
	timeout := fmt.Sprintf("TimeoutStopSec=%.0f", stop.Seconds())
	for _, line := range []string{
		"KillMode=mixed", "MemoryDenyWriteExecute=no", "SystemCallFilter=capset", "SystemCallFilter=@resources @chown",
		timeout,
	} {
		if !strings.Contains(string(text), "\n"+line+"\n") {
			t.Errorf("worker.conf lacks %s", line)
		}
	}
	analyze(t, string(text))
}

// analyze has systemd check the unit with an addition, and rate its exposure.
func analyze(t *testing.T, addition string) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, "deploy/systemd/botnode.service"))
	if err != nil {
		t.Fatal(err)
	}
	// It wants a program that is there, and this one is.
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	unit := filepath.Join(t.TempDir(), "botnode.service")
	here := strings.ReplaceAll(string(text)+addition, "ExecStart=botnode", "ExecStart="+self)
	if !strings.Contains(here, self) {
		t.Fatal("the unit doesn't start botnode")
	}
	if err := os.WriteFile(unit, []byte(here), 0o600); err != nil {
		t.Fatal(err)
	}
	tool(t, "systemd-analyze", "verify", "--man=no", unit)
	tool(t, "systemd-analyze", "security", "--offline=yes", "--threshold=15", unit)
}

// TestAlertRules runs the unit tests of the alerts. `.ci/release deploy` has them fire.
func TestAlertRules(t *testing.T) {
	tool(t, "promtool", "test", "rules", filepath.Join(root, "deploy/prometheus/botnode.rules.test.yml"))
}

// part of a query that names a metric, with what stands in braces after it.
var part = regexp.MustCompile(`\b(botnode_[a-z0-9_]+)(\{[^}]*\})?`)

// label before its comparison.
var label = regexp.MustCompile(`([a-z_]+)\s*(?:=~|!~|!=|=)\s*"`)

// TestQueries checks that the dashboard and the alerts ask for metrics, and for labels of them, that
// there are.
func TestQueries(t *testing.T) {
	known := metricLabels()
	for _, name := range []string{"botnode.rules.yml", "dashboard.json"} {
		text, err := os.ReadFile(filepath.Join(root, "deploy/prometheus", name))
		if err != nil {
			t.Fatal(err)
		}
		asked := strings.ReplaceAll(string(text), `\"`, `"`)
		found := part.FindAllStringSubmatch(asked, -1)
		if len(found) < 9 {
			t.Errorf("%s: only %d metrics found", name, len(found))
		}
		for _, m := range found {
			if why := wrong(known, m[1], m[2]); why != "" {
				t.Errorf("%s: %s: %s", name, m[0], why)
			}
		}
	}
	for _, m := range [][2]string{{"botnode_nothing", ""}, {"botnode_problem", `{kind="x"}`}} {
		if wrong(known, m[0], m[1]) == "" {
			t.Errorf("%s%s passes", m[0], m[1])
		}
	}
}

// metricLabels are the labels of each name that a node has at /metrics.
func metricLabels() map[string][]string {
	known := make(map[string][]string)
	own, libraries := metrics.List()
	for _, m := range slices.Concat(own, libraries) {
		names := []string{m.Name}
		if m.Type == "histogram" {
			names = []string{m.Name + "_bucket", m.Name + "_count", m.Name + "_sum"}
		}
		for _, name := range names {
			known[name] = append(slices.Clone(m.Labels), "job", "instance", "le")
		}
	}
	return known
}

// wrong says what is wrong with a metric and its matchers.
func wrong(known map[string][]string, name, matchers string) string {
	labels, ok := known[name]
	if !ok {
		return "there is no such metric"
	}
	for _, l := range label.FindAllStringSubmatch(matchers, -1) {
		if !slices.Contains(labels, l[1]) {
			return "it has no label " + l[1]
		}
	}
	return ""
}

// TestDashboard: Grafana takes what isn't its JSON for an empty dashboard.
func TestDashboard(t *testing.T) {
	text, err := os.ReadFile(filepath.Join(root, "deploy/prometheus/dashboard.json"))
	if err != nil {
		t.Fatal(err)
	}
	var board struct {
		Panels []struct {
			ID          int
			Type, Title string
			Targets     []struct{ Expr string }
		}
	}
	if err := json.Unmarshal(text, &board); err != nil {
		t.Fatal(err)
	}
	ids := make(map[int]bool)
	for _, p := range board.Panels {
		if ids[p.ID] {
			t.Errorf("two panels have the id %d", p.ID)
		}
		ids[p.ID] = true
		if p.Type != "row" && (len(p.Targets) == 0 || p.Targets[0].Expr == "") {
			t.Errorf("panel %q asks for nothing", p.Title)
		}
	}
}
