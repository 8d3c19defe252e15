package cli

import (
	"regexp"
	"strings"
	"time"

	"github.com/botnode/botnode/internal/input/userinput"
)

// typedTime is a time that the user has typed. It stands for the whole of the day, minute or second that it names.
type typedTime struct {
	first, last time.Time
	age         time.Duration // is set if the text is an age, which names a single moment
}

var clockTime = regexp.MustCompile(`^\d\d?:\d\d(:\d\d)?$`)

// timeLayouts have the length of what each of them names. A day's length is left to the calendar.
var timeLayouts = map[string]time.Duration{
	time.RFC3339: time.Second, time.DateTime: time.Second, "2006-01-02T15:04:05": time.Second,
	"2006-01-02 15:04": time.Minute, "2006-01-02T15:04": time.Minute, time.DateOnly: 0,
}

// parseTime reads an age such as 2h, or a time in the zone of now, such as "2026-03-01 14:30". A time of day alone,
// such as 14:30, is the last one up to now.
func parseTime(text string, now time.Time) (t typedTime, ok bool) {
	if age, err := userinput.Duration(strings.TrimSuffix(text, " ago")); err == nil && age > 0 {
		return typedTime{first: now.Add(-age), last: now.Add(-age), age: age}, true
	}
	if clockTime.MatchString(text) {
		if t, ok = parseTime(now.Format(time.DateOnly)+" "+text, now); t.first.After(now) {
			return parseTime(now.AddDate(0, 0, -1).Format(time.DateOnly)+" "+text, now)
		}
		return t, ok
	}
	for layout, length := range timeLayouts {
		first, err := time.ParseInLocation(layout, text, now.Location())
		if err != nil {
			continue
		}
		next := first.Add(length)
		if length == 0 {
			next = first.AddDate(0, 0, 1)
		}
		return typedTime{first: first, last: next.Add(-time.Nanosecond)}, true
	}
	return typedTime{}, false
}

// parsePastTime reads a time as parseTime does, in this computer's zone, to find a backup by.
func parsePastTime(text string) (at time.Time, ok bool) {
	t, ok := parseTime(text, time.Now())
	if !ok || t.age > 0 {
		return t.first, ok
	}
	// The list shows whole seconds, and its times are to name their own rows.
	return t.first.Add(time.Second - time.Nanosecond), true
}
