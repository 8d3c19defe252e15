package cli

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/testkit/certtest"
	"github.com/botnode/botnode/trust"
)

// TestHTTPTLSByTheNodesOwnCertificate: beyond loopback the admin API of a cluster
// with TLS has it, too, and `tls ca` prints what clients have to believe.
func TestHTTPTLSByTheNodesOwnCertificate(t *testing.T) {
	t.Parallel()
	vars := map[string]string{"DISCORD_TOKEN": secret, "BOTNODE_ADMIN_TOKEN": "own-token"}
	joe := startNode(t, vars, simulated(t), "joe", "--bootstrap", "--cluster-tls", "--http-addr", "0.0.0.0:0")
	dir := joe.serves("data_dir")
	_, port, _ := net.SplitHostPort(strings.TrimPrefix(joe.http, "http://"))
	plain, secure := "http://127.0.0.1:"+port, "https://127.0.0.1:"+port
	client := map[string]string{"BOTNODE_ADMIN_TOKEN": "own-token"}

	if code, out := ask(t, client, plain, "status"); code == 0 || !strings.Contains(out, "requires TLS") || !strings.Contains(out, "--http https://") {
		t.Errorf("plain HTTP: %d %s", code, out)
	}
	if code, out := ask(t, client, secure, "status"); code != errs.ExitUnknown || !strings.Contains(out, "--http-ca") {
		t.Errorf("the system's authorities: %d %s", code, out)
	}
	// An operator reads it from `tls ca`, over loopback or another way that he trusts.
	ca := filepath.Join(t.TempDir(), "ca.pem")
	must(t, os.WriteFile(ca, []byte(rootOf(t, dir)), 0o600))
	client["BOTNODE_HTTP_CA"] = ca
	if code, out := ask(t, client, secure, "wait", "--for", "ready", "--timeout", "1m"); code != 0 {
		t.Fatalf("with the cluster's authority: %d %s", code, out)
	}
	code, printed := ask(t, client, secure, "tls", "ca")
	if code != 0 || printed != rootOf(t, dir) {
		t.Errorf("tls ca: %d %s", code, printed)
	}
	other, _ := certtest.Write(t, t.TempDir(), "other", 1)
	if code, _ := ask(t, map[string]string{"BOTNODE_ADMIN_TOKEN": "own-token", "BOTNODE_HTTP_CA": other}, secure, "status"); code != errs.ExitUnknown {
		t.Errorf("another authority: %d", code)
	}
	if code, out := ask(t, map[string]string{"BOTNODE_HTTP_CA": ca}, secure, "status"); code != errs.ExitFailed || !strings.Contains(out, "token") {
		t.Errorf("without a token: %d %s", code, out)
	}
	if code, out := ask(t, client, secure, "doctor"); strings.Contains(out, "does not answer") {
		t.Errorf("doctor: %d %s", code, out)
	}
	joe.terminate()
}

// TestHTTPTLSByFiles serves a certificate that was given, on loopback, too.
func TestHTTPTLSByFiles(t *testing.T) {
	t.Parallel()
	cert, key := certtest.Write(t, t.TempDir(), "joe.example", 1)
	joe := startNode(t, withToken, simulated(t), "joe", "--bootstrap",
		"--http-tls-cert", cert, "--http-tls-key", key)
	secure := strings.Replace(joe.http, "http://", "https://", 1)
	if code, out := ask(t, map[string]string{"BOTNODE_HTTP_CA": cert}, secure, "status"); code != 0 {
		t.Errorf("with the certificate: %d %s", code, out)
	}
	if code, out := ask(t, map[string]string{"BOTNODE_HTTP_CA": cert}, secure, "tls", "ca"); code != errs.ExitFailed || !strings.Contains(out, "doesn't use TLS") {
		t.Errorf("tls ca without keys: %d %s", code, out)
	}
	joe.terminate()
}

// TestHTTPBeyondLoopbackWithoutTLS: a token isn't enough.
func TestHTTPBeyondLoopbackWithoutTLS(t *testing.T) {
	args := []string{"start", "--data-dir", t.TempDir(), "--cluster-addr", "127.0.0.1:0", "--http-addr", "0.0.0.0:0"}
	vars := map[string]string{"DISCORD_TOKEN": secret, "BOTNODE_ADMIN_TOKEN": "own-token"}
	p := launch(t, vars, args...)
	p.exits(errs.ExitUsage, "non-loopback address without TLS")
	p.logs("--http-tls-cert")
	launch(t, vars, append(args, "--http-tls-cert", "x")...).exits(errs.ExitUsage, "") // without its key
}

// rootOf reads the authority that a node believes out of its directory.
func rootOf(t *testing.T, dir string) string {
	t.Helper()
	k, err := trust.OpenKeychain(trust.Directory(dir), "joe")
	if err != nil || len(k.Roots()) != 1 {
		t.Fatal(err)
	}
	return trust.PEM(k.Roots()[0])
}
