package fsm

import (
	"bytes"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"testing"
)

// The digest can't show that a snapshot lacks a field, because both use the same encoder. So the test in this file
// compares the structs themselves.

// notRestored lists the fields that may differ after a restore.
var notRestored = []skippedField{
	{"fsm.State.clientsRev", "", "only tells this node to look at its clients again"},
	{"fsm.State.changes", "", "describes the log entry being applied"},
	{"fsm.State.refersToEntry", "", "describes the log entry being applied"},
	{"fsm.State.copiedBytes", "", "describes the log entry being applied"},
	{"fsm.Bot.claims", "", "is advice to proposers, on which no command's effect depends"},
	{"fsm.journal.scratch", "", "is a buffer"},
	{"cache.tree.buf", "", "is a buffer"},
	{"cache.Cache.by", "", "has buffers, and options that are set before each event"},
	{"fsm.Entry.sum", "fsm.journal.retained", "is read only of pending and queued entries"},
	{"fsm.Entry.sum", "fsm.journal.dead", "is read only of pending and queued entries"},
	{"fsm.Entry.sum", "fsm.journal.fired", "is read only of pending and queued entries"},
	{"fsm.Ranking.version", "", "is that of any member, since a deleted prefix covers all members or none"},
	{"fsm.Bot.cache", "fsm.State.removed", "is never read: a removed bot has only counters"},
	{"cache.table.policy", "fsm.checkpoint.frozen", "is never read: Past.Cache has the present policies"},
	{"cache.table.sweep", "fsm.checkpoint.frozen", "is never followed: a checkpoint isn't swept"},
	{"cache.table.evicted", "fsm.checkpoint.frozen", "is a statistic, which only the live cache reports"},
}

// alwaysZero lists the fields that only commands use, of the types that the state shares with commands.
var alwaysZero = []string{"fsm.Fragment.SID", "fsm.Fragment.Session", "fsm.Fragment.Last", "fsm.Fragment.At"}

const (
	commandsPerLog = 400
	// mostLogs bounds the search for what no log has reached yet.
	mostLogs = 1000
	// alwaysCompared is how many of a kind's first effects are each followed by a comparison. Later effects are too
	// many for that.
	alwaysCompared = 4
	compareEvery   = 40 // commands
)

// TestTheRestoredStateIsTheLiveOne applies logs until each kind of command has changed the state, and each
// field has been compared with a value other than zero.
func TestTheRestoredStateIsTheLiveOne(t *testing.T) {
	r := &restoreRun{t: t, comparer: newComparer(notRestored), effects: map[Kind]int{}}
	for _, name := range sortedNames(writtenLogs) {
		r.applyWrittenLog(name, writtenLogs[name](t).log)
	}
	leastLogs := uint64(25)
	if !testing.Short() {
		leastLogs = 250
	}
	var seed uint64
	for ; seed < leastLogs || (seed < mostLogs && len(r.unsetFields()) > 0); seed++ {
		r.applyGeneratedLog(seed, true)
	}
	for ; seed < mostLogs && len(r.idleKinds()) > 0; seed++ {
		r.applyGeneratedLog(seed, false)
	}
	t.Logf("%d commands, %d comparisons, %d fields", seed*commandsPerLog, r.comparisons, len(r.wasSet))
	for _, kind := range r.idleKinds() {
		t.Errorf("%T never changed the state: have gen draw it where its guard holds", rowsByKind[kind].blank())
	}
	for _, name := range r.unsetFields() {
		t.Errorf("%s was always zero, so snapshots may lack it: set it in gen or in writtenLogs", name)
	}
}

// restoreRun has what all logs of the test have reached so far.
type restoreRun struct {
	t *testing.T
	*comparer
	effects     map[Kind]int // how often a kind has changed the state, up to alwaysCompared
	comparisons int
}

// applyGeneratedLog compares after the first effects of each kind, and with isThorough at regular intervals too.
func (r *restoreRun) applyGeneratedLog(seed uint64, isThorough bool) {
	g := seededGen(seed)
	g.chooseSubject()
	m := NewMachine()
	m.Apply(1, g.begun())
	for i := 1; i <= commandsPerLog; i++ {
		cmd := g.command(m.state)
		if g.n("varied", 0, 3) == 0 {
			cmd = g.varied(cmd)
		}
		isWatched := r.effects[KindOf(cmd)] < alwaysCompared
		var before Digest
		if isWatched {
			before = m.state.Digest()
		}
		results := m.Apply(m.index+1, EncodeBatch([][]byte{Encode(m.state.Generation, cmd)})).([]Result)
		hasEffect := isWatched && results[0].Code == OK && m.state.Digest() != before
		if hasEffect {
			r.effects[KindOf(cmd)]++
		}
		if hasEffect || (isThorough && i%compareEvery == 0) {
			r.compareWithRestored(m, fmt.Sprintf("log %d, under rules %d, after %T at %d", seed, m.state.Rules, cmd, m.index))
		}
	}
}

// applyWrittenLog compares after each entry.
func (r *restoreRun) applyWrittenLog(name string, log [][]byte) {
	m := NewMachine()
	for _, entry := range log {
		m.Apply(m.index+1, entry)
		r.compareWithRestored(m, fmt.Sprintf("log %q, at %d", name, m.index))
	}
}

// compareWithRestored uses the two formats of snapshots in turn.
func (r *restoreRun) compareWithRestored(m *Machine, where string) {
	capture, err := m.Capture()
	if err != nil {
		r.t.Fatal(err)
	}
	defer capture.Release()
	if r.comparisons++; r.comparisons%2 == 0 {
		capture.Pack()
	}
	var snapshot bytes.Buffer
	if _, err := capture.WriteTo(&snapshot); err != nil {
		r.t.Fatalf("%s: %v", where, err)
	}
	restored, _, err := ReadSnapshot(&snapshot)
	if err != nil {
		r.t.Fatalf("%s: %v", where, err)
	}
	if _, err := r.compare(reflect.ValueOf(m.state), reflect.ValueOf(restored)); err != nil {
		r.t.Fatalf("%s: a restore changes State%v\nGive a new field a row in addedFields, and set it only under that "+
			"row's rules. If it needn't be restored, list it in notRestored.", where, err)
	}
}

// idleKinds returns the kinds of which no generated command has changed the state.
func (r *restoreRun) idleKinds() []Kind {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(rowsByKind)), func(kind Kind) bool { return r.effects[kind] > 0 })
}

// unsetFields returns the fields of which the comparisons prove nothing, because they were always zero.
func (r *restoreRun) unsetFields() []string {
	return slices.DeleteFunc(sortedNames(r.wasSet), func(name string) bool {
		return r.wasSet[name] || slices.Contains(alwaysZero, name) || isSavedAsJSON(name)
	})
}

// isSavedAsJSON reports whether a field is one of Config that package json saves without being told to.
func isSavedAsJSON(name string) bool {
	for field := range reflect.TypeFor[Config]().Fields() {
		if name == "fsm.Config."+field.Name {
			return field.IsExported() && field.Tag.Get("json") != "-"
		}
	}
	return false
}
