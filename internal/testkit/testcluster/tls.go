//go:build unix

package testcluster

import (
	"crypto/tls"
	"crypto/x509"
	"os"
	"strings"
	"sync"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/netlab"
)

// OverHTTP2 returns options with which the simulator speaks as discord.com does: HTTP/2 over TLS, with compressed
// answers. Nodes and commands trust its certificate. Real processes do so only on Linux.
func OverHTTP2(o sim.Options) sim.Options {
	o.TLS = discordIdentity().config
	o.Compress = true
	return o
}

// identity is the certificate of every simulated Discord of a test binary.
type identity struct {
	config      *tls.Config
	certificate []byte // in PEM
}

// discordIdentity makes the certificate, and makes it the only root of this process, in which Virtual's nodes run.
var discordIdentity = sync.OnceValue(func() identity {
	config, certificate, err := sim.SelfSigned(netlab.Addr(Discord).String())
	if err != nil {
		panic(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(certificate)
	settings := strings.TrimPrefix(os.Getenv("GODEBUG")+",x509usefallbackroots=1", ",")
	if err := os.Setenv("GODEBUG", settings); err != nil {
		panic(err)
	}
	x509.SetFallbackRoots(roots)
	return identity{config, certificate}
})

// TrustEnv returns the variable by which a process trusts the simulator; none without TLS.
func (c *Cluster) TrustEnv() []string {
	if c.rootsFile == "" {
		return nil
	}
	return []string{"SSL_CERT_FILE=" + c.rootsFile}
}
