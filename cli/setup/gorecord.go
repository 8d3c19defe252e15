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
	// Serial is higher for each later change.
	Serial uint64  `json:"serial"`
	Build  goBuild `json:"build"`
	// Previous is the build that a rollback goes back to, or nil.
	Previous *goBuild `json:"previous,omitempty"`
	// Former has variables that the bot no longer has, as NAME=value, the oldest first. The journal keeps what the
	// program has printed, so `botnode logs` goes on hiding them.
	Former []string `json:"former,omitempty"`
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
	// isOnlyRestart says that a host which is left out misses nothing.
	isOnlyRestart bool
}

// recordFor returns the record with which a member runs the target.
func (t *goTarget) recordFor(m *machine) *record {
	c := *m.record
	c.Settings = t.settings
	c.HoldRules = t.holdRules
	c.setGo(t.goRecord, m)
	return &c
}

// accepted returns the last target that has run on all hosts that were reached.
func (f *facts) accepted() goTarget {
	c := f.firstRecord()
	t := goTarget{goRecord: *c.Go, settings: map[string]string{}, holdRules: c.HoldRules}
	maps.Copy(t.settings, c.Settings)
	return t
}

// records returns the records and the trials of all hosts.
func (f *facts) records() (all []*record) {
	for _, m := range f.reached() {
		all = append(all, m.record, m.trial)
	}
	return slices.DeleteFunc(all, func(c *record) bool { return c == nil || c.Go == nil })
}

// nextSerial is above those of the trials too, since a host that is missing now may have accepted one of them.
func (f *facts) nextSerial() (next uint64) {
	for _, c := range f.records() {
		next = max(next, c.serial()+1)
	}
	return next
}

// usedVariables returns all that the hosts remember of the bot's variables, as NAME=value, the present ones last.
func (f *facts) usedVariables() []string {
	var former, present []string
	for _, c := range f.records() {
		former = append(former, c.Go.Former...)
		present = append(present, pairsOf(c.Settings)...)
	}
	return append(former, present...)
}

// maxFormerBytes bounds goRecord.Former.
const maxFormerBytes = fsm.MaxEnvBytes

// keepFormer sets Former to those of some variables that the target lacks. If they are too many, the last ones stay.
func (t *goTarget) keepFormer(used []string) {
	isKnown := map[string]bool{}
	for _, pair := range pairsOf(t.settings) {
		isKnown[pair] = true
	}
	t.Former = nil
	size := 0
	for _, pair := range slices.Backward(used) {
		if !isKnown[pair] && size+len(pair) <= maxFormerBytes {
			isKnown[pair] = true
			size += len(pair)
			t.Former = append(t.Former, pair)
		}
	}
	slices.Reverse(t.Former)
}

// isSettled reports whether all hosts have the accepted target, and no trial.
func (f *facts) isSettled() bool {
	first := f.firstRecord()
	return !slices.ContainsFunc(f.reached(), func(m *machine) bool {
		return m.trial != nil || m.record.Version != first.Version || !maps.Equal(m.record.Settings, first.Settings)
	})
}

// interrupted returns what an interrupted command was trying, or nil.
func (f *facts) interrupted() *record {
	for _, m := range f.reached() {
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
	maps.DeleteFunc(variables, func(name, _ string) bool { return IsNodeVariable(name) })
	return variables
}

// pairsOf returns the bot's variables among some settings, as NAME=value, sorted.
func pairsOf(settings map[string]string) (pairs []string) {
	for name, value := range botVariables(settings) {
		pairs = append(pairs, name+"="+value)
	}
	slices.Sort(pairs)
	return pairs
}

// IsNodeVariable reports whether a variable is for botnode, and not for the bot.
func IsNodeVariable(name string) bool {
	return strings.HasPrefix(strings.ToUpper(name), "BOTNODE_") || name == "DISCORD_TOKEN"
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
