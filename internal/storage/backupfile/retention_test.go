package backupfile

import (
	"slices"
	"testing"
	"time"
)

// folder saves backups as a leader does, and keeps what a rule keeps.
type folder struct {
	rule  Retention
	index uint64
	files []File
}

func (f *folder) saveHourly(from time.Time, hours int, check func(now time.Time)) {
	for hour := range hours {
		now := from.Add(time.Duration(hour) * time.Hour)
		f.index++
		f.files = slices.Insert(f.files, 0, File{Index: f.index, At: now})
		surplus := f.rule.Surplus(f.files)
		f.files = slices.DeleteFunc(f.files, func(each File) bool { return slices.Contains(surplus, each) })
		check(now)
	}
}

func (f *folder) hasDay(day time.Time) bool {
	return slices.ContainsFunc(f.files, func(each File) bool {
		return each.At.Format(time.DateOnly) == day.Format(time.DateOnly)
	})
}

var firstSave = time.Date(2020, 3, 1, 0, 20, 0, 0, time.UTC)

func TestDailyKeepsAWeekAndNoMore(t *testing.T) {
	f := folder{rule: Retention{Keep: 48, Daily: true}}
	f.saveHourly(firstSave, 8*24, func(time.Time) {})
	f.saveHourly(firstSave.AddDate(0, 0, 8), 30*24, func(now time.Time) {
		for days := range KeptDays + 1 {
			if !f.hasDay(now.AddDate(0, 0, -days)) {
				t.Fatalf("at %v there is none of %d days ago", now, days)
			}
		}
		age := now.Sub(f.files[len(f.files)-1].At)
		if age > KeptDays*24*time.Hour || f.files[47].Index != f.index-47 || len(f.files) > 48+KeptDays {
			t.Fatalf("at %v the oldest is %v old, of %v", now, age, f.files)
		}
	})
}

func TestKeepKeepsItsMeaning(t *testing.T) {
	for rule, want := range map[Retention]int{
		{Keep: 48}: 48, {Keep: 0}: 480, {Keep: 0, Daily: true}: 480, {Keep: 300, Daily: true}: 300, {Keep: 1, Daily: true}: 8,
	} {
		f := folder{rule: rule}
		f.saveHourly(firstSave, 480, func(time.Time) {})
		if len(f.files) != want {
			t.Errorf("%+v keeps %d", rule, len(f.files))
		}
	}
}

func TestAClockThatJumpsCostsOneDay(t *testing.T) {
	for _, years := range []int{-10, 100} {
		f := folder{rule: Retention{Keep: 2, Daily: true}}
		f.saveHourly(firstSave, 10*24-5, func(time.Time) {})
		today := f.files[0].At
		f.saveHourly(firstSave.AddDate(years, 0, 0), 3, func(time.Time) {})
		for days := range KeptDays {
			if !f.hasDay(today.AddDate(0, 0, -days)) {
				t.Errorf("a jump by %d years has cost the backup of %d days ago", years, days)
			}
		}
		f.saveHourly(today, 9*24, func(time.Time) {})
		if f.hasDay(firstSave.AddDate(years, 0, 0)) {
			t.Errorf("what was saved after a jump by %d years stays", years)
		}
	}
}
