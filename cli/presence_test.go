package cli

import (
	"encoding/json"
	"strings"
	"syscall"
	"testing"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/sim"
)

// TestPresenceOfConfig changes the configured presence by a file and over HTTP: what
// Discord would end each session for is refused, and the rest is completed.
func TestPresenceOfConfig(t *testing.T) {
	discordSim := sim.New(sim.Options{Latency: -1, Token: secret})
	if err := discordSim.Start(); err != nil {
		t.Fatal(err)
	}
	defer discordSim.Close()
	joe := startNode(t, discordSim.APIURL(), "joe", t.TempDir(), "--bootstrap")
	joe.must("wait", "--for", "ready", "--timeout", "20s")
	joe.must("config", "apply", write(t, "bots: {default: {presence: {status: idle, activities: [{name: 2048, type: 0}]}}}"))
	if out := joe.must("config", "show"); !strings.Contains(out, `"activities":[{"name":"2048","type":0}],"status":"idle","afk":false`) {
		t.Errorf("a name that looks like a number: %s", out)
	}
	client := &api.Client{BaseURL: joe.http}
	for presence, right := range map[string]bool{
		`{"status":"dnd","activities":null}`: true, `{"foo":"bar"}`: false, `{"status":"idle","activities":[{"name":"` + strings.Repeat("x", 36_000) + `"}]}`: false,
	} {
		now, err := client.Config(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		fields := make(map[string]json.RawMessage)
		if err := json.Unmarshal(now.Config, &fields); err != nil {
			t.Fatal(err)
		}
		fields["presence"] = json.RawMessage(presence)
		next, err := json.Marshal(fields)
		if err != nil {
			t.Fatal(err)
		}
		if _, err = client.Configure(t.Context(), now.Revision, next); (err == nil) != right {
			t.Errorf("%.50s: %v", presence, err)
		}
	}
	if out := joe.must("config", "show"); !strings.Contains(out, `"activities":[],"status":"dnd"`) {
		t.Errorf("without activities: %s", out)
	}
	joe.signals <- syscall.SIGTERM
	if code := joe.exitCode(); code != 0 {
		t.Errorf("exit code %d: %s", code, joe.log)
	}
}
