package story

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/storage/recordfile"
)

func TestWhatIsKeptForADay(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*Record, *Run)
		want   class
	}{
		"looked at":   {func(*Record, *Run) {}, seen},
		"unwanted":    {func(r *Record, _ *Run) { r.Arrival.Skipped = []Skip{{Reason: NoHandler}} }, seen},
		"filtered":    {func(r *Record, _ *Run) { r.Arrival.Skipped = []Skip{{Reason: Filtered}} }, seen},
		"too old":     {func(r *Record, _ *Run) { r.Arrival.Skipped = []Skip{{Reason: TooOld}} }, acted},
		"interaction": {func(r *Record, _ *Run) { r.Event.Type = discord.EventInteractionCreate }, acted},
		"timer":       {func(r *Record, _ *Run) { r.Event.Session = "" }, acted},
		"request":     {func(_ *Record, r *Run) { r.Requests = make([]Request, 1) }, acted},
		"write":       {func(_ *Record, r *Run) { r.Writes = 1 }, acted},
		"sets timer":  {func(_ *Record, r *Run) { r.Timers = make([]Timer, 1) }, acted},
		"error":       {func(_ *Record, r *Run) { r.Err = "x" }, acted},
		"running":     {func(_ *Record, r *Run) { r.End = Running }, acted},
		"slow":        {func(_ *Record, r *Run) { r.Took = slow }, acted},
		"again":       {func(_ *Record, r *Run) { r.Attempt = 2 }, acted},
	} {
		r := arrival(message(1))
		r.Runs = []Run{{Attempt: 1, Began: r.Event.At, End: Done}}
		if tt.change(r, &r.Runs[0]); classOf(r) != tt.want {
			t.Errorf("%s: %v, want %v", name, classOf(r), tt.want)
		}
	}
}

func TestRecordsExpireByThemselves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		folder := new(watched)
		s := running(t, Open(optionsOf(folder)))
		begun := time.Now()
		s.Record(arrival(message(1)))
		s.Record(answered(message(2)))
		files := func(after time.Duration, want int) {
			t.Helper()
			time.Sleep(time.Until(begun.Add(after)))
			synctest.Wait() // for a flush that is due at the same instant
			if names, _ := folder.Names(); len(names) != want+1 {
				t.Errorf("after %v: %v", after, names)
			}
		}
		files(2*time.Second, 2)
		expectGaps(t, s, begun.Add(-48*time.Hour)) // a new store has lost nothing
		uses := folder.uses.Load()
		if files(time.Hour-time.Second, 2); folder.uses.Load() != uses {
			t.Errorf("an idle store has used its folder %d times", folder.uses.Load()-uses)
		}
		files(time.Hour+time.Minute, 1)
		res := find(t, s, Query{Since: begun})
		if expect(t, res, 2); len(res.Gaps) != 1 || res.Gaps[0].Cause != Expired || !res.Gaps[0].SeenOnly {
			t.Errorf("gaps: %+v", res.Gaps)
		}
		files(24*time.Hour-time.Second, 1)
		files(24*time.Hour+time.Minute, 0)
		expect(t, find(t, s, Query{}))
	})
}

func TestLongerLimitsDontBringRecordsBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := optionsOf(new(recordfile.Memory))
		o.KeepSeen = 0
		s, begun := Open(o), time.Now()
		s.Record(arrival(message(1)))
		time.Sleep(time.Minute)
		s.Close()
		o.KeepSeen = time.Hour
		s = again(o)
		expect(t, find(t, s, Query{}))
		expectGaps(t, s, begun, Expired)
	})
}

func TestBytesAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		folder := new(recordfile.Memory)
		o := optionsOf(folder)
		o.Bytes = 256 << 10
		s, begun := Open(o), time.Now()
		s.Record(answered(message(1)))
		fill := func(record func(Event) *Record, from int) {
			for pos := from; pos < from+10_000; pos++ {
				if s.Record(record(message(pos))); pos%200 == 0 {
					time.Sleep(time.Second)
					s.flush()
				}
				used := recordfile.MemorySize - folder.Free() - int64(len(contentOf(folder, stateFile)))
				if used > o.Bytes {
					t.Fatalf("%d bytes are used", used)
				}
			}
		}
		fill(arrival, 10_000)
		expect(t, find(t, s, Query{Pos: 1}), 1) // what was only seen goes first
		fill(answered, 20_000)
		expect(t, find(t, s, Query{Pos: 1}))
		expect(t, find(t, s, Query{Limit: 1}), 29_999)
		expectGaps(t, s, begun, Full)
	})
}

// small is a disk of 128 KiB.
type small struct{ recordfile.Memory }

func (s *small) Free() int64 { return s.Memory.Free() - recordfile.MemorySize + 128<<10 }

func TestHalfOfTheDiskStaysFree(t *testing.T) {
	folder := new(small)
	s := Open(optionsOf(folder))
	for pos := 1; pos <= 5000; pos++ {
		if s.Record(answered(message(pos))); pos%200 == 0 {
			if s.flush(); folder.Free() < 63<<10 {
				t.Fatalf("%d bytes are free", folder.Free())
			}
		}
	}
}

func TestTextIsKeptOnlyOnRequest(t *testing.T) {
	for keep, want := range map[bool]string{false: "", true: "hello"} {
		o := optionsOf(new(recordfile.Memory))
		o.Text = keep
		s, r := Open(o), arrival(message(1))
		r.Event.Text = "hello"
		if s.Record(r); find(t, s, Query{}).Records[0].Event.Text != want {
			t.Errorf("with Text %v the text isn't %q", keep, want)
		}
	}
}

func TestGapsAreBoundedAndStayCovered(t *testing.T) {
	var gaps []Gap
	at := func(i int) time.Time { return time.Unix(int64(i)*60, 0) }
	for i := range 3 * maxGaps {
		gaps = addGap(gaps, Gap{From: at(i), Until: at(i), Cause: Overflow})
	}
	if len(gaps) != maxGaps || !gaps[0].From.Equal(at(0)) || !gaps[0].Until.Equal(at(2*maxGaps)) {
		t.Errorf("%d gaps, the first %+v", len(gaps), gaps[0])
	}
}
