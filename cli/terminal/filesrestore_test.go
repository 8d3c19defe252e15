package terminal

import (
	"testing"
	"time"
)

func TestPastTimes(t *testing.T) {
	local := time.Date(2026, 3, 1, 14, 30, 0, 0, time.Local)
	for text, want := range map[string]time.Time{
		"2026-03-01 14:30": local, "2026-03-01 14:30:00": local, local.UTC().Format(time.RFC3339): local,
		"2h": time.Now().Add(-2 * time.Hour), "3d ago": time.Now().Add(-72 * time.Hour),
		"": {}, "7": {}, "-2h": {}, "0": {}, "saved-1": {}, "yesterday": {},
	} {
		got, ok := ParsePastTime(text)
		if ok == want.IsZero() || got.Sub(want).Abs() > time.Minute {
			t.Errorf("%q: %v, %t", text, got, ok)
		}
	}
}
