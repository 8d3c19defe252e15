package transport

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"math/big"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// testAuthority signs the certificates of one cluster of a test.
type testAuthority struct {
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

func newAuthority(t *testing.T) *testAuthority {
	t.Helper()
	a := &testAuthority{key: newKey(t)}
	a.cert = sign(t, &x509.Certificate{IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign}, nil, a.key, a.key)
	return a
}

func newKey(t *testing.T) *ecdsa.PrivateKey {
	t.Helper()
	k, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	return k
}

func sign(t *testing.T, c, parent *x509.Certificate, of, by *ecdsa.PrivateKey) *x509.Certificate {
	t.Helper()
	c.SerialNumber, c.NotAfter = big.NewInt(time.Now().UnixNano()), time.Now().Add(time.Hour)
	if parent == nil {
		parent = c
	}
	der, err := x509.CreateCertificate(rand.Reader, c, parent, of.Public(), by)
	must(t, err)
	cert, err := x509.ParseCertificate(der)
	must(t, err)
	return cert
}

// testCredentials are those of one node.
type testCredentials struct {
	own     *tls.Certificate
	root    *x509.Certificate
	revoked atomic.Pointer[string]
}

// node makes the credentials of a node.
func (a *testAuthority) node(t *testing.T, id string) *testCredentials {
	t.Helper()
	key := newKey(t)
	cert := sign(t, &x509.Certificate{Subject: pkix.Name{CommonName: id}}, a.cert, key, a.key)
	return &testCredentials{own: &tls.Certificate{Certificate: [][]byte{cert.Raw, a.cert.Raw}, PrivateKey: key, Leaf: cert}, root: a.cert}
}

func (c *testCredentials) Certificate() (*tls.Certificate, error) {
	if c.own == nil {
		return nil, errors.New("no certificate yet")
	}
	return c.own, nil
}

func (c *testCredentials) Verify(chain []*x509.Certificate) (string, error) {
	if len(chain) == 0 {
		return "", errors.New("no certificate")
	}
	if err := chain[0].CheckSignatureFrom(c.root); err != nil {
		return "", errors.New("not of this cluster")
	}
	id := chain[0].Subject.CommonName
	if r := c.revoked.Load(); r != nil && *r == id {
		return "", errors.New("it was removed")
	}
	return id, nil
}

func with(c Credentials) func(*Options) { return func(o *Options) { o.Credentials = c } }

// refusal checks that an error is a refusal for a reason, in words.
func refusal(t *testing.T, what string, err, reason error, words string) {
	t.Helper()
	if !errors.Is(err, reason) || !strings.Contains(err.Error(), words) {
		t.Errorf("%s: got %v, want %v with %q", what, err, reason, words)
	}
}

func TestTLSWrapsBothEnds(t *testing.T) {
	simulate(t, func(t *testing.T, n *network) {
		ca := newAuthority(t)
		a, b := n.node("a", with(ca.node(t, "a"))), n.node("b", with(ca.node(t, "b")))
		plain := n.node("plain", nil)
		b.Handle(mEcho, echo)
		if got, err := a.Call(testContext(t), b.Addr(), mEcho, []byte("x")); err != nil || string(got) != "a#1:x" {
			t.Errorf("got %q, %v", got, err)
		}
		_, err := plain.Probe(testContext(t), b.Addr())
		refusal(t, "a node without TLS", err, ErrRefused, "the connecting node doesn't use TLS")
		_, err = a.Probe(testContext(t), plain.Addr())
		refusal(t, "a node with TLS at one without", err, ErrNotPeer, "doesn't use TLS")
	})
}

// TestNodesProveWhoTheyAre has nodes that show another cluster's certificate,
// another node's, none, or one that was revoked.
func TestNodesProveWhoTheyAre(t *testing.T) {
	simulate(t, func(t *testing.T, n *network) {
		ca, other := newAuthority(t), newAuthority(t)
		mine := ca.node(t, "b")
		b := n.node("b", with(mine))
		b.RaftLayer()
		stranger := n.node("a", with(other.node(t, "a")))
		_, err := stranger.Probe(testContext(t), b.Addr())
		refusal(t, "the other end isn't of this cluster", err, ErrUntrusted, "not of this cluster")

		// One that trusts b, whom b doesn't trust.
		gullible := other.node(t, "a")
		gullible.root = ca.cert
		_, err = n.node("a", with(gullible)).Probe(testContext(t), b.Addr())
		refusal(t, "the caller isn't of this cluster", err, ErrUntrusted, "b doesn't trust the certificate of a")

		liar := n.node("a", with(ca.node(t, "c")))
		_, err = liar.Probe(testContext(t), b.Addr())
		refusal(t, "the certificate of another node", err, ErrUntrusted, "issued to node c")
		_, err = liar.RaftLayer().Dial(b.Addr(), 5*time.Second)
		refusal(t, "the same for raft", err, ErrUntrusted, "issued to node c")

		impostor := n.node("d", with(ca.node(t, "e")))
		_, err = n.node("f", with(ca.node(t, "f"))).Probe(testContext(t), impostor.Addr())
		refusal(t, "an answer under another name", err, ErrUntrusted, "issued to node e")

		good := n.node("g", with(ca.node(t, "g")))
		if _, err := good.Probe(testContext(t), b.Addr()); err != nil {
			t.Error(err)
		}
		id := "g"
		mine.revoked.Store(&id)
		_, err = good.Probe(testContext(t), b.Addr())
		refusal(t, "a node that was removed", err, ErrUntrusted, "it was removed")

		_, err = n.node("h", with(&testCredentials{root: ca.cert})).Probe(testContext(t), b.Addr())
		if err == nil || !strings.Contains(err.Error(), "no certificate yet") {
			t.Errorf("a node without a certificate: %v", err)
		}
	})
}

// greet says a node's hello over TLS, without a certificate, and returns the answer.
func (n *network) greet(to *Transport, k kind) (net.Conn, kind) {
	n.t.Helper()
	cfg := baseTLS()
	cfg.InsecureSkipVerify = true
	c := tls.Client(n.dial(to.Addr()), cfg)
	_, err := c.Write(header{version: protocolVersion, kind: k, incarnation: 1, cluster: "c1", id: "a"}.append(nil))
	must(n.t, err)
	h, err := readHeader(c)
	must(n.t, err)
	return c, h.kind
}

func TestCertificateIsWanted(t *testing.T) {
	simulate(t, func(t *testing.T, n *network) {
		b := n.node("b", with(newAuthority(t).node(t, "b")))
		for _, k := range []kind{kindRPC, kindRaft, kindGossip} {
			if _, answer := n.greet(b, k); answer != answerUntrusted {
				t.Errorf("%s: got %v", k, answer)
			}
		}
	})
}

func TestStrangersAskOnceAndNothingElse(t *testing.T) {
	simulate(t, func(t *testing.T, n *network) {
		ca := newAuthority(t)
		asked := make(chan string, 10)
		b := n.node("b", func(o *Options) {
			o.Credentials = ca.node(t, "b")
			o.OnStranger = func(_ context.Context, from Peer, host string, req []byte) []byte {
				asked <- from.ID + "@" + host + ":" + string(req)
				return append([]byte("answer to "), req...)
			}
		})
		joiner := n.node("j", with(&testCredentials{}))
		trustAll := func([]*x509.Certificate) error { return nil }
		got, err := joiner.AskAsStranger(testContext(t), b.Addr(), trustAll, []byte("x"))
		if err != nil || string(got) != "answer to x" || <-asked != "j@127.0.0.1:x" {
			t.Errorf("got %q, %v", got, err)
		}
		doubt := func([]*x509.Certificate) error { return errors.New("not the one") }
		_, err = joiner.AskAsStranger(testContext(t), b.Addr(), doubt, []byte("secret"))
		refusal(t, "an end that isn't trusted", err, ErrUntrusted, "not the one")
		if len(asked) != 0 {
			t.Errorf("it was told %q", <-asked)
		}
		_, err = joiner.AskAsStranger(testContext(t), n.node("p", nil).Addr(), trustAll, []byte("secret"))
		refusal(t, "a node without TLS", err, ErrNotPeer, "doesn't use TLS")
		_, err = joiner.AskAsStranger(testContext(t), n.node("q", with(ca.node(t, "q"))).Addr(), trustAll, nil)
		refusal(t, "a node that admits nobody", err, ErrRefused, "omit the join token")
		_, err = joiner.AskAsStranger(testContext(t), b.Addr(), trustAll, make([]byte, maxStrangerMessage+1))
		if err == nil {
			t.Error("a message that is too large was sent")
		}
	})
}

// TestConnectionsOfARemovedNodeAreClosed has a node with connections of each kind,
// dialled by either end, refused while they stand.
func TestConnectionsOfARemovedNodeAreClosed(t *testing.T) {
	simulate(t, func(t *testing.T, n *network) {
		ca := newAuthority(t)
		mine := ca.node(t, "a")
		a, b, c := n.node("a", with(mine)), n.node("b", with(ca.node(t, "b"))), n.node("c", with(ca.node(t, "c")))
		a.Handle(mEcho, echo)
		b.Handle(mEcho, echo)
		call := func(what string, from, to *Transport, ok bool) {
			t.Helper()
			if _, err := from.Call(testContext(t), to.Addr(), mEcho, nil); (err == nil) != ok {
				t.Errorf("%s: %v", what, err)
			}
		}
		call("b calls a", b, a, true)
		call("a calls b", a, b, true)
		call("c calls a", c, a, true)
		raft, gossip := a.RaftLayer(), a.GossipStreams()
		streams := make(map[string]net.Conn)
		for _, l := range []*StreamLayer{raft, gossip} {
			for _, from := range []*Transport{b, c} {
				dialled, err := from.dialStream(a.Addr(), l.kind, 5*time.Second)
				must(t, err)
				defer dialled.Close()
				accepted, err := l.Accept()
				must(t, err)
				defer accepted.Close()
				streams[from.opts.ID+" "+l.kind.String()] = accepted
			}
		}
		id := "b"
		mine.revoked.Store(&id)
		a.CloseRefused(func(leaf *x509.Certificate) bool { return leaf.Subject.CommonName == id })
		for what, s := range streams {
			_ = s.SetReadDeadline(time.Now().Add(50 * time.Millisecond))
			_, err := s.Read(make([]byte, 1))
			if stands := errors.Is(err, os.ErrDeadlineExceeded); stands != strings.HasPrefix(what, "c") {
				t.Errorf("%s: %v", what, err)
			}
		}
		call("b calls a again", b, a, false)
		call("a calls b again", a, b, false)
		call("c calls a again", c, a, true)
	})
}

// TestDeathIsSeenUnderTLS: the end of a process shows as it does without TLS.
func TestDeathIsSeenUnderTLS(t *testing.T) {
	simulate(t, func(t *testing.T, n *network) {
		ca := newAuthority(t)
		w, events := n.watcher(with(ca.node(t, "w")), defaultTiming)
		b := n.node("b", with(ca.node(t, "b")))
		w.Watch(b.Addr(), "b")
		await(t, events, Up, 1)
		must(t, b.Close())
		atOnce(t, events, Dead, 1)
	})
}

func TestOneHostCannotHoldAllHandshakes(t *testing.T) {
	var b byHost
	for range maxHandshakes {
		if !b.enter("x", maxHandshakes) {
			t.Fatal("refused too early")
		}
	}
	if b.enter("x", maxHandshakes) || !b.enter("y", maxHandshakes) {
		t.Error("the bound is not a host's")
	}
	b.leave("x")
	if !b.enter("x", maxHandshakes) {
		t.Error("a place that was left isn't free")
	}
}

// fromHosts is a listener whose connections seem to come from the hosts of a channel.
type fromHosts struct {
	net.Listener
	hosts <-chan net.IP
}

func (l fromHosts) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &fromHost{c, <-l.hosts}, nil
}

