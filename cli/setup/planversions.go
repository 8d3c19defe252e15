package setup

import (
	"slices"
	"time"

	"github.com/Masterminds/semver/v3"

	"github.com/botnode/botnode/fsm"
)

// This file decides which botnode each host gets. The cluster keeps its version until the user asks for an upgrade, so
// a new host gets the binary of a member if this program has another version.

// build describes one version of botnode.
type build struct {
	Version   string
	Committed time.Time // the time of its commit; zero if unknown
	rules     uint64    // the newest rules version that it is known to have
}

// isOlderThan reports whether there is a sign that b came before other. Builds between two releases have the same
// number, so their rules and their commits count too.
func (b build) isOlderThan(other build) bool {
	if b.Version == other.Version {
		return false
	}
	own, ownErr := semver.NewVersion(b.Version)
	theirs, theirErr := semver.NewVersion(other.Version)
	if ownErr == nil && theirErr == nil && !own.Equal(theirs) {
		return own.LessThan(theirs)
	}
	committedBefore := !b.Committed.IsZero() && b.Committed.Before(other.Committed)
	return b.rules < other.rules || committedBefore
}

// buildOf describes the botnode that a host has.
func (p *planner) buildOf(m *machine) build {
	b := build{Version: m.version}
	if m.version == p.own.Version {
		b.Committed = p.own.Committed
	} else if m.record != nil && m.record.Version == m.version {
		b.Committed = m.record.Committed
	}
	if p.cluster != nil {
		b.rules = p.cluster.status.Rules
	}
	return b
}

// differing returns the members that have another version than this program.
func (p *planner) differing() []*machine {
	if p.request.inGo { // its go.mod decides
		return nil
	}
	hasOwnOrNone := func(m *machine) bool { return m.version == p.own.Version || m.version == "" }
	return slices.DeleteFunc(p.members(), hasOwnOrNone)
}

// isUpgrade goes by the members' records too, because a killed run may have left a binary that hasn't been started.
func (p *planner) isUpgrade() bool {
	runsAnother := func(m *machine) bool { return m.record.Version != p.own.Version }
	hasWork := len(p.differing()) > 0 || slices.ContainsFunc(p.members(), runsAnother)
	return p.request.Upgrade && hasWork
}

// skipsLastRelease reports whether the upgrade is from rules under which this version takes no work.
func (p *planner) skipsLastRelease() bool {
	return p.isUpgrade() && !p.request.inGo && p.cluster != nil && p.cluster.status.Rules < fsm.OldestRules
}

func (p *planner) checkVersions() {
	differing := p.differing()
	if len(differing) == 0 {
		return
	}
	newer := slices.IndexFunc(differing, func(m *machine) bool { return p.own.isOlderThan(p.buildOf(m)) })
	switch {
	case newer >= 0 && p.request.Upgrade:
		p.refuse("install a newer botnode on this computer. To go back, see docs/upgrade.md",
			"%s has botnode %s, which is newer than this one, %s",
			differing[newer].host, differing[newer].version, p.own.Version)
	case newer >= 0:
		p.note("the hosts keep botnode %s, which is newer than this one, %s", differing[newer].version, p.own.Version)
	case !p.request.Upgrade:
		p.note("%s keeps botnode %s; --upgrade brings the hosts to this one, %s",
			differing[0].host, differing[0].version, p.own.Version)
	case p.skipsLastRelease():
		p.note("the nodes' data format is older than that of botnode 0.5, so the bot pauses until all nodes are " +
			"restarted. Afterwards only a backup leads back to their version")
	case p.heldRules() != 0:
		p.note("the data keeps its old format, so that you can go back. When the new version has proved itself, " +
			"run `botnode upgrade finalize`")
	}
}

// checkUnstartedBinaries keeps a run without --upgrade from starting a binary that an interrupted upgrade has left.
func (p *planner) checkUnstartedBinaries() {
	for _, m := range p.members() {
		if !p.request.Upgrade && !p.request.inGo && m.version != "" && m.version != m.record.Version {
			p.refuse("add --upgrade to finish that change", "%s has botnode %s, but was set up with %s",
				m.host, m.version, m.record.Version)
		}
	}
}

// heldRules returns the value of --hold-rules for the nodes, or 0. An upgrade holds the rules that are in force, and
// later runs keep that until the upgrade is finalized. The folder of a bot in Go may have a newer botnode than its
// backup, so its restore holds the backup's rules.
func (p *planner) heldRules() uint64 {
	held := p.rulesOfGoBackup()
	for _, m := range p.members() {
		held = max(held, m.record.HoldRules)
	}
	if p.cluster == nil {
		return held
	}
	inForce := p.cluster.status.Rules
	beginsHold := p.isUpgrade() && inForce < p.own.rules
	switch {
	case beginsHold:
		return max(inForce, fsm.OldestRules)
	case held == inForce:
		return held
	}
	return 0
}

// binaryFor returns the binary that a wanted host is to get, or nil if it keeps the one that it has.
func (p *planner) binaryFor(m *machine) *binarySource {
	keepsOwn := m.cluster() != "" && m.version != "" && !p.request.Upgrade
	if keepsOwn || m.arch() == "" || p.request.inGo {
		return nil
	}
	source := p.binaries[m.arch()]
	if differing := p.differing(); len(differing) > 0 && !p.request.Upgrade {
		i := slices.IndexFunc(differing, func(member *machine) bool { return member.arch() == m.arch() })
		if i < 0 {
			p.refuse("add --upgrade, or use botnode "+differing[0].version+" on this computer",
				"no member has botnode %s for the processor of %s", differing[0].version, m.host)
			return nil
		}
		source = binarySource{build: p.buildOf(differing[i]), arch: m.arch(), member: differing[i]}
	} else if !source.exists() {
		p.refuse("give --binary a folder with "+archiveName(p.own.Version, m.arch())+" from botnode's release, "+
			"or a checkout of botnode, which needs Go",
			"there is no botnode for %s, which is linux/%s", m.host, m.arch())
		return nil
	}
	if m.version == source.Version {
		return nil
	}
	return &source
}

// binarySteps returns the steps that get the binaries of the other steps. They come first, so that nothing has been
// changed if one fails.
func (p *planner) binarySteps() (steps []step) {
	seen := map[string]bool{}
	for _, s := range p.steps {
		if s.binary != nil && !s.binary.isOwn && !seen[s.binary.arch] {
			seen[s.binary.arch] = true
			steps = append(steps, step{action: getBinary, binary: s.binary, text: s.binary.describe()})
		}
	}
	return steps
}
