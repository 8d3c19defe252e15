//go:build linux

package main

import (
	"crypto/tls"
	"encoding/pem"
	"errors"
	"net/http/httptest"
	"os"
	"path/filepath"
)

// trustedTLS returns a certificate for the simulator, which the bots that start from now on accept.
func trustedTLS() (*tls.Config, error) {
	server := httptest.NewTLSServer(nil)
	server.Close()
	roots := filepath.Join(scratch, "roots.pem")
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	return &tls.Config{Certificates: server.TLS.Certificates, MinVersion: tls.VersionTLS13}, errors.Join(
		os.WriteFile(roots, certificate, 0o600),
		os.Setenv("SSL_CERT_FILE", roots),
		os.Setenv("NODE_EXTRA_CA_CERTS", roots),
	)
}
