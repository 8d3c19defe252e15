package transport

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"syscall"

	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/network/freebind"
	"github.com/botnode/botnode/internal/network/rawio"
)

// Network creates sockets, with the signatures of package net. Its methods must fail with the kernel's errors, because
// a refused dial is how a death is detected.
type Network interface {
	Listen(network, addr string) (net.Listener, error)
	ListenPacket(network, addr string) (net.PacketConn, error)
	DialContext(ctx context.Context, network, addr string) (net.Conn, error)
}

// kernel is the real network.
type kernel struct{ net.Dialer }

func (*kernel) Listen(network, addr string) (net.Listener, error) {
	config := net.ListenConfig{Control: func(network, addr string, socket syscall.RawConn) error {
		return errors.Join(freebind.Control(network, addr, socket), limitRetransmission(network, addr, socket))
	}}
	// Go would listen with Multipath TCP, for which Linux has no such limit. No node dials with it.
	config.SetMultipathTCP(false)
	ln, err := config.Listen(context.Background(), network, addr)
	return rawio.WrapListener(ln), err
}

func (k *kernel) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	c, err := k.Dialer.DialContext(ctx, network, addr)
	return rawio.Wrap(c), err
}

func (*kernel) ListenPacket(network, addr string) (net.PacketConn, error) {
	config := net.ListenConfig{Control: freebind.Control}
	c, err := config.ListenPacket(context.Background(), network, addr)
	return rawio.WrapPacketConn(c), err
}

// Options configure a Transport. Bind and ID are required.
type Options struct {
	// Bind is the host:port of both sockets. Port 0 picks a free pair. On Linux the machine needn't have that address.
	Bind string
	// Advertise is the host:port that others dial; empty means the bound one. A
	// missing or zero port stands for the bound port.
	Advertise string
	// ID is the node's name; Incarnation identifies this start of the node.
	ID          string
	Incarnation uint64
	// ClusterID returns the cluster that the node belongs to, "" while none. It
	// is called for every connection and must not block. Nil means none.
	ClusterID func() string
	// Joining, if set, reports whether a node without a cluster may get one at any moment.
	Joining func() bool
	// Former, if set, is called with the id of another cluster from which a node connects. It may return a text that
	// says what became of that cluster, and the refused node is told that text.
	Former func(cluster string) string
	// Credentials, when set, put TLS over every TCP connection, in both
	// directions: each end proves which node it is.
	Credentials Credentials
	// OnStranger answers the request of a process without a certificate. from is the identity that the process claims,
	// and host is its source address. Nil refuses strangers. It runs on its own goroutine.
	OnStranger func(ctx context.Context, from Peer, host string, req []byte) []byte
	// OnForeign is like OnStranger, for a node that claims to be of another cluster. The claim isn't authenticated.
	OnForeign func(req []byte) []byte
	// Network creates the sockets; nil means the real network. Its listeners must use the address types of package net.
	Network Network
	// Insecure permits listening beyond loopback without TLS.
	Insecure bool
	// OnLink receives the events of watched peers. It is called on one goroutine per peer, in order, and must not
	// block.
	OnLink func(LinkEvent)
	// Logger defaults to a silent one.
	Logger *zap.Logger
}

// validate checks o and fills in what may be left out.
func (o *Options) validate() error {
	if o.ID == "" || len(o.ID) > 255 {
		return fmt.Errorf("transport: node id must be 1 to 255 bytes, got %d", len(o.ID))
	}
	if o.ClusterID == nil {
		o.ClusterID = func() string { return "" }
	}
	if o.Network == nil {
		o.Network = new(kernel)
	}
	if o.Logger == nil {
		o.Logger = zap.NewNop()
	}
	host, _, err := net.SplitHostPort(o.Bind)
	if err != nil {
		return fmt.Errorf("--cluster-addr %q: expected host:port: %w", o.Bind, err)
	}
	if o.Credentials == nil && !o.Insecure && !IsLoopback(host) {
		return fmt.Errorf("--cluster-addr %s: %w: configure TLS, use a loopback address, or pass --insecure",
			o.Bind, ErrInsecureBind)
	}
	if o.Credentials == nil {
		o.OnStranger = nil // secrets are sent only over TLS
	}
	return nil
}

// IsLoopback reports whether host is a loopback address or "localhost".
func IsLoopback(host string) bool {
	if ip := net.ParseIP(host); ip != nil {
		return ip.IsLoopback()
	}
	return host == "localhost"
}

// advertised computes the address that others dial.
func (o *Options) advertised(bound *net.TCPAddr) (string, error) {
	port := strconv.Itoa(bound.Port)
	if o.Advertise == "" {
		if bound.IP.IsUnspecified() {
			return "", fmt.Errorf("--cluster-addr %s listens on all interfaces: "+
				"set --advertise-addr to the address that other nodes should dial", o.Bind)
		}
		return net.JoinHostPort(bound.IP.String(), port), nil
	}
	host, p, err := net.SplitHostPort(o.Advertise)
	if err != nil {
		var ae *net.AddrError
		if !errors.As(err, &ae) || ae.Err != "missing port in address" {
			return "", fmt.Errorf("--advertise-addr %q: expected host[:port]: %w", o.Advertise, err)
		}
		host = o.Advertise
		p = ""
	}
	if host == "" {
		return "", fmt.Errorf("--advertise-addr %q: the host is missing", o.Advertise)
	}
	if p == "" || p == "0" {
		p = port
	}
	addr := net.JoinHostPort(host, p)
	if len(addr) > 255 {
		return "", fmt.Errorf("--advertise-addr %q: longer than 255 bytes", o.Advertise)
	}
	return addr, nil
}
