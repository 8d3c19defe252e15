package fsm

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// timerSetup is setup with programs that have the functions unban and remind.
func timerSetup(t *testing.T) *bench {
	t.Helper()
	b := setup(t)
	b.must(&Rules{N: KnownRules}, &RegisterHandlers{Node: joe, Bots: []BotHandlers{{Bot: testBot, Handlers: []Interest{
		{Type: "MESSAGE_CREATE", Handlers: []string{"log"}}, {Type: EventTimer, Handlers: []string{"remind", "unban"}},
	}}}})
	return b
}

func timer(function, id string, at int64) KVChange {
	return KVChange{Key: TimerKey(function, id), Expires: at, Value: []byte(`{"guild_id":"4194304","value":7}`)}
}

func write(id uint64, ch KVChange) *KVWrite { return &KVWrite{Bot: testBot, ID: id, Change: ch} }

// ran lists the timers whose entries are pending.
func (b *bench) ran() (out []string) {
	for _, e := range b.pending() {
		if e.Type == EventTimer {
			out = append(out, fmt.Sprintf("%s@%d", e.Raw, e.At))
		}
	}
	return out
}

// TestTimersFireOnce: at their time, in its order, on the shard of their guild, with what they
// were given.
func TestTimersFireOnce(t *testing.T) {
	b := timerSetup(t)
	b.must(write(1, timer("unban", "b", 50)), write(2, timer("unban", "a", 40)), write(3, timer("unban", "c", 60)), write(4, timer("remind", "a", 10)))
	fire := &Fire{Bot: testBot, Function: "unban", Now: 55}
	b.must(fire, fire)
	want := []string{
		`{"name":"unban","key":"a","due":40,"guild_id":"4194304","value":7}@55`,
		`{"name":"unban","key":"b","due":50,"guild_id":"4194304","value":7}@55`,
	}
	if got := b.ran(); !slices.Equal(got, want) {
		t.Errorf("fired: %v", got)
	}
	e := b.pending()[0]
	if e.Shard != shard1 || e.Runner != joe || !slices.Equal(e.Handlers, []string{"unban"}) || e.Guild != 4194304 {
		t.Errorf("the entry: %+v", e)
	}
	if n := b.bot().TimerCount(); n != 2 {
		t.Errorf("%d timers are left, want 2", n)
	}
	if b.must(&Expire{Bot: testBot, Now: 1000}); b.bot().TimerCount() != 2 {
		t.Error("timers went as keys do")
	}
}

// TestTimersWaitForTheirFunction: while versions are replaced, and if nobody has it any more.
func TestTimersWaitForTheirFunction(t *testing.T) {
	b := timerSetup(t)
	b.must(write(1, timer("lottery", "a", 40)))
	for name, next := range b.state.TimerFunctions(b.bot()) {
		if name != "lottery" || next != (NextTimer{Due: 40, Waiting: 1}) {
			t.Errorf("%s: %+v", name, next)
		}
	}
	if r := b.do(&Fire{Bot: testBot, Function: "lottery", Now: 50})[0]; r.Code != Refused || b.bot().TimerCount() != 1 {
		t.Errorf("%+v, %d timers", r, b.bot().TimerCount())
	}
}

// TestRewrittenTimers: one that is replaced or cancelled doesn't run, not even if it has fired.
// A function may set its own timer again.
func TestRewrittenTimers(t *testing.T) {
	for name, tt := range map[string]struct {
		fired    bool
		change   KVChange
		itself   bool
		left     int // timers
		entries  int // that are pending
		finished Code
	}{
		"cancelled":                 {change: KVChange{Key: TimerKey("unban", "a"), Delete: true}},
		"replaced":                  {change: timer("unban", "a", 90), left: 1},
		"replaced by a sooner one":  {change: timer("unban", "a", 5), left: 1},
		"cancelled after it fired":  {fired: true, change: KVChange{Key: TimerKey("unban", "a"), Delete: true}, finished: Old},
		"replaced after it fired":   {fired: true, change: timer("unban", "a", 90), left: 1, finished: Old},
		"another one":               {fired: true, change: timer("unban", "b", 90), left: 1, entries: 1},
		"set again by its function": {fired: true, itself: true, change: timer("unban", "a", 90), left: 1, finished: Old},
		"set to run at once again":  {fired: true, itself: true, change: timer("unban", "a", -45), entries: 1, finished: Old},
	} {
		t.Run(name, func(t *testing.T) {
			b := timerSetup(t)
			b.must(write(1, timer("unban", "a", 40)))
			acknowledge := &Done{Bot: testBot, Shard: shard1, Handler: "unban", Runner: joe}
			if tt.fired {
				b.must(&Fire{Bot: testBot, Function: "unban", Now: 45})
				acknowledge.Pos = b.pending()[0].Pos
			}
			if tt.itself {
				acknowledge.Writes = []KVChange{tt.change}
				b.must(acknowledge)
			} else {
				b.must(write(2, tt.change))
			}
			if n := b.bot().TimerCount(); n != tt.left {
				t.Errorf("%d timers are left, want %d", n, tt.left)
			}
			if n := len(b.pending()); n != tt.entries {
				t.Errorf("%d entries are pending, want %d", n, tt.entries)
			}
			if tt.fired {
				if r := b.do(acknowledge)[0]; r.Code != tt.finished {
					t.Errorf("its acknowledgement: %v, want %v", r.Code, tt.finished)
				}
			}
		})
	}
}

