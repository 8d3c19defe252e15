package logs

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/botnode/botnode/internal/diagnostics/botlog"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/node/peers"
)

// answerOf returns a node's page of at most size of its lines, which have the given times.
func answerOf(node string, times []int64, at cursor, size int) nodeAnswer {
	p := nodeAnswer{node: node}
	p.Through = max(at.after(node), slices.Max(times))
	for _, t := range times {
		if t <= at.after(node) {
			continue
		}
		if len(p.Lines) == size {
			p.More = true
			p.Through = t - 1
			break
		}
		p.Lines = append(p.Lines, botlog.Line{At: t})
	}
	return p
}

func TestPagesOfSeveralNodesAreInOrder(t *testing.T) {
	t.Parallel()
	var joe, mike []int64
	for i := range int64(3000) {
		joe = append(joe, 1+3*i)
		mike = append(mike, 4000+i)
	}
	for _, size := range []int{100, botlog.PageLines} {
		var got []int64
		at := newCursor(0)
		for more := true; more; {
			var lines []nodeLine
			lines, more = page([]nodeAnswer{answerOf("joe", joe, at, size), answerOf("mike", mike, at, size)}, at)
			if len(lines) > botlog.PageLines {
				t.Errorf("a page has %d lines", len(lines))
			}
			for _, l := range lines {
				got = append(got, l.At)
			}
			at, _ = parseCursor(at.String())
		}
		if want := slices.Sorted(slices.Values(slices.Concat(joe, mike))); !slices.Equal(got, want) {
			t.Errorf("with pages of %d: got %d lines, sorted: %t", size, len(got), slices.IsSorted(got))
		}
	}
}

func TestASlowClockLosesNoLine(t *testing.T) {
	t.Parallel()
	at := newCursor(0)
	page([]nodeAnswer{answerOf("joe", []int64{100}, at, 9), answerOf("mike", []int64{1}, at, 9)}, at)
	lines, _ := page([]nodeAnswer{answerOf("joe", []int64{100}, at, 9), answerOf("mike", []int64{1, 2}, at, 9)}, at)
	if len(lines) != 1 || lines[0].At != 2 {
		t.Errorf("got %+v", lines)
	}
}

func TestInvalidCursors(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"?", "e30", "bnVsbA", newCursor(1).String()[1:]} {
		if _, err := parseCursor(text); !errors.Is(err, errs.ErrBadRequest) {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestWhyMissing(t *testing.T) {
	t.Parallel()
	for want, r := range map[string]peers.Reply{
		"is down":        {Err: peers.ErrDown},
		"doesn't answer": {Err: peers.ErrTimedOut},
		"--logs-keep":    {Answer: peers.Answer{Logs: &botlog.Result{Off: true}}},
		"check its disk": {Answer: peers.Answer{Logs: &botlog.Result{Damaged: true}}},
	} {
		if got := whyMissing(&r); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
