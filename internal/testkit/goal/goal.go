// Package goal reports a test's figures of wall time and CPU, each beside its goal. A missed goal fails no test, since
// it may say more about the machine than about the code. `make bench` collects the figures, and shows which goals are
// missed.
package goal

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Cores is a use of the processors: 1 is one whole core.
type Cores float64

func (c Cores) String() string { return fmt.Sprintf("%.2f %% of a core", 100*float64(c)) }

// Bytes is an amount of memory.
type Bytes int64

func (b Bytes) String() string { return fmt.Sprintf("%d MiB", int64(b)>>20) }

// Quantity is what can be measured.
type Quantity interface{ time.Duration | Cores | Bytes }

// T is a test.
type T interface{ Attr(key, value string) }

// Figure is one measurement as text. Control and Compared may be "".
type Figure struct {
	Test, What string
	Median     string
	Control    string // the median of the control
	Compared   string // the difference or the ratio of the two medians, if the goal is about that
	Goal       string
	IsMet      bool
}

// AtMost reports samples whose median should be within a limit. control may be empty.
func AtMost[Q Quantity](t T, what string, limit Q, samples, control []Q) {
	f := newFigure(what, samples, control)
	f.Goal = format(limit)
	f.IsMet = Median(samples) <= limit
	f.report(t)
}

// AddsAtMost reports samples whose median should be at most so much above the control's.
func AddsAtMost[Q Quantity](t T, what string, limit Q, samples, control []Q) {
	f := newFigure(what, samples, control)
	added := Median(samples) - Median(control)
	f.Compared = signed(added)
	f.Goal = signed(limit)
	f.IsMet = added <= limit
	f.report(t)
}

// TimesAtMost reports samples whose median should be at most so many times the control's.
func TimesAtMost[Q Quantity](t T, what string, limit float64, samples, control []Q) {
	f := newFigure(what, samples, control)
	ratio := float64(Median(samples)) / float64(Median(control))
	f.Compared = fmt.Sprintf("%.2f times", ratio)
	f.Goal = fmt.Sprintf("%g times", limit)
	f.IsMet = ratio <= limit
	f.report(t)
}

// Median returns the middle value, or the greater of the two in the middle.
func Median[V cmp.Ordered](values []V) V { return slices.Sorted(slices.Values(values))[len(values)/2] }

func newFigure[Q Quantity](what string, samples, control []Q) Figure {
	f := Figure{What: what, Median: format(Median(samples))}
	if len(control) > 0 {
		f.Control = format(Median(control))
	}
	return f
}

func format[Q Quantity](value Q) string {
	d, isDuration := any(value).(time.Duration)
	switch {
	case !isDuration:
		return fmt.Sprint(value)
	case d.Abs() >= time.Second:
		return fmt.Sprintf("%.2f s", d.Seconds())
	}
	return fmt.Sprintf("%.1f ms", 1000*d.Seconds())
}

func signed[Q Quantity](value Q) string {
	if value < 0 {
		return format(value)
	}
	return "+" + format(value)
}

// figureFormat is a figure in a test's output, which both people and Parse read.
const figureFormat = "%q median=%q control=%q compared=%q limit=%q met=%t"

func (f Figure) report(t T) {
	t.Attr("goal", fmt.Sprintf(figureFormat, f.What, f.Median, f.Control, f.Compared, f.Goal, f.IsMet))
}

// Parse returns the figures in the output of `go test -v`.
func Parse(output string) (figures []Figure) {
	for line := range strings.Lines(output) {
		var f Figure
		_, err := fmt.Sscanf(line, "=== ATTR %s goal "+figureFormat,
			&f.Test, &f.What, &f.Median, &f.Control, &f.Compared, &f.Goal, &f.IsMet)
		if err == nil {
			figures = append(figures, f)
		}
	}
	return figures
}
