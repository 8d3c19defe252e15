package stack

import (
	"regexp"
	"strconv"
	"strings"
)

// The runtime indents the further lines of a panic's value, so a user's text in that value matches none of these.
var (
	goCause     = regexp.MustCompile(`(?m)^(?:panic|fatal error|log\.Fatal|SIG[A-Z]+): .*`)
	goGoroutine = regexp.MustCompile(`(?m)^goroutine \d+ .*:$`)
	goCall      = regexp.MustCompile(`(?m)^(?:created by (\S+).*|(\S+)\(.*\))\n\t(.+?):(\d+)(?: .*)?$`)
)

// GoCrash is what Go's runtime has printed as it ended a process. Package crash records a log.Fatal in the same form.
type GoCrash struct {
	// Cause is the first line of the panic, the fatal error or the signal. It is "" for a fatal error in the output of
	// debug.SetCrashOutput, which begins after that line.
	Cause string
	// Stack has the calls of the goroutine that has crashed, and then the call that started the goroutine.
	Stack Stack

	heading string // the line above the stack, if that goroutine has caused the crash
}

// ParseGoCrash returns the first crash in a process's output, and whether there is one.
func ParseGoCrash(output string) (c GoCrash, found bool) {
	if at := goCause.FindStringIndex(output); at != nil {
		c.Cause = output[at[0]:at[1]]
		output = output[at[1]:]
	}
	at := goGoroutine.FindStringIndex(output)
	if at == nil {
		return GoCrash{}, false
	}
	heading := output[at[0]:at[1]]
	wasRunning := strings.Contains(heading, " [running")
	if c.Cause == "" && !wasRunning {
		return GoCrash{}, false
	}
	if wasRunning && !strings.HasPrefix(c.Cause, "SIG") { // a signal from outside meets any goroutine
		c.heading = heading
	}
	calls, _, _ := strings.Cut(output[at[1]:], "\n\n")
	for _, m := range goCall.FindAllStringSubmatch(calls, maxFrames) {
		function := m[1] + m[2]
		if function == "panic" || function == "runtime.goexit" {
			continue
		}
		line, _ := strconv.Atoi(m[4]) // it has only digits
		c.Stack = append(c.Stack, goFrame(function, m[3], line))
	}
	return c, true
}

// Label returns a profiler label of the goroutine that has caused the crash, or "". The value must have only letters,
// digits, dots and slashes. Go doesn't promise to keep the format of labels, so little of it is relied on.
func (c GoCrash) Label(key string) string {
	label := regexp.MustCompile(`\b` + regexp.QuoteMeta(key) + `"?[:=] ?"?([\w./]+)`)
	if m := label.FindStringSubmatch(c.heading); m != nil {
		return m[1]
	}
	return ""
}