// TestGivenUpTimers: the dead letter of a timer goes when the timer is set again or cancelled. Else
// its retry would undo that, and two entries of one timer would be more than a restored node can
// tell apart.
func TestGivenUpTimers(t *testing.T) {
	for name, change := range map[string]KVChange{
		"cancelled": {Key: TimerKey("unban", "a"), Delete: true}, "replaced": timer("unban", "a", 90), "run again": timer("unban", "a", -60),
	} {
		t.Run(name, func(t *testing.T) {
			b := timerSetup(t)
			b.must(write(1, timer("unban", "a", 40)), &Fire{Bot: testBot, Function: "unban", Now: 45})
			e := b.pending()[0]
			b.must(&Fail{Bot: testBot, Shard: e.Shard, Pos: e.Pos, Runner: joe, Failed: []HandlerError{{Handler: "unban", Err: "no", Limit: 1}}})
			if b.bot().DeadCount() != 1 {
				t.Fatal("it isn't given up")
			}
			b.must(write(2, change))
			if r := b.do(&ResolveDeadLetter{Bot: testBot, Pos: e.Pos, Retry: true})[0]; r.Code != Old {
				t.Errorf("its retry: %v", r.Code)
			}
			back, _, err := ReadSnapshot(bytes.NewReader(b.snapshot()))
			if err != nil {
				t.Fatal(err)
			}
			cancel := write(3, KVChange{Key: TimerKey("unban", "a"), Delete: true})
			b.must(cancel)
			if _, err := back.Apply(Encode(1, cancel)); err != nil || back.Digest() != b.state.Digest() || len(b.pending()) > 0 {
				t.Errorf("%v; a restored node has another state, or %d entries are left", err, len(b.pending()))
			}
		})
	}
}

// TestTakenBackWhileItRuns: of a timer's function and of who takes the timer back one counts, and
// the other one is told.
func TestTakenBackWhileItRuns(t *testing.T) {
	for name, first := range map[string]bool{"the function is done first": true, "it is taken back first": false} {
		t.Run(name, func(t *testing.T) {
			b := timerSetup(t)
			key := TimerKey("unban", "a")
			b.must(write(1, timer("unban", "a", 40)), &Fire{Bot: testBot, Function: "unban", Now: 45}, events(1, 1, message(2, 40)))
			if it := b.bot().KVRead(key); it.Version == 0 || it.Value != nil {
				t.Fatalf("read as %+v while its function runs", it)
			}
			run := b.pending()[slices.IndexFunc(b.pending(), func(e *Entry) bool { return e.Type == EventTimer })]
			f := &Done{Bot: testBot, Shard: run.Shard, Pos: run.Pos, Handler: "unban", Runner: joe, Writes: []KVChange{{Key: "ran", Value: []byte("y")}}}
			back := done(b.bot().LastPos, "log", joe)
			back.Reads, back.Writes = []KVRead{{Key: key, Version: b.bot().KVRead(key).Version}}, []KVChange{{Key: key, Delete: true}}
			want := []Code{OK, Conflict}
			if !first {
				want = []Code{Old, OK}
				b.must(back)
			}
			got := []Code{b.do(f)[0].Code, OK}
			if first {
				got[1] = b.do(back)[0].Code
			}
			if _, ran := b.bot().KVGet("ran"); !slices.Equal(got, want) || ran != first {
				t.Errorf("answered %v, want %v; the function's writes count: %v", got, want, ran)
			}
		})
	}
}

// TestTimersAtOnce fire with the command that sets them; or when somebody has their function.
func TestTimersAtOnce(t *testing.T) {
	b := timerSetup(t)
	b.must(events(1, 1, message(2, 40)))
	d := done(b.pending()[0].Pos, "log", joe)
	d.Writes = []KVChange{timer("remind", "now", -77), timer("lottery", "now", -78), {Key: "k", Value: []byte("v")}}
	b.must(d)
	want := []string{`{"name":"remind","key":"now","due":77,"guild_id":"4194304","value":7}@77`}
	if got := b.ran(); !slices.Equal(got, want) || b.bot().TimerCount() != 1 {
		t.Errorf("fired: %v; %d timers are left", got, b.bot().TimerCount())
	}
	if r := b.do(d)[0]; r.Code != Old || len(b.ran()) != 1 {
		t.Errorf("a repeat: %v, %d entries", r.Code, len(b.ran()))
	}
}

