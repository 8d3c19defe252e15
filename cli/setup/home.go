package setup

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
)

// This file gives the bot a home: the one node that its placement prefers. The home is only in the cluster's settings.
// If the nodes had it in their environment too, they would complain after each `botnode config set placement=...`.

// With these variables of --node-env, the user decides where the bot runs.
const (
	placementVariable = "BOTNODE_PLACEMENT"
	partsVariable     = "BOTNODE_WORKER_PARTS"
)

// preferredBy returns the nodes that a placement names.
func preferredBy(placement string) []string {
	parsed, _ := fsm.ParsePlacement(placement) // the cluster takes an invalid one for none, too
	return parsed.Names()
}

// homeIn returns the node that a placement names, or "" unless it names exactly one.
func homeIn(placement string) string {
	if names := preferredBy(placement); len(names) == 1 {
		return names[0]
	}
	return ""
}

// placement returns the placement that the bot has if the plan gives it no home.
func (f *facts) placement() string {
	switch {
	case f.backup != nil && f.isEmpty():
		return f.backup.placement
	case f.cluster != nil:
		return f.cluster.config.Placement
	}
	return f.settings()[placementVariable]
}

// hostOfNode returns the wanted host whose node has an id, or nil.
func (f *facts) hostOfNode(id string) *machine {
	return cmp.Or(f.machinesThat(func(m *machine) bool { return m.wanted && m.id == id })...)
}

// hostOfFrom returns the wanted host that has the folder of --from, or nil.
func (f *facts) hostOfFrom() *machine {
	if f.request.From == nil {
		return nil
	}
	for _, m := range f.wanted() {
		isAlias := m.machineID != "" && m.machineID == f.oldAtFrom.machineID
		if isAlias || nodeName(m.host) == nodeName(f.request.From.Host) {
			return m
		}
	}
	return nil
}

// needsFirstHome reports whether nobody has said yet where a new bot is to run.
func (f *facts) needsFirstHome() bool {
	if f.cluster == nil {
		isSpread := cmp.Or(f.settings()[partsVariable], "off") != "off" // a home would get all of its parts
		return !isSpread
	}
	c := &f.cluster.config
	// A run sets the home before it deploys. So if there is a release, and no home, the user has turned it off.
	return len(preferredBy(c.Placement)) == 0 && c.WorkerParts == "" && !f.cluster.hasReleases
}

// losesHome reports whether the bot has a home that this run, or the interrupted one before it, leaves behind.
func (f *facts) losesHome() bool {
	home := homeIn(f.placement())
	if home == "" || f.hostOfNode(home) != nil {
		return false
	}
	isMember := false
	if f.cluster != nil {
		_, isMember = f.cluster.node(home)
	}
	return isMember || len(f.request.Remove) > 0 || f.request.Restore
}

// newHome returns the host that becomes the bot's home, or nil if the placement stays as it is.
func (f *facts) newHome() *machine {
	if f.settings()[placementVariable] != "" {
		return nil
	}
	from := f.hostOfFrom()
	if f.losesHome() || f.bringsData() && f.needsFirstHome() {
		return cmp.Or(from, f.wanted()[0])
	}
	home := homeIn(f.placement())
	if f.bringsData() && f.choosesAnew() && home != "" && from != f.hostOfNode(home) {
		return from
	}
	return nil
}

// plannedHome returns the bot's home after the run, or nil.
func (f *facts) plannedHome() *machine {
	return cmp.Or(f.newHome(), f.hostOfNode(homeIn(f.placement())))
}

func (p *planner) planHome() {
	s := step{action: setHome, on: p.newHome()}
	if s.on == nil {
		if home := p.plannedHome(); home != nil {
			p.note("the bot's home is %s", home.host)
		}
		return
	}
	keys := "placement=prefer:" + s.on.id
	if former := homeIn(p.placement()); former != "" {
		p.add(s, "make %s the bot's home, in place of %s: %s", s.on.host, former, keys)
		return
	}
	p.add(s, "make %s the bot's home: %s", s.on.host, keys)
}

func (r *run) setHome(ctx context.Context, s step) error {
	return configure(ctx, r.client(s.via), func(c *fsm.Config) { c.Placement = "prefer:" + s.on.id })
}

// awaitHome waits until the home offers to run the bot. A deploy waits only for the installs of the nodes that do, so
// the bot would otherwise start elsewhere if its home had just joined, or had failed to start an earlier release.
func (r *run) awaitHome(ctx context.Context, via *machine) error {
	home := r.found.plannedHome()
	if home == nil {
		return nil
	}
	return try(ctx, startWait, func(ctx context.Context) error {
		w, err := r.client(via).Worker().Status(ctx)
		if err != nil || slices.ContainsFunc(w.Copies, func(c api.WorkerCopy) bool { return c.Node == home.id }) {
			return err
		}
		err = fmt.Errorf("%w: the bot's home, %s, isn't ready to run it", errs.ErrNotHealthy, home.host)
		return errs.WithHint(askForCauses(ctx, r.client(via), err), hintJournal(home))
	})
}
