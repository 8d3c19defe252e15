package clock

import (
	"testing"
	"time"
)

func TestView(t *testing.T) {
	t.Parallel()
	const (
		year  = 365 * 24 * time.Hour
		never = -100 * year
	)
	// clocks says how far each clock is off. The first is this node's.
	type clocks []time.Duration
	for name, tc := range map[string]struct {
		voters       int
		before, then clocks // the readings; before is the same as then if nil
		later        time.Duration
		now, reached time.Duration // how far they are off
		sure         bool
		fault        Fault
	}{
		"all agree": {voters: 3, then: clocks{time.Second, 0, 0}, now: time.Second,
			reached: time.Second, sure: true},
		"alone":                 {voters: 1, then: clocks{0}, sure: true},
		"nobody has answered":   {voters: 3, then: clocks{0}, reached: never},
		"another is ahead":      {voters: 3, then: clocks{0, year, 0}, sure: true},
		"another is behind":     {voters: 3, then: clocks{0, -year, 0}, sure: true},
		"ahead from the start":  {voters: 3, then: clocks{year, 0, 0}, sure: true, fault: Fault{Ahead: year}},
		"behind from the start": {voters: 3, then: clocks{-year, 0, 0}, sure: true, fault: Fault{Ahead: -year}},
		"a jump before the others are read again": {
			voters: 3, before: clocks{0, 0, 0}, then: clocks{year}, sure: true, fault: Fault{Ahead: year},
		},
		"a jump with one other node": {voters: 3, before: clocks{0, 0}, then: clocks{year, 0},
			fault: Fault{Ahead: year}},
		"two that disagree": {voters: 3, then: clocks{year, 0}, now: year,
			fault: Fault{Ahead: year, Of: "b"}},
		"two, and the other is ahead": {voters: 3, then: clocks{0, year}, fault: Fault{Ahead: -year, Of: "b"}},
		"three that drift apart": {
			voters: 3, then: clocks{10 * time.Second, 5 * time.Second, 0}, now: 10 * time.Second,
			reached: 5 * time.Second,
			fault:   Fault{Ahead: 5 * time.Second, Of: "b"},
		},
		"all jump at once":  {voters: 3, before: clocks{0, 0, 0}, then: clocks{year, year, year}, now: year},
		"alone, and a jump": {voters: 1, before: clocks{0}, then: clocks{year}, now: year},
		"alone, and a jump that lasts": {
			voters: 1, before: clocks{0}, then: clocks{year}, later: settle, now: year, reached: year,
		},
		"alone, and a jump long ago": {
			voters: 1, before: clocks{0}, then: clocks{year}, later: sureAfter, now: year, reached: year, sure: true,
		},
		"just started": {voters: 1, before: clocks{}, then: clocks{-time.Hour}, now: -time.Hour,
			reached: -time.Hour},
		"alone, and a jump back": {voters: 1, before: clocks{0}, then: clocks{-year}, now: -year, reached: -year},
	} {
		start := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
		v := view{others: map[string]*track{}, voters: tc.voters}
		read := func(at time.Duration, offs clocks) {
			for i, off := range offs {
				if i == 0 {
					v.advance(at, start.Add(at+off))
				} else {
					v.observe(string(rune('a'+i)), start.Add(at+off))
				}
			}
		}
		if tc.before == nil {
			tc.before = tc.then
		}
		read(0, tc.before)
		read(sureAfter, tc.then)
		read(sureAfter+tc.later, tc.then)
		truth := start.Add(v.at)
		if now, _ := v.now(); now.Sub(truth) != tc.now {
			t.Errorf("%s: now is off by %v, want %v", name, now.Sub(truth), tc.now)
		}
		want := truth.Add(tc.reached)
		if tc.reached == never {
			want = time.Time{}
		}
		if reached, sure := v.reached(); !reached.Equal(want) || sure != tc.sure {
			t.Errorf("%s: reached %v, sure %v; want %v, %v", name, reached, sure, want, tc.sure)
		}
		if got := v.fault(); got != tc.fault {
			t.Errorf("%s: %+v, want %+v", name, got, tc.fault)
		}
	}
}
