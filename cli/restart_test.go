package cli

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/errs"
	"github.com/botnode/botnode/internal/testkit/testproc"
)

// TestRestartWithoutSecrets starts a node again by the same line, after the files that
// it joined with were deleted.
func TestRestartWithoutSecrets(t *testing.T) {
	discordSim := sim.New(sim.Options{Latency: -1, Token: secret})
	if err := discordSim.Start(); err != nil {
		t.Fatal(err)
	}
	defer discordSim.Close()
	joe := startNode(t, discordSim.APIURL(), "joe", t.TempDir(), "--bootstrap", "--cluster-tls")
	joe.must("wait", "--for", "ready", "--timeout", "20s")
	dir, secrets := t.TempDir(), t.TempDir()
	tokenFile, joinFile := filepath.Join(secrets, "token"), filepath.Join(secrets, "join-token")
	_, out := joe.run("join-token", "create")
	lines := strings.SplitN(out, "\n", 2) // the token is on standard output, and a note on the other
	for name, text := range map[string]string{tokenFile: secret, joinFile: lines[0]} {
		if err := os.WriteFile(name, []byte("\ufeff\""+text+"\"\r\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	joe.must("bot-token", "set", "--file", tokenFile)
	line := []string{
		"--cluster-addr", testproc.FreeAddr(t), "--join", joe.cluster,
		"--join-token-file", joinFile, "--token-file", tokenFile,
	}
	mike := startNodeWith(t, nil, discordSim.APIURL(), "mike", dir, line...)
	joe.must("wait", "--for", "nodes=2", "--timeout", "20s")
	mike.must("wait", "--for", "ready", "--timeout", "20s")
	stop := func(p *startedNode) {
		t.Helper()
		p.signals <- syscall.SIGTERM
		if code := p.exitCode(); code != 0 {
			t.Errorf("exit code %d: %s", code, p.log)
		}
	}
	stop(mike)
	if err := os.RemoveAll(secrets); err != nil {
		t.Fatal(err)
	}
	mike = startNodeWith(t, nil, discordSim.APIURL(), "mike", dir, line...)
	mike.must("wait", "--for", "ready", "--timeout", "20s")
	if out := mike.must("bot-token", "status"); !strings.Contains(out, "sealed") {
		t.Errorf("the node has no token: %s", out)
	}
	if strings.Contains(mike.log.String(), "no_bot_token") {
		t.Errorf("the log says that there is no token: %s", mike.log)
	}
	for _, name := range []string{tokenFile, joinFile} {
		if !strings.Contains(mike.log.String(), name) {
			t.Errorf("the log doesn't say that %s is gone: %s", name, mike.log)
		}
	}
	joe.must("wait", "--for", "nodes=2", "--timeout", "20s")
	mike.must("leave") // alone, joe would wait for it
	if code := mike.exitCode(); code != 0 {
		t.Errorf("after leaving: exit code %d: %s", code, mike.log)
	}
	stop(joe)

	for name, args := range map[string][]string{
		joinFile: {"--join-token-file", joinFile}, tokenFile: {"--token-file", tokenFile},
	} {
		var stderr output
		args = append([]string{"start", "--data-dir", t.TempDir(), "--http-addr", "127.0.0.1:0", "--cluster-tls"}, args...)
		code := Run(t.Context(), Options{Args: args, Stderr: &stderr, LookupEnv: env(nil)})
		if code != errs.ExitUsage || !strings.Contains(stderr.String(), name) {
			t.Errorf("a fresh directory and no file: exit code %d: %s", code, stderr.String())
		}
	}
}
