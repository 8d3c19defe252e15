package membership

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"time"
)

const (
	// lookupAgain is the age at which a DNS answer is refreshed.
	lookupAgain = 2 * time.Second
	// lookupTimeout bounds a DNS lookup.
	lookupTimeout = 5 * time.Second
	// maxNames bounds the cache; a cluster has fewer nodes.
	maxNames = 1000
)

// resolver resolves the host names of nodes for datagrams. memberlist by itself keeps the address that a name had when
// its node started. If the DNS was out of date at that moment, gossip for a new container would go to its predecessor's
// address, and the node would be considered dead from then on.
type resolver struct {
	lookup func(ctx context.Context, host string) ([]netip.Addr, error)
	ctx    context.Context
	spawn  func(func())

	mu    sync.Mutex // guards known
	known map[string]*answer
}

// answer is the cached DNS result for a name.
type answer struct {
	addrs  []netip.Addr
	at     time.Time
	asking bool
}

func lookupIP(ctx context.Context, host string) ([]netip.Addr, error) {
	return net.DefaultResolver.LookupNetIP(ctx, "ip", host)
}

// addr returns where to send datagrams for the node that advertises hostport. last is the address that gossip has for
// the node. It never waits for the DNS.
func (r *resolver) addr(hostport string, last netip.AddrPort) netip.AddrPort {
	host, port, err := net.SplitHostPort(hostport)
	number, errPort := strconv.ParseUint(port, 10, 16)
	if err != nil || errPort != nil || host == "" {
		return last
	}
	if ip, err := netip.ParseAddr(host); err == nil {
		return netip.AddrPortFrom(ip.Unmap(), uint16(number))
	}
	addrs := r.cached(host)
	if len(addrs) == 0 || slices.Contains(addrs, last.Addr().Unmap()) {
		return last
	}
	return netip.AddrPortFrom(addrs[0], uint16(number))
}

// all returns the addresses of a node, or of several behind one name. It waits for the DNS.
func (r *resolver) all(hostport string) ([]string, error) {
	host, port, err := net.SplitHostPort(hostport)
	if err != nil {
		return nil, err
	}
	ips := make([]netip.Addr, 1)
	if ips[0], err = netip.ParseAddr(host); err != nil {
		ctx, cancel := context.WithTimeout(r.ctx, lookupTimeout)
		defer cancel()
		if ips, err = r.lookup(ctx, host); err != nil || len(ips) == 0 {
			return nil, errors.Join(errNoAddress, err)
		}
	}
	var out []string
	for _, ip := range ips {
		out = append(out, net.JoinHostPort(ip.Unmap().String(), port))
	}
	return out, nil
}

var errNoAddress = errors.New("host name resolves to no address")

// cached returns the cached addresses of host, and refreshes them in the background if they are stale.
func (r *resolver) cached(host string) []netip.Addr {
	r.mu.Lock()
	defer r.mu.Unlock()
	a := r.known[host]
	if a == nil {
		if r.known == nil || len(r.known) >= maxNames {
			r.known = make(map[string]*answer)
		}
		a = new(answer)
		r.known[host] = a
	}
	if !a.asking && time.Since(a.at) >= lookupAgain {
		a.asking = true
		r.spawn(func() { r.refresh(host, a) })
	}
	return a.addrs
}

func (r *resolver) refresh(host string, a *answer) {
	ctx, cancel := context.WithTimeout(r.ctx, lookupTimeout)
	defer cancel()
	addrs, err := r.lookup(ctx, host)
	for i := range addrs {
		addrs[i] = addrs[i].Unmap()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	a.asking = false
	a.at = time.Now()
	if err == nil { // a failed lookup keeps the old addresses
		a.addrs = addrs
	}
}
