package cli

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/input/textfile"
	"github.com/botnode/botnode/internal/network/outbound"
	"github.com/botnode/botnode/internal/operator/errs"
)

// clientWithCA returns an HTTP client that trusts only the authorities in a file.
func clientWithCA(file string) (*http.Client, error) {
	roots, err := readRoots("--http-ca", file)
	if err != nil {
		return nil, err
	}
	settings := outbound.Defaults(nil)
	settings.TLSClientConfig = &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: roots}
	settings.DisableKeepAlives = true // nothing would close idle connections
	return &http.Client{Transport: outbound.NewTransport(settings)}, nil
}

// readRoots reads the authorities in the file that a flag names.
func readRoots(flag, file string) (*x509.CertPool, error) {
	pem, err := textfile.Read(file, maxKeyFile)
	if err != nil {
		return nil, usagef("%s: %w", flag, err)
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(pem) {
		return nil, usagef("%s: no PEM certificate found in %s", flag, file)
	}
	return roots, nil
}

func (a secretCommands) tlsCA() *cobra.Command {
	return a.withOut(a.remote(&cobra.Command{
		Use: "ca", Short: "Print the cluster's CA certificates", Args: exactly(),
		Long: "Print the cluster's CA certificates (PEM), for use with --http-ca and other admin API clients. " +
			"They are not secret. `botnode tls rotate` creates a new CA: " +
			"this command prints the old and the new CA during the rotation, and only the new one afterwards.",
		Example: "  botnode tls ca --out ca.pem\n  botnode status --http https://10.0.0.2:7201 --http-ca ca.pem",
	}, readTimeout, func(ctx context.Context, client *api.Client, _ []string) error {
		t, err := client.TLS(ctx)
		if err != nil {
			return err
		}
		if !t.Enabled || len(t.Authorities) == 0 {
			return fmt.Errorf("%w: the node isn't in a cluster yet, or its cluster doesn't use TLS", errs.ErrNotFound)
		}
		for _, x := range t.Authorities {
			a.printf("%s", x.Certificate)
		}
		return nil
	}))
}
