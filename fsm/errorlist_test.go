package fsm

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/botnode/botnode/discord"
)

// errorAt returns one error of a user in guild 40.
func errorAt(site, cause string, user discord.Snowflake, at int64) *ErrorGroup {
	return &ErrorGroup{
		ID: site + cause, Site: site, Text: "text-" + cause, Count: 1, First: at, Last: at, Nodes: []string{"joe"},
		Release: uint64(at), Guilds: DistinctOf(40), Users: DistinctOf(user),
		Events: []FailedEvent{{At: at, Guild: 40, User: user, Record: fmt.Appendf(nil, "record-%d", user)}},
	}
}

func TestErrorListIsBounded(t *testing.T) {
	list := ErrorList{errorAt("rare", "cause", ann, 1)}
	const flood = 5000
	for i := range flood {
		g := errorAt("flood", fmt.Sprint(i), discord.Snowflake(i+1), int64(i))
		g.Events[0].Record = make([]byte, 1<<10)
		list = list.With(*g)
	}
	rest := list[len(list)-1]
	if len(list) != 2+maxCauses || len(list[0].Events) != 1 || rest.Count != flood-maxCauses || len(rest.Events) != 16 {
		t.Errorf("%d groups; the last counts %d, and has %d events", len(list), rest.Count, len(rest.Events))
	}
	if rest.First != maxCauses || rest.Release != maxCauses || rest.Last != flood-1 {
		t.Errorf("from %d, with release %d, to %d", rest.First, rest.Release, rest.Last)
	}
	if n := rest.Users.Count(); n < flood*0.8 || n > flood*1.2 || len(rest.Users.hashes) > maxDistinct {
		t.Errorf("%d users in %d hashes", n, len(rest.Users.hashes))
	}
	for i := range 2 * MaxErrorGroups {
		list = list.With(*errorAt(fmt.Sprint(i), "cause", ann, 1)).With(*errorAt("rare", "cause", ann, 1))
	}
	if g := list[len(list)-1]; len(list) != MaxErrorGroups || g.Count != 2*MaxErrorGroups+1 || g.Users.Count() != 1 {
		t.Errorf("%d groups; the one that recurs counts %d", len(list), g.Count)
	}
}

func TestErrorsAreErased(t *testing.T) {
	b := newErasing(t)
	both := ErrorList{errorAt("site", "quote", ann, b.now), errorAt("site", "quote", bob, b.now)}
	report := &ReportErrors{Bot: testBot, ID: 1, Groups: both}
	b.do(report, report)
	b.holds(true, "text-quote", "record-7007")
	b.must(&Erase{N: 1, Subject: Subject{User: ann}})
	b.sweep()
	b.must(&ReportErrors{Bot: testBot, ID: 2, Groups: both[:1]}) // it was on its way
	b.holds(false, "text-quote", "record-7007")
	b.holds(true, "record-8008")
	if g := b.bot().Errors()[0]; g.Count != 3 || g.Users.Count() != 1 {
		t.Errorf("%d errors of %d users", g.Count, g.Users.Count())
	}
	b.must(&Erase{N: 2, Subject: Subject{Guild: 40}})
	b.sweep()
	b.must(&ReportErrors{Bot: testBot, ID: 3, Erased: 2, Groups: both[:1]})
	b.holds(false, "record-8008")
	b.holds(true, "text-quote", "record-7007")

	var snapshot bytes.Buffer
	if _, err := b.state.capture(1).WriteTo(&snapshot); err != nil {
		t.Fatal(err)
	}
	if s, _, err := ReadSnapshot(&snapshot); err != nil || s.Bot(testBot).Errors()[0].Count != 4 {
		t.Errorf("a snapshot loses the list: %v", err)
	}
}

