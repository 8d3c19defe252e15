package logtail

import (
	"fmt"
	"strings"
	"testing"

	"github.com/botnode/botnode/internal/diagnostics/logthrottle"
)

func TestTail(t *testing.T) {
	tail := New(100)
	for i := range 1000 {
		_, _ = fmt.Fprintf(tail, "line %d\n", i)
		text := string(tail.Text())
		if len(text) > 100 || len(tail.text) > 200 {
			t.Fatalf("%d bytes are shown and %d held", len(text), len(tail.text))
		}
		if !strings.HasPrefix(text, "line ") || !strings.HasSuffix(text, fmt.Sprintf("line %d\n", i)) {
			t.Fatalf("after line %d: %q", i, text)
		}
	}
	if got := strings.Count(string(tail.Text()), "\n"); got != 11 {
		t.Errorf("%d lines are left, want the 11 that fit", got)
	}
	_, _ = tail.Write([]byte(strings.Repeat("x", 500) + "\n"))
	if got := tail.Text(); len(got) != 0 {
		t.Errorf("a line that is too long leaves %q", got)
	}
}

func TestClear(t *testing.T) {
	tail := New(100)
	_, _ = fmt.Fprintln(tail, "before")
	tail.Clear()
	_, _ = fmt.Fprintln(tail, "held back", logthrottle.LastKey)
	_, _ = fmt.Fprintln(tail, "after")
	if got := string(tail.Text()); got != "after\n" {
		t.Errorf("the tail is %q", got)
	}
}
