package cli

import (
	"errors"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/cli/start"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/node"
)

// TestOwnName has a bot author's program speak of itself.
func TestOwnName(t *testing.T) {
	a := newApp(Options{Name: "mybot"})
	walk(a.root, func(c *cobra.Command) {
		text := c.Short + c.Long + c.Example + c.Flags().FlagUsages() + c.PersistentFlags().FlagUsages()
		for line := range strings.SplitSeq(text, "\n") {
			if a.Named.MatchString(line) {
				t.Errorf("%s: %s", c.CommandPath(), line)
			}
		}
	})
	for text, want := range map[string]string{
		"`botnode join PEER` first": "`mybot join PEER` first", "botnode wait --for ready": "mybot wait --for ready",
		"not a botnode cluster port": "not a botnode cluster port", "/var/lib/botnode join": "/var/lib/mybot join", "botnode-data": "botnode-data",
	} {
		if got := a.WithProgramName(text); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
	if got := newApp(Options{}).WithProgramName("`botnode join PEER`"); got != "`botnode join PEER`" {
		t.Errorf("the stock program says %q", got)
	}

	s := httptest.NewServer(stub())
	defer s.Close()
	var out output
	run := func(args ...string) (int, string) {
		out = output{}
		code := Run(t.Context(), Options{Name: "mybot", Version: "v3", Library: "0.1.0", Args: append(args, "--http", s.URL), Stdout: &out, Stderr: &out, LookupEnv: env(nil)})
		return code, out.String()
	}
	if _, text := run("status"); strings.Contains(text, "botnode ") || !strings.Contains(text, "mybot ") {
		t.Errorf("status: %s", text)
	}
	if _, text := run("--version"); text != "mybot v3 (botnode 0.1.0)\n" {
		t.Errorf("--version: %q", text)
	}
	if _, text := run("version"); text != "mybot v3 (botnode 0.1.0)\n" {
		t.Errorf("version: %s", text)
	}
	a.ErrOut = &out
	a.start.Logger(&start.Config{LogConfig: start.LogConfig{LogFormat: "json"},
		Node: node.Options{Hide: strings.Clone}}).Error("`botnode join PEER`")
	a.start.FlushLog()
	if !strings.Contains(out.String(), "`mybot join PEER`") {
		t.Errorf("log: %s", out.String())
	}
	if code := a.exit(nil, errs.WithHint(errors.New("no: `botnode status`"), "`botnode join`")); code != errs.ExitFailed || strings.Contains(out.String(), "botnode ") && !strings.Contains(out.String(), "`mybot status`") {
		t.Errorf("an error: %d %s", code, out.String())
	}
}

// TestMistyped guesses what was meant, and repeats no token.
func TestMistyped(t *testing.T) {
	for line, want := range map[string]string{
		"start --token " + secret: "--token-file", "start --token=" + secret: "--token-file", "start -token=" + secret: "--token-file",
		"start --bot-token=" + secret: "--token-file", "join --token x a:1": "--join-token-file", "status --token " + secret: "BOTNODE_ADMIN_TOKEN", "bot-token set --token " + secret: "--file",
		"start --cluster-adr a:1": "did you mean --cluster-addr?", "start -id joe": "did you mean --id?", "start --data_dir x": "did you mean --data-dir?", "status --jsn": "did you mean --json?",
		"start --zzzzzzzz": "unknown flag: --zzzzzzzz\n", "sttaus": `did you mean "status"?`, "shard mvoe 0": `did you mean "move"?`, "config chek x": `did you mean "check"?`,
		"backup verify x": `did you mean "inspect"?`,
	} {
		var stderr output
		code := Run(t.Context(), Options{Args: strings.Fields(line), Stderr: &stderr, LookupEnv: env(nil)})
		if said := stderr.String(); code != errs.ExitUsage || !strings.Contains(said, want) || strings.Contains(said, secret) {
			t.Errorf("%s: exit code %d: %s", line, code, said)
		}
	}
}
