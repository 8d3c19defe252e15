package setup

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
)

// This file computes what the hosts of a bot in Go are to run. All of it is pure.

// goRecord is the part of a record that only a bot in Go has.
type goRecord struct {
	// Serial counts the changes that have run on all hosts.
	Serial uint64  `json:"serial"`
	Build  goBuild `json:"build"`
	// Previous is the build that a rollback goes back to, or nil.
	Previous *goBuild `json:"previous,omitempty"`
	// Arch is the host's processor. The other fields are the same on all hosts.
	Arch string `json:"arch"`
}

func (g *goRecord) sum() string { return g.Build.Sums[g.Arch] }

func (c *record) serial() uint64 {
	if c.Go == nil {
		return 0
	}
	return c.Go.Serial
}

func (c *record) setGo(g goRecord, on *machine) {
	g.Arch = on.arch()
	c.Go = &g
	c.Version = g.Build.Name
	c.Committed = time.Time{}
}

func (c *record) versionText() string {
	if c.Go != nil {
		return "build " + c.Version
	}
	return "botnode " + c.Version
}

// goTarget is what all hosts are to run.
type goTarget struct {
	goRecord
	settings  map[string]string
	holdRules uint64
}

// recordFor returns the record with which a member runs the target.
func (t *goTarget) recordFor(m *machine) *record {
	c := *m.record
	c.Settings = t.settings
	c.HoldRules = t.holdRules
	c.setGo(t.goRecord, m)
	return &c
}

// accepted returns the last target that has run on all hosts.
func (f *facts) accepted() goTarget {
	c := f.firstRecord()
	t := goTarget{goRecord: *c.Go, settings: map[string]string{}, holdRules: c.HoldRules}
	maps.Copy(t.settings, c.Settings)
	return t
}

// isSettled reports whether all hosts have the accepted target, and no trial.
func (f *facts) isSettled() bool {
	first := f.firstRecord()
	return !slices.ContainsFunc(f.machines, func(m *machine) bool {
		return m.trial != nil || m.record.Version != first.Version || !maps.Equal(m.record.Settings, first.Settings)
	})
}

// interrupted returns what an interrupted command was trying, or nil.
func (f *facts) interrupted() *record {
	for _, m := range f.machines {
		if m.trial != nil && m.trial.serial() > f.firstRecord().serial() {
			return m.trial
		}
	}
	return nil
}

// withBuild returns the target of a deploy.
func (t goTarget) withBuild(b goBuild) goTarget {
	if b.isSameCode(t.Build) {
		b.Name = t.Build.Name
	} else {
		t.Previous = new(t.Build)
	}
	t.Build = b
	return t
}

// rollbackTarget undoes an interrupted change, or else goes back to the previous build. No previous build is left then,
// so a rollback that is run twice doesn't bring the faulty build back.
func (f *facts) rollbackTarget() (goTarget, error) {
	t := f.accepted()
	tried := f.interrupted()
	wasOtherChange := tried != nil && tried.Go.Previous != nil
	switch {
	case wasOtherChange, t.Previous == nil && !f.isSettled():
	case t.Previous == nil:
		return t, errs.WithHint(fmt.Errorf("%w: the hosts keep no build from before %s", errs.ErrRefused, t.Build.Name),
			"check out the code that you want, and run `botnode deploy`")
	default:
		t.Build = *t.Previous
		t.Previous = nil
	}
	return t, nil
}

// botVariables returns those of the nodes' settings that aren't botnode's own.
func botVariables(settings map[string]string) map[string]string {
	variables := maps.Clone(settings)
	maps.DeleteFunc(variables, func(name, _ string) bool { return isNodeVariable(name) })
	return variables
}

func isNodeVariable(name string) bool {
	return strings.HasPrefix(name, "BOTNODE_") || name == "DISCORD_TOKEN"
}

// checkVariables refuses variables that systemd can't give to a service. No error has a value.
func checkVariables(variables map[string]string) error {
	isUnfit := func(r rune) bool { return unicode.IsControl(r) && r != '\n' && r != '\t' }
	size := 0
	for _, name := range slices.Sorted(maps.Keys(variables)) {
		value := variables[name]
		size += len(name) + len(value)
		switch err := fsm.CheckEnvVariable(name, value); {
		case len(value) > fsm.MaxEnvValue || size > fsm.MaxEnvBytes:
			return badRequest("put a large file into the binary, with go:embed",
				"%s is too large: a variable may have 64 KiB, and all of them 256 KiB", name)
		case err != nil:
			return fmt.Errorf("%w: %w", errs.ErrBadRequest, err)
		case !variableName.MatchString(name):
			return badRequest("use only letters, digits and _", "systemd can't set a variable named %s", name)
		case strings.ContainsFunc(value, isUnfit):
			return badRequest("encode it, as with base64", "the value of %s has a control character", name)
		}
	}
	return nil
}
