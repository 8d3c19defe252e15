package fsm

import (
	"bytes"
	"cmp"
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"

	formats "github.com/botnode/botnode/internal/testkit/golden"
)

func TestGoldenAddedFields(t *testing.T) {
	b := setup(t)
	b.must(awaitingRepair(0)...)
	var lines formats.Lines
	lines.Add("Shard.AwaitsRepair", b.state.encodeAddedFields())
	b = setup(t)
	b.must(&Rules{N: RulesOutdated}, &MarkOutdated{ID: "joe", On: true})
	lines.Add("Node.Outdated", b.state.encodeAddedFields())
	b = setup(t)
	b.must(&Rules{N: rulesSlowDisk}, &ReportSlowDisk{Node: joe, IsSlow: true})
	lines.Add("Node.HasSlowDisk", b.state.encodeAddedFields())
	b = workerBench(t, "")
	b.must(offer(1, joe), loading(1, true))
	lines.Add("Copy.IsLoading", b.state.encodeAddedFields())
	b = workerBench(t, "")
	b.must(offer(1, joe))
	b.state.allCopies()[0].IsDrained = true
	lines.Add("Copy.IsDrained", b.state.encodeAddedFields())
	b = workerBench(t, "")
	b.bot().HasForgottenPermit = true
	lines.Add("Bot.HasForgottenPermit", b.state.encodeAddedFields())
	b = workerBench(t, "")
	b.must(&PutTrial{Bot: testBot, Trial: Trial{0, 2, "new", []string{"old"}, 3, 4, NewError{"id", "why"}, true}})
	lines.Add("Bot.Trial", b.state.encodeAddedFields())
	b = workerBench(t, "")
	b.must(&NoteOutcomes{Bot: testBot, Outcomes: []Outcome{{Handler: "ping", Release: 2, HasWorked: true}}})
	lines.Add("Bot.outcomes", b.state.encodeAddedFields())
	golden(t, "fields.txt", lines.String())
}

// releasedFields has the rules of the released rows of addedFields, by their numbers.
var releasedFields = map[int]uint64{0: 12, 1: 12, 2: 12}

// Under released rules, a new field would be in snapshots that the release can't read.
func TestEachAddedFieldHasTheRulesThatAddedIt(t *testing.T) {
	for number, row := range addedFields {
		want := cmp.Or(releasedFields[number], KnownRules)
		if got := reflect.ValueOf(row).FieldByName("rules").Uint(); got != want {
			t.Errorf("row %d has rules %d, want %d. A new field takes KnownRules, "+
				"and one that has been released is listed in releasedFields", number, got, want)
		}
	}
}

func TestAnAddedFieldIsSavedFromItsRulesOn(t *testing.T) {
	for rules, isSaved := range map[uint64]bool{rulesRepair - 1: false, rulesRepair: true} {
		b := setup(t)
		b.must(&Rules{N: rules}, &Configure{Bot: "a", Config: []byte(`{}`)}, &Layout{Bot: "a", Total: 2, From: 0, To: 1})
		if saved := b.state.encodeAddedFields(); len(saved) > 0 {
			t.Errorf("rules %d: zero values are saved as %x", rules, saved)
		}
		digest, snapshot := b.state.Digest(), b.snapshot()
		b.shard(shard1).AwaitsRepair = true
		if (b.state.Digest() != digest) != isSaved || bytes.Equal(b.snapshot(), snapshot) == isSaved {
			t.Errorf("rules %d: the field must change the digest and the snapshot: %v", rules, isSaved)
		}
		restored, _, err := ReadSnapshot(bytes.NewReader(b.snapshot()))
		if err != nil {
			t.Fatal(err)
		}
		var got []bool
		for _, sh := range restored.allShards() {
			got = append(got, sh.AwaitsRepair)
		}
		if want := []bool{false, false, false, isSaved}; !slices.Equal(got, want) {
			t.Errorf("rules %d: restored as %v, want %v", rules, got, want)
		}
	}
}

// An empty list comes back as nil. If it were saved, the restored state would have another digest.
func TestAnEmptyListIsNotSaved(t *testing.T) {
	list := []string{}
	f := addedField[[]string, []string]{
		holders: func(*State) []*[]string { return []*[]string{&list} },
		field:   func(holder *[]string) *[]string { return holder },
		wire:    codec.strings,
	}
	if saved := f.encode(NewState()); len(saved) > 0 {
		t.Errorf("saved as %x", saved)
	}
}

func TestDamagedAddedFields(t *testing.T) {
	for want, saved := range map[string][]byte{
		"unknown field 127: upgrade": {127, 3, 0, 1, 1},
		"isn't in the snapshot":      {0, 3, 2, 1, 1},
		"invalid boolean":            {0, 3, 0, 1, 2},
		"trailing bytes":             {0, 4, 0, 2, 1, 1},
		"truncated bytes":            {0, 3, 0, 2, 1},
		"truncated number":           {0},
	} {
		r := reader{b: saved}
		setup(t).state.decodeAddedFields(&r)
		if !errors.Is(r.err, ErrMalformed) || !strings.Contains(r.err.Error(), want) {
			t.Errorf("%x: %v, want %q", saved, r.err, want)
		}
	}
}

// The operator must learn that the snapshot is newer, and not that it is damaged.
func TestTheFieldsOfNewerRulesAreSkipped(t *testing.T) {
	s := setup(t).state
	s.Rules = KnownRules + 1
	r := reader{b: []byte{127, 3, 0, 1, 1}}
	if s.decodeAddedFields(&r); r.end() != nil {
		t.Error(r.err)
	}
}
