package cli

import (
	"strings"
	"testing"

	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/testkit/testproc"
)

// TestExpectWithTLS: nodes without certificates can't agree on who makes the cluster.
func TestExpectWithTLS(t *testing.T) {
	var stderr output
	code := Run(t.Context(), Options{Stderr: &stderr, LookupEnv: env(nil), Args: []string{
		"start", "--data-dir", t.TempDir(), "--cluster-addr", testproc.FreeAddr(t), "--http-addr", "127.0.0.1:0",
		"--cluster-tls", "--bootstrap-expect", "3", "--join", "127.0.0.1:1,127.0.0.1:2",
	}})
	if code != errs.ExitUsage || !strings.Contains(stderr.String(), "init` on one") {
		t.Errorf("exit code %d: %s", code, stderr.String())
	}
}