type fromHost struct {
	net.Conn
	host net.IP
}

func (c *fromHost) RemoteAddr() net.Addr { return &net.TCPAddr{IP: c.host} }

// TestAHostThatSaysNothingKeepsNoOtherOut has one host hold all that it may of
// the strangers' places while another asks.
func TestAHostThatSaysNothingKeepsNoOtherOut(t *testing.T) {
	simulate(t, func(t *testing.T, n *network) {
		b := n.listen("b", func(o *Options) {
			o.Credentials = newAuthority(t).node(t, "b")
			o.OnStranger = func(_ context.Context, _ Peer, _ string, req []byte) []byte { return req }
		})
		hosts := make(chan net.IP, 1)
		b.tcp = fromHosts{b.tcp, hosts}
		b.Start()
		stranger := func(from string) net.Conn {
			t.Helper()
			hosts <- net.ParseIP(from)
			c, answer := n.greet(b, kindStranger)
			if answer != answerOK {
				t.Fatal(answer)
			}
			return c
		}
		for range 2 * maxStrangers {
			stranger("127.0.0.2")
		}
		c := stranger("127.0.0.3")
		must(t, writeMessage(c, []byte("x")))
		if got, err := readMessage(c); err != nil || string(got) != "x" {
			t.Errorf("got %q, %v", got, err)
		}
	})
}

// TestTheRefusalOfANodeWithoutACertificateIsNamed asks a node that waits to be
// joined to a cluster with TLS.
func TestTheRefusalOfANodeWithoutACertificateIsNamed(t *testing.T) {
	simulate(t, func(t *testing.T, n *network) {
		idle := n.node("idle", with(&testCredentials{}))
		trustAll := func([]*x509.Certificate) error { return nil }
		_, err := n.node("j", with(&testCredentials{})).AskAsStranger(testContext(t), idle.Addr(), trustAll, nil)
		refusal(t, "a stranger", err, ErrUntrusted, "joined a cluster")
		_, err = n.node("k", with(newAuthority(t).node(t, "k"))).Probe(testContext(t), idle.Addr())
		refusal(t, "a node", err, ErrUntrusted, "joined a cluster")
	})
}
