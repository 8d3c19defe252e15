package setup

import (
	"context"
	"net"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/botnode/botnode/internal/hosts/ssh"
)

// probePorts finds out which hosts can't reach each other on the cluster's port. It does nothing if no host has
// a new address.
//
// A firewall may refuse a connection just as a closed port does. So a host without a node listens for the moment.
func probePorts(ctx context.Context, wanted []*machine) {
	hosts := slices.DeleteFunc(slices.Clone(wanted), func(m *machine) bool {
		return m.err != nil || m.addr == "" || len(m.lacksOf("bash", "timeout")) > 0
	})
	isNew := func(m *machine) bool { return m.cluster() == "" || m.getsOtherAddr() }
	if len(hosts) < 2 || !slices.ContainsFunc(hosts, isNew) {
		return
	}
	input, release, err := os.Pipe()
	if err != nil {
		return // the join shows a closed port too, only later
	}
	var listeners sync.WaitGroup
	states := make([]firstLine, len(hosts))
	for i, m := range hosts {
		states[i] = make(firstLine, 2)
		listeners.Go(func() { m.listen(ctx, input, states[i]) })
	}
	listening := map[*machine]bool{}
	for i, m := range hosts {
		listening[m] = <-states[i] == "listening"
	}
	var probes sync.WaitGroup
	for _, m := range hosts {
		probes.Go(func() { m.reach(ctx, hosts, listening) })
	}
	probes.Wait()
	_ = release.Close() // the listeners end with their input
	listeners.Wait()
	_ = input.Close()
}

func (m *machine) lacksOf(programs ...string) []string {
	return slices.DeleteFunc(programs, func(name string) bool { return !slices.Contains(m.lacks, name) })
}

// firstLine passes on the state that scripts/listen.sh prints.
type firstLine chan string

// Write implements io.Writer.
func (c firstLine) Write(p []byte) (int, error) {
	for _, state := range []string{"listening", "closed"} {
		if strings.HasSuffix(string(p), state+"\n") {
			select {
			case c <- state:
			default:
			}
		}
	}
	return len(p), nil
}

// listen keeps the cluster's port open until input ends. It sends at least one state.
func (m *machine) listen(ctx context.Context, input *os.File, state firstLine) {
	defer close(state)
	if slices.Contains(m.listeners, m.port()) {
		state <- "closed" // the node may listen on another address than its new one
		return
	}
	args := []string{net.JoinHostPort(m.listenAddr(), m.port()), m.port()}
	// Without a listener, a refused connection counts as one that has got through.
	_ = ssh.Run(ctx, m.host, ssh.Script{Text: script("listen"), Args: args, Stdin: input, Stdout: state})
}

// reach tries the cluster's port of the other hosts.
func (m *machine) reach(ctx context.Context, hosts []*machine, listening map[*machine]bool) {
	others := slices.DeleteFunc(slices.Clone(hosts), func(other *machine) bool { return other == m })
	var addrs []string
	for _, other := range others {
		addrs = append(addrs, other.addr, other.port())
	}
	out, _ := output(ctx, m.host, ssh.Script{Text: script("reach"), Args: addrs}) // a later step reports a lost host
	lines := strings.Split(out, "\n")
	for _, other := range others {
		hasNode := other.active && other.record != nil && other.record.Addr == other.addr
		mustAccept := listening[other] || hasNode
		refused := mustAccept && slices.Contains(lines, "refused "+other.addr)
		if refused || slices.Contains(lines, "silent "+other.addr) {
			m.unreached = append(m.unreached, other)
		}
	}
}

// listenAddr returns the IP address on which the node listens. Behind a NAT, the address at which the others reach the
// node isn't one of the machine's own.
func (m *machine) listenAddr() string {
	if m.addr == m.loginAddr || slices.Contains(m.addrs, m.addr) {
		return m.addr
	}
	if strings.Contains(m.addr, ":") {
		return "::"
	}
	return "0.0.0.0"
}