func TestErrorsExpire(t *testing.T) {
	b := newErasing(t)
	old, bound := b.now-2*day, b.now-day
	b.must(&ReportErrors{Bot: testBot, ID: 1, Groups: ErrorList{
		errorAt("a", "quiet", ann, old), errorAt("b", "recurs", ann, old), errorAt("b", "recurs", bob, b.now),
	}})
	due := b.bot().Holdings().HasBefore(bound)
	b.must(&ExpireEvents{Bot: testBot, Before: bound})
	b.sweep()
	b.holds(false, "text-quiet", "record-7007")
	b.holds(true, "text-recurs", "record-8008")
	if still := b.bot().Holdings().HasBefore(bound); !due || still {
		t.Errorf("due before the expiry: %v; after it: %v", due, still)
	}
}

func TestAnErrorsTextExpiresWithIt(t *testing.T) {
	old, fresh := errorAt("site", "quote", ann, 1), errorAt("site", "quote", bob, 3)
	fresh.Text = ""
	for _, list := range []ErrorList{ErrorList{old}.With(*fresh), ErrorList{fresh}.With(*old)} {
		if text := list.Since(2)[0].Text; text != "" {
			t.Errorf("%q is kept", text)
		}
	}
}

func TestErrorsCountUsersByRelease(t *testing.T) {
	b := newErasing(t)
	report := func(release uint64, user discord.Snowflake) *ReportErrors {
		g := errorAt("site", "quote", user, b.now)
		g.ByRelease = []ReleaseUsers{{release, g.Users, b.now}}
		return &ReportErrors{Bot: testBot, ID: release<<32 + uint64(user), Groups: ErrorList{g}}
	}
	want := func(release uint64, users int, hasOccurred bool) {
		t.Helper()
		if got, has := b.bot().Errors()[0].InRelease(release); got.Users.Count() != users || has != hasOccurred {
			t.Errorf("release %d: %+v, has occurred: %t", release, got, has)
		}
	}
	b.must(report(1, ann), report(2, ann), report(2, bob))
	b.throughSnapshot()
	want(1, 1, true)
	want(2, 2, true)
	want(3, 0, false)
	b.must(&Erase{N: 1, Subject: Subject{User: ann}})
	b.sweep()
	b.must(report(3, ann)) // it was on its way
	want(1, 0, true)
	want(2, 1, true)
	want(3, 0, true)
	for release := range uint64(MaxReleases - 2) {
		b.must(report(4+release, bob))
	}
	want(1, 0, false)
	want(2, 1, true)

	held := setup(t)
	held.must(&Rules{N: RulesCanaryEvidence - 1})
	held.wantCode(Refused, report(1, ann))
}

func TestOutcomesAreBounded(t *testing.T) {
	b := workerBench(t, "")
	var all []Outcome
	for release := range uint64(maxOutcomes) {
		all = append(all, Outcome{Handler: "ping", Release: release, HasWorked: true})
	}
	more := []Outcome{{Handler: "ping", IsLate: true}, {Handler: "new", HasWorked: true}}
	b.must(&NoteOutcomes{Bot: testBot, Outcomes: all}, &NoteOutcomes{Bot: testBot, Outcomes: more})
	changed, oldest := b.bot().Outcome("ping", 0), b.bot().Outcome("ping", 1)
	if n := len(b.bot().outcomes); n != maxOutcomes || !changed.HasWorked || !changed.IsLate || oldest.HasWorked {
		t.Errorf("%d outcomes, with %+v and %+v", n, changed, oldest)
	}
}

func TestTheFirstVerdictStays(t *testing.T) {
	b := workerBench(t, "")
	b.must(&PutTrial{Bot: testBot, Trial: Trial{Failure: NewError{ID: "first"}, IsAlerted: true}})
	b.wantCode(Old, &PutTrial{Bot: testBot, Trial: Trial{Failure: NewError{ID: "second"}}})
	if got := b.bot().Trial; got.Failure.ID != "first" || !got.IsAlerted {
		t.Errorf("the trial is %+v", got)
	}
}
