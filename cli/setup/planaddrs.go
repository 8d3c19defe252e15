package setup

import (
	"context"
	"math/bits"
	"net/netip"
	"slices"

	"github.com/botnode/botnode/admin/api"
)

// This file handles members whose machines have got another address.

// hasLostAddr reports whether the machine no longer has the address on which its member is told to listen.
func (m *machine) hasLostAddr() bool {
	if m.record == nil || m.cluster() == "" || len(m.addrs) == 0 { // without the program ip, nothing is known
		return false
	}
	listen, err := netip.ParseAddr(m.record.Listen)
	isThere := m.record.Listen == m.loginAddr || slices.Contains(m.addrs, m.record.Listen)
	return err == nil && listen.IsGlobalUnicast() && !isThere
}

// addrsLike returns the candidates that may take the place of a lost address, the one with the longest common prefix
// first. A public address never takes the place of a private one, since that would open the port to the internet.
func addrsLike(lost string, candidates []string) (like []string) {
	old, _ := netip.ParseAddr(lost) // hasLostAddr has checked it
	prefixes := map[string]int{}
	for _, text := range candidates {
		addr, err := netip.ParseAddr(text)
		addr = addr.Unmap()
		if err == nil && addr.Is4() == old.Is4() && isPublic(addr) == isPublic(old) {
			like = append(like, text)
			prefixes[text] = commonPrefix(old, addr)
		}
	}
	slices.SortStableFunc(like, func(a, b string) int { return prefixes[b] - prefixes[a] })
	return like
}

// sharedAddrs are those of RFC 6598, which private networks such as Tailscale's use.
var sharedAddrs = netip.MustParsePrefix("100.64.0.0/10")

func isPublic(addr netip.Addr) bool { return !addr.IsPrivate() && !sharedAddrs.Contains(addr) }

// commonPrefix counts the leading bits that two addresses of one family share.
func commonPrefix(a, b netip.Addr) (n int) {
	other := b.AsSlice()
	for i, octet := range a.AsSlice() {
		n += bits.LeadingZeros8(octet ^ other[i])
		if octet != other[i] {
			break
		}
	}
	return n
}

// getsOtherAddr reports whether the machine's member is to have another address than so far.
func (m *machine) getsOtherAddr() bool {
	return m.record != nil && m.cluster() != "" && m.addr != m.record.Addr
}

// movesFirst reports whether a member gets its new address before all other steps, because nobody reaches it at the old
// one. A restart would wait for that member to be up.
func (p *planner) movesFirst(m *machine) bool {
	isDown := p.cluster == nil
	if !isDown {
		n, _ := p.cluster.node(m.id)
		isDown = !n.Alive || n.State == "unknown"
	}
	return m.hasLostAddr() || m.getsOtherAddr() && isDown
}

// checkAddrs refuses the members for whose lost address there is no other.
func (p *planner) checkAddrs() {
	for _, m := range p.members() {
		if m.hasLostAddr() && m.addr == "" {
			p.refuse("give that address back to it, or name the new one with --addr "+m.host.Name+"=IP",
				"%s no longer has the address %s, and has none of the same kind", m.host, m.record.Listen)
		}
	}
}

// planMove starts a member at its new address.
func (p *planner) planMove(m *machine) {
	s := step{action: startNode, on: m}
	switch {
	case !m.wanted:
		moved := *m.record
		moved.Addr = m.addr
		moved.Listen = m.listenAddr()
		s.record = &moved
	case p.cluster == nil: // binaries change only in a cluster that works
		s.record = p.recordOf(m)
	default:
		s = p.stepFor(startNode, m)
	}
	p.add(s, "start the node on %s at the address %s, in place of %s", m.host, m.addr, m.record.Addr)
}

// planIntroductions has members without a leader find each other. A node finds those that have kept their address by
// itself, but there may be none.
func (p *planner) planIntroductions() {
	members := p.members()
	if len(members) < 2 || !p.hasOutdatedAddrs && !slices.ContainsFunc(members, p.movesFirst) {
		return
	}
	p.via = members[0]
	for _, m := range members[1:] {
		p.add(step{action: introduce, on: m}, "tell the node on %s that %s is at %s", m.host, p.via.host, p.via.addr)
	}
	p.partial = true
}

// introduce orders a member to join its own cluster, which has it look for the others at that address.
func (r *run) introduce(ctx context.Context, s step) error {
	return try(ctx, startWait, func(ctx context.Context) error {
		_, err := r.client(s.on).Join(ctx, s.via.joinAddr(), "", nil)
		return err
	})
}

// hasOutdatedAddrs reports whether one of the running members looks for another one at a former address.
func (r *run) hasOutdatedAddrs(ctx context.Context, running []*machine) bool {
	isOutdated := func(n api.Node) bool {
		i := slices.IndexFunc(running, func(m *machine) bool { return m.id == n.ID })
		return i >= 0 && n.ClusterAddr != running[i].joinAddr()
	}
	return slices.ContainsFunc(running, func(m *machine) bool {
		ctx, cancel := context.WithTimeout(ctx, requestTimeout)
		defer cancel()
		st, err := r.client(m).Status(ctx, false)
		return err == nil && slices.ContainsFunc(st.Nodes, isOutdated)
	})
}
