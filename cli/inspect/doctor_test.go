package inspect

import (
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
)

func TestDoctorJudges(t *testing.T) {
	now := time.Now()
	well := func() []api.Examination {
		var out []api.Examination
		for _, id := range []string{"a", "b", "c"} {
			e := api.Examination{ID: id, SyncMS: 1.5, FreeBytes: 50 << 30, FreePercent: 40, CertificateEnds: now.Add(80 * 24 * time.Hour), ClockWithinMS: 1}
			for _, other := range []string{"a", "b", "c"} {
				if other != id {
					e.Linked, e.Gossips = append(e.Linked, other), append(e.Gossips, other)
				}
			}
			out = append(out, e)
		}
		return out
	}
	for what, c := range map[string]struct {
		change func([]api.Examination)
		want   string // "" for no finding
	}{
		"all is well":                  {func([]api.Examination) {}, ""},
		"a clock":                      {func(n []api.Examination) { n[1].ClockAheadMS = -4000 }, "clocks are 4.0 s apart"},
		"a clock within reason":        {func(n []api.Examination) { n[1].ClockAheadMS, n[1].ClockWithinMS = 4000, 3000 }, ""},
		"a slow disk":                  {func(n []api.Examination) { n[2].SyncMS = 80 }, "disk of c takes 80ms"},
		"a full disk":                  {func(n []api.Examination) { n[0].FreeBytes = 1 << 20 }, "disk of a has"},
		"a disk that can't be written": {func(n []api.Examination) { n[0].SyncMS = -1 }, "a can't write"},
		"no directory":                 {func(n []api.Examination) { n[0].SyncMS, n[0].FreeBytes = -1, -1 }, ""},
		"TCP":                          {func(n []api.Examination) { n[0].Linked = []string{"c"} }, "a has no TCP connection to b"},
		"UDP":                          {func(n []api.Examination) { n[2].Gossips = nil }, "c receives no gossip (UDP heartbeats) from a, b"},
		"lag":                          {func(n []api.Examination) { n[2].Lag = 5000 }, "c is 5000 Raft log entries behind"},
		"a certificate":                {func(n []api.Examination) { n[1].CertificateEnds = now.Add(48 * time.Hour) }, "certificate of b expires in 48h"},
		"no TLS":                       {func(n []api.Examination) { n[1].CertificateEnds = time.Time{} }, ""},
		"one that doesn't answer":      {func(n []api.Examination) { n[1] = api.Examination{ID: "b", Error: "gone"} }, "b can't be checked: gone"},
	} {
		nodes := well()
		c.change(nodes)
		var found []string
		for _, f := range checkNodes(nodes, now) {
			if !f.OK {
				found = append(found, f.Message)
				if f.Hint == "" {
					t.Errorf("%s: %q says nothing to do", what, f.Message)
				}
			}
		}
		switch {
		case c.want == "" && len(found) > 0, c.want != "" && (len(found) != 1 || !strings.Contains(found[0], c.want)):
			t.Errorf("%s: found %q, want %q", what, found, c.want)
		}
	}
}

// TestDoctorTellsOfLogs: what a store costs is no finding.
func TestDoctorTellsOfLogs(t *testing.T) {
	var said []string
	for _, f := range checkNodes([]api.Examination{{ID: "a", LogStore: "wal"}, {ID: "b", LogStore: "bolt"}, {ID: "c", LogStore: "wal"}}, time.Now()) {
		if f.OK {
			said = append(said, f.Message)
		}
	}
	all := strings.Join(said, "\n")
	if !strings.Contains(all, "a, c: the Raft log is in a WAL") || !strings.Contains(all, "b: the Raft log is in bbolt") {
		t.Errorf("it says\n%s", all)
	}
}
