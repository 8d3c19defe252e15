package controller

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/internal/diagnostics/errpattern"
	"github.com/botnode/botnode/internal/diagnostics/stack"
	"github.com/botnode/botnode/worker/link"
)

// A supervisor explains a crash with the program's last output. That output may be about an error that the program has
// survived, above all if a timer fails again and again. Only the add-on's reports tell which errors those are.

// maxSurvived is how many different errors are remembered of a copy.
const maxSurvived = 20

// survivedErrors are a copy's latest errors after which its program has gone on.
type survivedErrors []survivedError

type survivedError struct {
	calls   stack.Stack // in the program's own code
	pattern string      // of the message, without the class, which a runtime may print in another way
	since   time.Time   // from when on the error counts as survived
}

func ownCalls(frames stack.Stack) stack.Stack {
	return slices.DeleteFunc(slices.Clone(frames), func(f stack.Frame) bool { return f.Library })
}

func (all *survivedErrors) add(text string, frames stack.Stack, since time.Time) {
	if _, message, hasClass := strings.Cut(text, ": "); hasClass {
		text = message
	}
	e := survivedError{calls: ownCalls(frames), pattern: errpattern.Of(text), since: since}
	isKnown := slices.ContainsFunc(*all, func(old survivedError) bool {
		return old.pattern == e.pattern && slices.Equal(old.calls, e.calls)
	})
	if !isKnown && e.pattern != "" {
		*all = append((*all)[max(len(*all)+1-maxSurvived, 0):], e)
	}
}

// addRun adds the errors of an event that has finished. The program may still be ending because of one of them.
func (all *survivedErrors) addRun(x *run) {
	since := time.Now().Add(link.SurvivalMS * time.Millisecond)
	if x.Err != "" {
		all.add(x.Err, x.Stack, since)
	}
	for _, c := range x.Caught {
		all.add(c.Text, c.Stack, since)
	}
}

// statusAndOutput matches the reason for an end that quotes the program's output.
var statusAndOutput = regexp.MustCompile(`(?s)^(exit status [^:]+|signal: abort[^:]*): (.*)$`)

// removeFrom takes the survived errors out of a supervisor's link.OpEnded. A line that was printed after them stays.
func (all survivedErrors) removeFrom(m *link.Message) {
	parts := statusAndOutput.FindStringSubmatch(m.Why)
	if parts == nil {
		return
	}
	status := parts[1]
	lines := strings.Split(parts[2], " | ")
	last := lines[len(lines)-1]
	frames, _ := parseStack(m.Stack)
	calls := ownCalls(frames)
	for _, e := range all {
		if time.Now().Before(e.since) {
			continue
		}
		// The text alone doesn't tell: the same error may be caught in one place, and end the process in another.
		isLastStack := slices.Equal(e.calls, calls) && slices.ContainsFunc(strings.Split(m.Stack, "\n"), e.isQuotedIn)
		switch {
		case isLastStack && e.isQuotedIn(last):
			m.Stack = ""
			m.Why = status
			return
		case isLastStack:
			m.Stack = ""
			m.Why = status + ": " + last
		case e.isQuotedIn(lines[0]):
			m.Why = status + ": " + last
		}
	}
}

// isQuotedIn reports whether a line has the error's message. It compares only the beginning, since the line may have
// been shortened.
func (e *survivedError) isQuotedIn(line string) bool {
	const compared = 60
	return strings.Contains(errpattern.Of(line), e.pattern[:min(len(e.pattern), compared)])
}
