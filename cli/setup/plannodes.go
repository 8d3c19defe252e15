package setup

import (
	"cmp"
	"net"
	"slices"
	"strings"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/base/shellword"
	"github.com/botnode/botnode/internal/hosts/ssh"
)

// This file plans the cluster's members. The order of its steps protects the quorum: members that are down are started
// or dropped first, new ones join before a running one leaves, and restarts come last, when all are up.

func (p *planner) planNodes() {
	p.checkVersions()
	answering := p.machinesThat(func(m *machine) bool { return m.active && m.cluster() != "" })
	if running := append(p.machinesThat(p.isRunningMember), answering...); len(running) > 0 {
		p.via = running[0]
	}
	var joining, restarting []*machine
	for _, m := range p.wanted() {
		if p.isRunningMember(m) {
			restarting = append(restarting, m)
		} else if !p.isVoter(m) {
			joining = append(joining, m)
		}
	}
	if p.isUpgrade() && p.cluster != nil {
		p.add(step{action: saveBackup}, "save a backup from before the upgrade in %s", p.known.BackupDir())
	}
	for _, m := range p.members() {
		if p.isVoter(m) && p.movesFirst(m) {
			p.planMove(m)
		}
	}
	for _, m := range p.wanted() {
		p.planInstall(m)
	}
	if p.skipsLastRelease() { // before any join, which the older nodes' rules would prevent
		p.planRestartOfAll(restarting)
		restarting = nil
	}
	p.noteInstances(joining)
	if p.cluster == nil {
		p.via = joining[0]
		p.add(step{action: create, on: p.via}, "create the cluster on %s, with TLS", p.via.host)
		joining = joining[1:]
	}
	leaving := p.planDrops(joining)
	for _, m := range joining {
		p.add(step{action: join, on: m}, "join %s to the cluster, at %s", m.host, m.clusterAddr())
	}
	p.via = p.wanted()[0]
	if p.hasServed() {
		p.planHome() // before the former home leaves, so that the bot moves only once
	}
	p.planDepartures(leaving)
	p.planRestarts(restarting)
	if len(p.wanted()) < 3 {
		p.note("with fewer than three machines, the bot stops if any of them fails; a later run can add more")
	}
}

func (m *machine) clusterAddr() string { return net.JoinHostPort(m.addr, m.port()) }

// isVoter reports whether a machine has the data of one of the cluster's voters.
func (p *planner) isVoter(m *machine) bool {
	if p.cluster == nil || m.cluster() == "" {
		return false
	}
	n, _ := p.cluster.node(m.id)
	return n.Voter
}

func (p *planner) isRunningMember(m *machine) bool {
	return m.active && p.isVoter(m) && !p.movesFirst(m)
}

// recordOf returns what a wanted host is to be installed with, if it keeps its binary.
func (p *planner) recordOf(m *machine) *record {
	want := &record{
		Bot: p.botID, ID: m.id, Addr: m.addr, Listen: m.listenAddr(),
		Command: p.serviceCommand(), Settings: p.settings(), HoldRules: p.heldRules(),
		Version: m.version, Committed: p.buildOf(m).Committed, instance: m.instance,
	}
	if first := p.firstRecord(); first != nil {
		want.Bot = cmp.Or(first.Bot, want.Bot)
	}
	if p.request.inGo {
		want.setGo(p.goRecord(), m)
	}
	return want
}

// stepFor returns a step that gives a wanted host its files, and its binary if the host is to get another.
func (p *planner) stepFor(a action, m *machine) step {
	s := step{action: a, on: m, record: p.recordOf(m), binary: p.binaryFor(m)}
	if s.binary != nil {
		s.record.Version = s.binary.Version
		s.record.Committed = s.binary.Committed
	}
	return s
}

// changes names what a step changes on a host that setup has installed before.
func (s *step) changes() []string {
	changes := s.record.changesFrom(s.on.record)
	if s.binary != nil || s.record.Version != s.on.record.Version || s.on.trial != nil {
		changes = append(changes, s.record.versionText())
	}
	if !s.on.enabled {
		changes = append(changes, "a start at boot")
	}
	return changes
}

// planInstall gets a node running on a wanted host, unless the host is a voter that runs, or that planMove starts.
func (p *planner) planInstall(m *machine) {
	if p.isVoter(m) && (m.active || p.movesFirst(m)) {
		return
	}
	if p.isVoter(m) {
		p.add(p.stepFor(startNode, m), "start the node on %s", m.host)
		return
	}
	s := p.stepFor(install, m)
	hasDataDir := m.identity.Node != ""
	if m.active && hasDataDir && m.record != nil && m.record.Bot == s.record.Bot && len(s.changes()) == 0 {
		return
	}
	if p.request.inGo {
		p.add(s, "install %s on %s, as a service", s.record.versionText(), m.host)
		return
	}
	p.add(s, "install botnode %s on %s, as a service that runs `%s`", s.record.Version, m.host,
		shellword.Join(p.plannedCommand()))
}