// TestManyTimersFireInSteps.
func TestManyTimersFireInSteps(t *testing.T) {
	b := timerSetup(t)
	b.Strict = false
	for i := range uint64(MaxFire + 10) {
		b.must(write(i+1, timer("remind", fmt.Sprint(i), 5)))
	}
	for _, left := range []int{10, 0} {
		b.must(&Fire{Bot: testBot, Function: "remind", Now: 5})
		if n := b.bot().TimerCount(); n != left {
			t.Errorf("%d are left, want %d", n, left)
		}
	}
}

// TestTimersInOrder: those of all functions come in the order of their time, from each one on.
func TestTimersInOrder(t *testing.T) {
	b := timerSetup(t)
	id := uint64(0)
	for i, at := range []int64{70, 20, 50, 20, 90, 10, 50} {
		for _, function := range []string{"unban", "remind", "a-b", "a"}[:1+i%4] {
			id++
			b.must(write(id, timer(function, fmt.Sprint(i), at)))
		}
	}
	all := slices.Collect(b.bot().Timers("", Timer{}))
	inOrder := func(x, y Timer) int {
		return cmp.Or(cmp.Compare(x.Due, y.Due), strings.Compare(TimerKey(x.Function, x.ID), TimerKey(y.Function, y.ID)))
	}
	if len(all) != int(id) || !slices.IsSortedFunc(all, inOrder) {
		t.Errorf("%d timers of %d: %v", len(all), id, all)
	}
	same := func(x, y Timer) bool { return inOrder(x, y) == 0 }
	for i, from := range all {
		if rest := slices.Collect(b.bot().Timers("", from)); !slices.EqualFunc(rest, all[i:], same) {
			t.Errorf("from %v on: %v", from, rest)
		}
		of := slices.DeleteFunc(slices.Clone(all[i:]), func(tm Timer) bool { return tm.Function != "remind" })
		if rest := slices.Collect(b.bot().Timers("remind", from)); !slices.EqualFunc(rest, of, same) {
			t.Errorf("remind's, from %v on: %v", from, rest)
		}
	}
	if n := b.bot().TimersOf("remind"); n != 5 || b.bot().TimersOf("lottery") != 0 {
		t.Errorf("%d timers of remind", n)
	}
	if got := b.state.Functions(b.bot()); !slices.Equal(got, []string{"a", "a-b", "remind", "unban"}) {
		t.Errorf("functions: %v", got)
	}
}

// TestTimersInSnapshots: the indexes are made anew, also of what has fired.
func TestTimersInSnapshots(t *testing.T) {
	b := timerSetup(t)
	b.must(write(1, timer("unban", "a", 40)), write(2, timer("unban", "b", 90)), &Fire{Bot: testBot, Function: "unban", Now: 45})
	s, _, err := ReadSnapshot(bytes.NewReader(b.snapshot()))
	if err != nil {
		t.Fatal(err)
	}
	back := s.bots[testBot]
	var left []string
	for tm := range back.Timers("", Timer{}) {
		left = append(left, fmt.Sprintf("%s %s %d", tm.Function, tm.ID, tm.Due))
	}
	if !slices.Equal(left, []string{"unban b 90"}) || back.journal.fired[TimerKey("unban", "a")] == nil {
		t.Errorf("timers: %v, fired: %v", left, back.journal.fired)
	}
}

// TestTimerSharesTheGuardOfItsWrite: both keys are written or neither, and only once all nodes can read the command.
func TestTimerSharesTheGuardOfItsWrite(t *testing.T) {
	guarded := func(id uint64) *KVWrite {
		return &KVWrite{
			Bot: testBot, ID: id, Conditional: true, Change: KVChange{Key: "seen", Value: []byte("1")},
			Also: []KVChange{timer("remind", fmt.Sprint(id), -5)},
		}
	}
	b := timerSetup(t)
	b.must(guarded(1), guarded(1))
	if res := b.do(guarded(2))[0]; res.Code != Conflict {
		t.Errorf("got %+v, want Conflict", res)
	}
	if ran := b.ran(); len(ran) != 1 {
		t.Errorf("fired: %q, want one", ran)
	}
	b = setup(t)
	b.must(&Rules{N: RulesWriteAlso - 1})
	if res := b.do(guarded(1))[0]; res.Code != Refused {
		t.Errorf("got %+v, want Refused", res)
	}
}
