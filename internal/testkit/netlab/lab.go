package netlab

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/botnode/botnode/internal/network/memnet"
)

// ErrUnavailable is returned by New if the machine can't create the network: not Linux, not root,
// or no TUN device.
var ErrUnavailable = errors.New("netlab: not available here")

// mtu is the MTU of the hosts' interfaces.
const mtu = 1500

// prefix is the hosts' network. Nothing routes it but the package.
var prefix = netip.MustParsePrefix("10.177.0.0/24")

const (
	// maxHosts is how many hosts fit into prefix.
	maxHosts = 200
	// secondAddrs is where the hosts' second addresses begin. There is room for those of the first 54.
	secondAddrs = maxHosts
)

// Lab is a network of hosts.
type Lab struct {
	hosts []*Host
	pipes [][]*pipe // by sender and receiver
	done  chan struct{}
	once  sync.Once
	wg    sync.WaitGroup

	mu      sync.Mutex // guards what follows
	faults  memnet.Faults
	dropped map[flow]bool // has every TCP connection so far
}

// New creates a network with that many hosts. With the same seed and traffic, the same packets are
// lost.
func New(hosts int, seed uint64) (*Lab, error) {
	if hosts < 1 || hosts > maxHosts {
		return nil, fmt.Errorf("netlab: %d hosts", hosts)
	}
	l := &Lab{done: make(chan struct{}), dropped: map[flow]bool{}}
	for i := range hosts {
		h, err := newHost(i)
		if err != nil {
			l.Close()
			return nil, err
		}
		l.hosts = append(l.hosts, h)
	}
	for from := range hosts {
		row := make([]*pipe, hosts)
		for to := range hosts {
			row[to] = newPipe(seed, uint64(from*maxHosts+to), l.hosts[to].write)
			l.wg.Go(func() { row[to].run(l.done) })
		}
		l.pipes = append(l.pipes, row)
	}
	for i := range hosts {
		l.wg.Go(func() { l.forward(i) })
	}
	return l, nil
}

// Close ends the network. Processes on its hosts lose it at once.
func (l *Lab) Close() {
	l.once.Do(func() { close(l.done) })
	for _, h := range l.hosts {
		h.close()
	}
	l.wg.Wait()
}

// Host returns host i, counted from 0.
func (l *Lab) Host(i int) *Host { return l.hosts[i] }

// Break adds a fault and returns a function that removes it.
func (l *Lab) Break(f Fault) (heal func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.faults = append(l.faults, &f)
	l.applyLocked()
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.faults = slices.DeleteFunc(l.faults, func(x *Fault) bool { return x == &f })
		l.applyLocked()
	}
}

func (l *Lab) applyLocked() {
	for from, row := range l.pipes {
		for to, p := range row {
			p.set(l.faults.Link(from, to))
		}
	}
}

// Link returns what the current faults do to the packets from one host to another.
func (l *Lab) Link(from, to int) Link {
	p := l.pipes[from][to]
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.link
}

// Lost is how many packets were not delivered.
func (l *Lab) Lost() (n int) {
	for _, row := range l.pipes {
		for _, p := range row {
			n += p.losses()
		}
	}
	return n
}

// forward routes a host's outgoing packets until the host is closed.
func (l *Lab) forward(from int) {
	buf := make([]byte, mtu+64)
	for {
		n, err := l.hosts[from].tun.Read(buf)
		if err != nil {
			return
		}
		if to, ok := l.receiver(buf[:n]); ok && !l.isDropped(from, to, buf[:n]) {
			l.pipes[from][to].send(buf[:n], time.Now())
		}
	}
}

// receiver is the host that an IPv4 packet (RFC 791) goes to.
func (l *Lab) receiver(packet []byte) (int, bool) {
	if len(packet) < 20 || packet[0]>>4 != 4 {
		return 0, false
	}
	to := int(binary.BigEndian.Uint32(packet[16:20])) - int(binary.BigEndian.Uint32(prefix.Addr().AsSlice())) - 1
	if to >= secondAddrs {
		to -= secondAddrs
	}
	return to, to >= 0 && to < len(l.hosts)
}

// SecondAddr is a further address whose packets reach a host. The host has it only once SetAddr has set it.
func SecondAddr(i int) netip.Addr { return Addr(secondAddrs + i) }

// Addr is the address of a host.
func Addr(i int) netip.Addr {
	b := prefix.Addr().As4()
	b[3] = byte(i + 1)
	return netip.AddrFrom4(b)
}
