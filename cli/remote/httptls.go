package remote

import (
	"crypto/tls"
	"crypto/x509"
	"net/http"

	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/input/textfile"
	"github.com/botnode/botnode/internal/network/outbound"
)

// clientWithCA returns an HTTP client that trusts only the authorities in a file.
func clientWithCA(file string) (*http.Client, error) {
	roots, err := ReadRoots("--http-ca", file)
	if err != nil {
		return nil, err
	}
	settings := outbound.Defaults(nil)
	settings.TLSClientConfig = &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: roots}
	settings.DisableKeepAlives = true // nothing would close idle connections
	return &http.Client{Transport: outbound.NewTransport(settings)}, nil
}

// ReadRoots reads the authorities in the file that a flag names.
func ReadRoots(flag, file string) (*x509.CertPool, error) {
	pem, err := textfile.Read(file, input.MaxKeyFile)
	if err != nil {
		return nil, terminal.Usagef("%s: %w", flag, err)
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(pem) {
		return nil, terminal.Usagef("%s: no PEM certificate found in %s", flag, file)
	}
	return roots, nil
}
