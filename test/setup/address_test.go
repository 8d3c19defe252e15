//go:build linux

package setup

import (
	"strings"
	"testing"

	"github.com/botnode/botnode/internal/testkit/netlab"
	"github.com/botnode/botnode/internal/testkit/sshlab"
)

// rebootElsewhere has servers come back with other addresses.
func (s *site) rebootElsewhere(servers ...*sshlab.Machine) {
	s.t.Helper()
	for _, m := range servers {
		must(s.t, m.Readdress(s.t.Context()))
	}
	for _, m := range servers {
		must(s.t, m.Boot())
	}
}

// listensOn asserts that a server's cluster port is bound to one address alone, for TCP and for UDP.
func (s *site) listensOn(m *sshlab.Machine, addr string) {
	s.t.Helper()
	got := s.on(m, "ss -Hltun sport = :7101 | awk '{print $5}' | xargs")
	if want := addr + ":7101 " + addr + ":7101"; got != want {
		s.t.Errorf("%s listens on %s, want %s", m.Name, got, want)
	}
}

func TestTheOnlyServerGetsAnotherAddress(t *testing.T) {
	longForm(t)
	s := newSiteWith(t, sshlab.Options{Servers: 2, Systemd: true}, newToken()).withPythonBot()
	a := s.Servers[0]
	first := a.Addr.String()
	s.run(0, s.firstSetup("--node-env BOTNODE_METRICS_ADDR="+first+":9100 root@a"+python))
	s.counts()

	s.rebootElsewhere(a)
	s.counts()
	s.listensOn(a, first)
	s.run(0, "botnode status --check", "--cluster-addr "+first, "--metrics-addr "+first, "botnode setup")

	// A new server needs the first one's real address.
	s.run(0, "botnode setup --yes --node-env BOTNODE_METRICS_ADDR= root@a admin@b",
		"start the node on root@a at the address "+a.Addr.String()+", in place of "+first)
	s.listensOn(a, a.Addr.String())
	s.hasNodes("a", "b")
	s.counts()
	if out := s.run(0, "botnode status"); strings.Contains(out, first+":") {
		t.Error("the status still has the first address")
	}
}

func TestThreeServersGetOtherAddresses(t *testing.T) {
	longForm(t)
	s := newSiteWith(t, sshlab.Options{Servers: 3, Systemd: true}, newToken()).withPythonBot()
	s.run(0, s.firstSetup(three+python))
	a, b := s.Servers[0], s.Servers[1]

	s.rebootElsewhere(a)
	mend := s.Net.Break(netlab.Fault{From: []int{2}, To: []int{1}, Link: netlab.Link{Cut: true}})
	s.run(1, "botnode setup --yes", "root@a can't be reached at "+a.Addr.String())
	mend()
	s.run(0, "botnode setup --yes", "start the node on root@a at the address "+a.Addr.String())
	s.run(0, "botnode wait --for nodes=3; botnode node show a", a.Addr.String())
	if journal := a.Journal(); !strings.Contains(journal, "doesn't have the address of --cluster-addr") {
		t.Error("the node hasn't said why it couldn't start")
	}
	s.counts()

	s.rebootElsewhere(b)
	s.run(0, "botnode setup --yes --addr b="+b.Addr.String(), "start the node on admin@b at the address")
	s.run(0, "botnode wait --for nodes=3; botnode node show b", b.Addr.String())

	s.rebootElsewhere(s.Servers...)
	s.run(0, "botnode setup --yes", "tell the node on root@c that root@a is at "+a.Addr.String())
	s.hasNodes("a", "b", "c")
	s.counts()
}
