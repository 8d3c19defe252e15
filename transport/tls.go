package transport

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"net"

	"github.com/botnode/botnode/internal/network/sockowner"
)

// Credentials authenticate this node and verify others. They are consulted for each connection, so that keys can be
// renewed while the node runs.
type Credentials interface {
	// Certificate returns the node's certificate with its chain, or an error while it has none.
	Certificate() (*tls.Certificate, error)
	// Verify returns the id of the node that a chain was issued to, or why the node isn't trusted. chain may be empty.
	Verify(chain []*x509.Certificate) (id string, err error)
}

// secure is a TLS connection. Certificates are verified after the TLS handshake, not during it, so that a refused node
// gets an explanation rather than a TLS alert.
type secure struct {
	*tls.Conn
	raw net.Conn
}

// Close closes the connection without TLS's close_notify, which could block on a peer that doesn't read.
func (s *secure) Close() error { return s.raw.Close() }

// baseTLS is common to both ends.
func baseTLS() *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS13, SessionTicketsDisabled: true, NextProtos: []string{"botnode/1"}}
}

// wrapServer puts TLS over an accepted connection if the node has credentials.
func (t *Transport) wrapServer(raw net.Conn) net.Conn {
	cred := t.opts.Credentials
	if cred == nil {
		return raw
	}
	cfg := baseTLS()
	cfg.ClientAuth = tls.RequestClientCert
	cfg.GetCertificate = func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return cred.Certificate() }
	return &secure{Conn: tls.Server(raw, cfg), raw: raw}
}

// wrapClient puts TLS over a dialled connection if the node has credentials, and
// returns the id of the node that answers, "" without TLS.
func (t *Transport) wrapClient(ctx context.Context, raw net.Conn, addr string) (net.Conn, string, error) {
	cred := t.opts.Credentials
	if cred == nil {
		return raw, "", nil
	}
	own, err := cred.Certificate()
	if err != nil {
		return nil, "", err
	}
	cfg := baseTLS()
	cfg.Certificates = []tls.Certificate{*own}
	cfg.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return own, nil }
	var id string
	wrapped, err := dialTLS(ctx, raw, addr, cfg, func(chain []*x509.Certificate) error {
		var err error
		id, err = t.verifyPeer(raw, chain)
		return err
	})
	return wrapped, id, err
}

// verifyPeer verifies the chain that the other end presented. It records the chain first, so that CloseRefused finds
// the connection if the node is revoked a moment later.
func (t *Transport) verifyPeer(raw net.Conn, chain []*x509.Certificate) (id string, err error) {
	t.mu.Lock()
	if e, open := t.conns[raw]; open {
		e.chain = chain
		t.conns[raw] = e
	}
	t.mu.Unlock()
	return t.opts.Credentials.Verify(chain)
}

// CloseRefused closes the connections, accepted or dialed, for whose peer certificate the function refused returns
// true. It is for certificates that were valid when their connection was opened, and have been revoked since.
func (t *Transport) CloseRefused(refused func(leaf *x509.Certificate) bool) {
	t.closeEnds(func(e end) bool { return len(e.chain) > 0 && refused(e.chain[0]) })
}

// CloseForeign closes the connections whose other end belongs to another cluster. Such connections were allowed while
// this node had no cluster.
func (t *Transport) CloseForeign() {
	mine := t.opts.ClusterID()
	t.closeEnds(func(e end) bool { return e.cluster != "" && e.cluster != mine })
}

// closeEnds closes the connections for whose other end bad returns true. bad is called without a lock.
func (t *Transport) closeEnds(bad func(end) bool) {
	t.mu.Lock()
	conns := maps.Clone(t.conns)
	t.mu.Unlock()
	for c, e := range conns {
		if bad(e) {
			_ = c.Close()
		}
	}
}

// dialTLS does the client's TLS handshake and checks the server's chain with verify.
func dialTLS(
	ctx context.Context, raw net.Conn, addr string, cfg *tls.Config, verify func([]*x509.Certificate) error,
) (net.Conn, error) {
	cfg.InsecureSkipVerify = true //nolint:gosec // verify judges the chain below
	s := &secure{Conn: tls.Client(raw, cfg), raw: raw}
	if err := s.HandshakeContext(ctx); err != nil {
		if _, ok := errors.AsType[tls.RecordHeaderError](err); ok {
			return nil, &RefusedError{
				Reason: ErrNotPeer, Addr: addr,
				Message: "the peer doesn't use TLS, but this node does: " + mixedTLSHint,
			}
		}
		if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "remote error" {
			return nil, &RefusedError{
				Reason: ErrUntrusted, Addr: addr,
				Message: "the peer aborted the TLS handshake (" + op.Err.Error() + "); " +
					"it may have no certificate because it hasn't joined a cluster yet, " +
					"for which it needs a token from `botnode join-token create`",
			}
		}
		return nil, err
	}
	if err := verify(s.ConnectionState().PeerCertificates); err != nil {
		return nil, &RefusedError{Reason: ErrUntrusted, Addr: addr, Message: err.Error()}
	}
	return s, nil
}

// mixedTLSHint says what to do about nodes that differ in whether they use TLS.
const mixedTLSHint = "use TLS on all nodes of a cluster or on none. TLS is off with --insecure or on loopback addresses"

// peerID verifies the certificate of an accepted connection and returns its node id, or "" without TLS.
func (t *Transport) peerID(c net.Conn) (string, error) {
	s, ok := c.(*secure)
	if !ok {
		return "", nil
	}
	return t.verifyPeer(s.raw, s.ConnectionState().PeerCertificates)
}

// checkIdentity checks that a hello comes from the node named in the certificate. It skips strangers, which have no
// certificate yet, and foreign nodes, whose certificates can't be verified here.
func (t *Transport) checkIdentity(c net.Conn, h header) (kind, string) {
	if t.opts.Credentials == nil || h.kind.outside() {
		return answerOK, ""
	}
	switch id, err := t.peerID(c); {
	case err != nil:
		return answerUntrusted, fmt.Sprintf("%s doesn't trust the certificate of %s: %v", t.opts.ID, h.id, err)
	case id != h.id:
		return answerUntrusted, fmt.Sprintf(
			"the certificate was issued to node %s, but the connecting node claims to be %s",
			id, h.id)
	}
	return answerOK, ""
}

// checkAccount takes the place of certificates in a cluster without TLS, all of whose nodes are on this machine: the
// other end must belong to this node's account or to root.
func (t *Transport) checkAccount(raw net.Conn, check func(net.Conn) error) error {
	if t.opts.Credentials != nil || t.opts.Insecure {
		return nil
	}
	err := check(raw)
	if _, isOther := errors.AsType[*sockowner.OtherError](err); isOther {
		return &RefusedError{Reason: ErrRefused, Addr: raw.RemoteAddr().String(),
			Message: err.Error() + ": run all nodes under one account, or start them with --cluster-tls"}
	}
	return err
}

// refusePlainly refuses a caller when only one of the two ends uses TLS. It answers in plain text, which the caller can
// recognize either way.
func (t *Transport) refusePlainly(raw net.Conn, cause error) error {
	message := "the connecting node doesn't use TLS, but this node does: " + mixedTLSHint
	if errors.Is(cause, errTLS) {
		message = "the connecting node uses TLS, but this node doesn't: " + mixedTLSHint
	}
	_, _ = raw.Write(t.header(answerRefused, message).append(nil))
	return &RefusedError{Reason: ErrNotPeer, Addr: raw.RemoteAddr().String(), Message: message}
}
