package metrics

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	hashi "github.com/hashicorp/go-metrics"
	"github.com/prometheus/client_golang/prometheus"
)

func TestBridgeTranslates(t *testing.T) {
	reg := prometheus.NewRegistry()
	if err := Bridge(reg); err != nil {
		t.Fatal(err)
	}
	hashi.IncrCounter([]string{"raft", "apply"}, 2)
	hashi.AddSample([]string{"raft", "commitTime"}, 250)
	hashi.AddSampleWithLabels([]string{"raft", "net", "rpcDecode"}, 5, []hashi.Label{{Name: "rpcType", Value: "Heartbeat"}})
	hashi.SetGauge([]string{"raft", "peers"}, 3)
	hashi.IncrCounter([]string{"raft", "news"}, 1) // the table doesn't know it
	got := series(t, reg)
	for name, want := range map[string]float64{
		"botnode_raft_apply_total{}":                              2,
		"botnode_raft_commit_time_seconds{}":                      0.25,
		"botnode_raft_net_rpc_decode_seconds{rpc_type=Heartbeat}": 0.005,
		"botnode_raft_peers{}":                                    3,
	} {
		if got[name] != want {
			t.Errorf("%s = %v, want %v in %v", name, got[name], want, got)
		}
	}
	if len(got) != 4 {
		t.Errorf("%d series: %v", len(got), got)
	}
	second := prometheus.NewRegistry()
	if err := Bridge(second); err != nil {
		t.Fatalf("a second node of the process: %v", err)
	}
}

func TestSnake(t *testing.T) {
	t.Parallel()
	for in, want := range map[string]string{
		"raft_leader_oldestLogAge": "raft_leader_oldest_log_age", "getRPCType": "get_rpc_type", "rpcType": "rpc_type", "state_leader": "state_leader", "aRPC": "a_rpc",
	} {
		if got := snake(in); got != want {
			t.Errorf("%s: %s, want %s", in, got, want)
		}
	}
}

var (
	metricKey  = regexp.MustCompile(`\[\]string\{("(?:raft|memberlist)", [^}]*)\}`)
	metricPart = regexp.MustCompile(`^"(\w+)"$`)
)

// TestBridgedMetricsAreAllKnown: the table has what the sources of the libraries write, and no more.
func TestBridgedMetricsAreAllKnown(t *testing.T) {
	t.Parallel()
	var want, have []string
	for _, module := range []string{"github.com/hashicorp/raft", "github.com/hashicorp/memberlist"} {
		dir, err := exec.CommandContext(t.Context(), "go", "list", "-m", "-f", "{{.Dir}}", module).Output()
		if err != nil {
			t.Fatal(err)
		}
		err = filepath.WalkDir(strings.TrimSpace(string(dir)), func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
				return err
			}
			text, err := os.ReadFile(path)
			for _, m := range metricKey.FindAllSubmatch(text, -1) {
				want = append(want, keyOf(string(m[1]))...)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, row := range bridgedMetrics {
		have = append(have, row.old)
	}
	slices.Sort(want)
	slices.Sort(have)
	if want = slices.Compact(want); !slices.Equal(have, want) {
		t.Errorf("the table has\n%s\nthe libraries have\n%s", strings.Join(have, " "), strings.Join(want, " "))
	}
}

// keyOf returns the name that the parts of a key in Go make. One that ends in a peer's name
// isn't written: consensus switches those off.
func keyOf(parts string) []string {
	var name []string
	for part := range strings.SplitSeq(parts, ", ") {
		m := metricPart.FindStringSubmatch(part)
		if m == nil {
			return nil
		}
		name = append(name, m[1])
	}
	key := strings.Join(name, "_")
	if key == "raft_leader" { // a prefix, to which the function that gets it adds this
		key += "_oldestLogAge"
	}
	return []string{key}
}
