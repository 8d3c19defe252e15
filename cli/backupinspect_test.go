package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/botnode/botnode/discord/sim"
)

func TestInspectAsJSON(t *testing.T) {
	t.Parallel()
	discordSim := sim.New(sim.Options{Latency: -1, Token: secret})
	if err := discordSim.Start(); err != nil {
		t.Fatal(err)
	}
	defer discordSim.Close()
	joe := startNode(t, discordSim.APIURL(), "joe", t.TempDir(), "--bootstrap", "--cluster-tls")
	joe.must("wait", "--for", "ready", "--timeout", "30s")
	file, key := filepath.Join(t.TempDir(), "state.backup"), filepath.Join(t.TempDir(), "key")
	var saved backupFile
	if err := json.Unmarshal([]byte(joe.must("backup", "save", file, "--json")), &saved); err != nil {
		t.Fatal(err)
	}
	if stat, err := os.Stat(file); err != nil || saved.SizeBytes != stat.Size() || saved.Node != "joe" {
		t.Errorf("saved %+v: %v", saved, err)
	}
	joe.must("tls", "backup-key", "--out", key)
	joe.signals <- syscall.SIGTERM
	joe.exitCode()

	for keyFile, fields := range map[string][]string{
		"":  {`"node": "joe"`, `"state_verified": false`, `"bots": []`},
		key: {`"node": "joe"`, `"state_verified": true`, `"name": "default"`},
	} {
		for _, name := range []string{"backup", "snapshot"} {
			code, out, note := run(t, "", name, "inspect", file, "--json", "--key-file", keyFile)
			if code != 0 || !json.Valid([]byte(out)) || strings.Contains(note, "--key-file") != (keyFile == "") {
				t.Errorf("%s, key %q: exit code %d: %s%s", name, keyFile, code, out, note)
			}
			for _, field := range fields {
				if !strings.Contains(out, field) {
					t.Errorf("%s, key %q: no %s in %s", name, keyFile, field, out)
				}
			}
		}
	}
}
