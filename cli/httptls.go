package cli

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"

	"github.com/spf13/cobra"
	"go.uber.org/zap"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/internal/certfile"
	"github.com/botnode/botnode/internal/textfile"
	"github.com/botnode/botnode/node"
)

// loadHTTPCert reads the admin API's own certificate; nil where none is given.
func loadHTTPCert(c *startConfig, log *zap.Logger) (*certfile.Certificate, error) {
	if c.httpCert[0] == "" {
		return nil, nil //nolint:nilnil // none is wanted
	}
	cert, err := certfile.Load(c.httpCert[0], c.httpCert[1], log.Named("admin"))
	if err != nil {
		return nil, fmt.Errorf("--http-tls-cert: %w", err)
	}
	return cert, nil
}

// secureHTTP wraps the admin API's listener in TLS, using the given certificate or, beyond loopback, the
// node's own. Plain HTTP beyond loopback requires --insecure. The returned listener is never nil.
func secureHTTP(c *startConfig, ln net.Listener, cert *certfile.Certificate, n *node.Node) (net.Listener, error) {
	host, _, err := net.SplitHostPort(c.httpAddr)
	switch {
	case err != nil:
		return ln, err
	case cert != nil:
		return cert.Listen(ln), nil
	case host == "" || admin.Loopback(host):
		return ln, nil
	case n.Keys().Enabled():
		return certfile.Listen(ln, func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return n.Keys().Certificate() }), nil
	case c.node.Insecure:
		return ln, nil
	}
	return ln, admin.WithHint(fmt.Errorf("%w: --http-addr %s", admin.ErrPlainBind, c.httpAddr),
		"a cluster with TLS between its nodes has it here, too; or give --http-tls-cert and --http-tls-key, listen on 127.0.0.1, or accept with --insecure that tokens are read on the way")
}

// clientTrusting returns an HTTP client that trusts only the authorities in a file.
func clientTrusting(file string) (*http.Client, error) {
	roots, err := readRoots("--http-ca", file)
	if err != nil {
		return nil, err
	}
	t, _ := http.DefaultTransport.(*http.Transport)
	t = t.Clone()
	t.TLSClientConfig = &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: roots}
	t.DisableKeepAlives = true // nothing would close idle connections
	return &http.Client{Transport: t}, nil
}

// readRoots reads the authorities in the file that a flag names.
func readRoots(flag, file string) (*x509.CertPool, error) {
	pem, err := textfile.Read(file, maxKeyFile)
	if err != nil {
		return nil, usagef("%s: %w", flag, err)
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(pem) {
		return nil, usagef("%s: %s has no certificate in PEM", flag, file)
	}
	return roots, nil
}

func (a secretCommands) tlsCA() *cobra.Command {
	return a.withOut(a.remote(&cobra.Command{
		Use: "ca", Short: "Print the certificates of the cluster's authorities", Args: exactly(),
		Long: "Print the certificates of the cluster's authorities (PEM): what --http-ca and other clients of the admin API want. They are no secret. " +
			"`botnode tls rotate` makes a new one: while it goes on this prints both, and afterwards the new one alone.",
		Example: "  botnode tls ca --out ca.pem\n  botnode status --http https://10.0.0.2:7201 --http-ca ca.pem",
	}, readTimeout, func(ctx context.Context, client *admin.Client, _ []string) error {
		t, err := client.TLS(ctx)
		if err != nil {
			return err
		}
		if !t.Enabled || len(t.Authorities) == 0 {
			return fmt.Errorf("%w: the node belongs to no cluster yet, or to one without TLS between its nodes", admin.ErrNotFound)
		}
		for _, x := range t.Authorities {
			a.printf("%s", x.Certificate)
		}
		return nil
	}))
}