// planDrops handles the members that no wanted host has. It drops those that are gone, and returns the hosts of those
// that have to leave.
func (p *planner) planDrops(joining []*machine) (leaving []*machine) {
	if p.cluster == nil {
		return nil
	}
	for _, n := range p.cluster.status.Nodes {
		m := p.machineOf(n)
		if m != nil && m.wanted {
			continue
		}
		takesItsPlace := func(m *machine) bool { return m.id == n.ID || m.addr == addrOf(n) }
		i := slices.IndexFunc(joining, takesItsPlace)
		isReplaced := m == nil && i >= 0
		switch {
		case isReplaced:
			p.add(step{action: dropNode, node: n.ID, on: joining[i]},
				"drop the lost node %s, whose place %s takes", n.ID, joining[i].host)
		case !p.isRemoved(n, m):
			p.refuse("name its host too, or take it out of the cluster with --remove "+n.ID,
				"the cluster has the node %s (%s), which is on none of these hosts", n.ID, n.ClusterAddr)
		case m != nil && (m.active || p.isVoter(m) && p.movesFirst(m)):
			leaving = append(leaving, m)
		case m == nil && n.State != "unknown":
			p.refuse("give --remove the host as ssh reaches it, or turn that machine off",
				"the node %s is running, but ssh doesn't get there", n.ID)
		default:
			p.add(step{action: dropNode, node: n.ID}, "remove the node %s, which is down, from the cluster", n.ID)
		}
	}
	return leaving
}

// addrOf returns a member's IP address.
func addrOf(n api.Node) string {
	addr, _, _ := net.SplitHostPort(n.ClusterAddr) // a node has checked it
	return addr
}

// machineOf returns the machine that has a member's data, or nil.
func (p *planner) machineOf(n api.Node) *machine {
	for _, m := range p.members() {
		if m.id == n.ID {
			return m
		}
	}
	return nil
}

// isRemoved reports whether --remove names a member, by its id, its address or its host. m may be nil.
func (p *planner) isRemoved(n api.Node, m *machine) bool {
	return slices.ContainsFunc(p.request.Remove, func(h ssh.Host) bool {
		isItsHost := m != nil && nodeName(m.host) == nodeName(h)
		return isItsHost || nodeName(h) == n.ID || h.Name == addrOf(n)
	})
}

// planDepartures has members leave, and turns off the nodes of all hosts that --remove names.
func (p *planner) planDepartures(leaving []*machine) {
	for _, m := range leaving {
		p.add(step{action: leave, on: m}, "have %s hand over its work, and leave the cluster", m.host)
	}
	for _, m := range p.machines {
		if !m.wanted && m.record != nil && p.isRemoved(api.Node{ID: m.record.ID}, m) {
			p.add(step{action: retire, on: m}, "turn off %s on %s", m.instance.Name(), m.host)
		}
	}
}

// planRestarts restarts the running members whose files or binary change. The one that runs the bot comes last, so that
// the bot is driven from a node only once.
func (p *planner) planRestarts(members []*machine) {
	if i := slices.IndexFunc(members, p.runsWorker); i >= 0 {
		members = slices.Concat(members[:i], members[i+1:], members[i:i+1])
	}
	for _, m := range members {
		s := p.stepFor(restart, m)
		changes := strings.Join(s.changes(), ", ")
		if changes == "" {
			continue
		}
		p.add(s, "restart the node on %s with %s", m.host, changes)
		switch machines := len(p.wanted()); {
		case machines == 1:
			p.note("the bot pauses during that restart, since it has only one machine")
		case machines == 2 && p.request.inGo: // as at each of its deploys
			p.note("the bot pauses during the restart on %s, since it has only two machines", m.host)
		case machines == 2:
			p.refuse("name a third host too", "a restart of %s would leave the cluster without a majority", m.host)
		}
	}
}

// planRestartOfAll restarts the running members without waiting for each. An upgraded node gets ready only when no
// older node runs any more.
func (p *planner) planRestartOfAll(members []*machine) {
	for _, m := range members {
		s := p.stepFor(startNode, m)
		if changes := s.changes(); len(changes) > 0 {
			p.add(s, "restart the node on %s with %s", m.host, strings.Join(changes, ", "))
		}
	}
	p.add(step{action: awaitNodes, on: p.via}, "wait until all nodes are ready")
}

func (p *planner) runsWorker(m *machine) bool {
	return slices.ContainsFunc(p.cluster.status.Bots, func(b api.Bot) bool {
		return b.Worker != nil && b.Worker.Node == m.id
	})
}
