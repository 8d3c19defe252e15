package crash

import (
	"io"
	"os"
	"regexp"
	"runtime"
	"runtime/debug"
	"strings"
)

var (
	fatalFunction = regexp.MustCompile(`(?m)^log\.(?:\(\*Logger\)\.)?Fatal`)
	lineTime      = regexp.MustCompile(`^\d{4}/\d\d/\d\d [\d:.]+ `)
)

// fatalRecorder is the output of the standard logger. Go has no hook for os.Exit, so the line that log.Fatal writes is
// the last chance to learn which goroutine ends the process.
type fatalRecorder struct {
	next io.Writer
	path string // of the file for crash output
}

// Write passes a line on. If the line is that of log.Fatal, Write also records it, with the caller's stack.
func (r *fatalRecorder) Write(line []byte) (int, error) {
	n, err := r.next.Write(line)
	if isCalledByFatal() {
		// Without the file, the end of the process is only that of any os.Exit.
		_ = os.WriteFile(r.path, []byte(fatalOutput(string(line), string(debug.Stack()))), 0o600)
	}
	return n, err
}

// isCalledByFatal reports whether log.Fatal, or one of its variants, has called the caller.
func isCalledByFatal() bool {
	var callers [6]uintptr // more than lie between here and there
	frames := runtime.CallersFrames(callers[:runtime.Callers(2, callers[:])])
	for {
		frame, hasMore := frames.Next()
		if fatalFunction.MatchString(frame.Function) {
			return true
		}
		if !hasMore {
			return false
		}
	}
}

// fatalOutput returns a line of log.Fatal and its stack in the form in which the runtime prints a panic. That includes
// indenting the further lines of the message, so that none of them can be taken for a part of the stack.
func fatalOutput(line, stack string) string {
	message := strings.TrimSpace(lineTime.ReplaceAllString(line, ""))
	heading, calls, _ := strings.Cut(stack, "\n")
	if at := fatalFunction.FindStringIndex(calls); at != nil {
		calls = calls[at[0]:]
	}
	return "log.Fatal: " + strings.ReplaceAll(message, "\n", "\n\t") + "\n\n" + heading + "\n" + calls
}
