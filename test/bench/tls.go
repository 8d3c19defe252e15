//go:build linux

package main

import (
	"crypto/tls"
	"encoding/pem"
	"net/http/httptest"
	"os"
	"path/filepath"
)

// trustedTLS returns a certificate for the simulator, and writes it to rootsFile for the bots.
func trustedTLS() (*tls.Config, error) {
	server := httptest.NewTLSServer(nil)
	server.Close()
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	config := &tls.Config{Certificates: server.TLS.Certificates, MinVersion: tls.VersionTLS13}
	return config, os.WriteFile(rootsFile(), certificate, 0o600)
}

func rootsFile() string { return filepath.Join(scratch, "roots.pem") }
