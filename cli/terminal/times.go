package terminal

import (
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/botnode/botnode/internal/input/userinput"
)

// TypedTime is a time that the user has typed. It stands for the whole of the day, minute or second that it names.
type TypedTime struct {
	First, Last time.Time
	Age         time.Duration // is set if the text is an age, which names a single moment
}

// ClockTime matches a time of day, such as 9:30.
var ClockTime = regexp.MustCompile(`^\d\d?:\d\d(:\d\d)?$`)

// timeLayouts have the length of what each of them names. A day's length is left to the calendar.
var timeLayouts = map[string]time.Duration{
	time.RFC3339: time.Second, time.DateTime: time.Second, "2006-01-02T15:04:05": time.Second,
	"2006-01-02 15:04": time.Minute, "2006-01-02T15:04": time.Minute, time.DateOnly: 0,
}

// ParseTime reads an age such as 2h, or a time in the zone of now, such as "2026-03-01 14:30". A time of day alone,
// such as 14:30, is the last one up to now.
func ParseTime(text string, now time.Time) (t TypedTime, ok bool) {
	if age, err := userinput.Duration(strings.TrimSuffix(text, " ago")); err == nil && age > 0 {
		return TypedTime{First: now.Add(-age), Last: now.Add(-age), Age: age}, true
	}
	if ClockTime.MatchString(text) {
		if t, ok = ParseTime(now.Format(time.DateOnly)+" "+text, now); t.First.After(now) {
			return ParseTime(now.AddDate(0, 0, -1).Format(time.DateOnly)+" "+text, now)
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
		return TypedTime{First: first, Last: next.Add(-time.Nanosecond)}, true
	}
	return TypedTime{}, false
}

// ParsePastTime reads a time as ParseTime does, in this computer's zone, to find a backup by.
func ParsePastTime(text string) (at time.Time, ok bool) {
	t, ok := ParseTime(text, time.Now())
	if !ok || t.Age > 0 {
		return t.First, ok
	}
	// The list shows whole seconds, and its times are to name their own rows.
	return t.First.Add(time.Second - time.Nanosecond), true
}

// AgeText says how long ago a time was. A time that is ahead, by another machine's clock, counts as now.
func AgeText(at time.Time) string {
	age := max(time.Since(at), 0)
	if age < time.Minute {
		return fmt.Sprintf("%d s", int(age.Seconds()))
	}
	return DurationText(age)
}

// TimeAgo says how long ago a time in Unix milliseconds was.
func TimeAgo(ms int64) string {
	return DurationText(max(time.Since(time.UnixMilli(ms)), time.Second)) + " ago"
}
