package stack

import "testing"

func TestParseGoCrash(t *testing.T) {
	const (
		running = "\ngoroutine 7 gp=0x1 m=0 mp=0x2 [running labels:{\"run\": \"ab/1\"}]:\n"
		calls   = "panic({0x1?, 0x2?})\n\t/go/panic.go:8 +0x1 fp=0x2\nmain.(*shop).buy(...)\n\t/my bot/main.go:12\n" +
			"created by main.run in goroutine 1\n\t/my bot/main.go:30 +0x1\n"
		other = "\ngoroutine 9 [select labels:{\"run\": \"cd/2\"}]:\nmain.other()\n\t/my bot/main.go:50 +0x1\n"
		want  = "main.(*shop).buy (/my bot/main.go:12)\nmain.run (/my bot/main.go:30)"
	)
	for name, tt := range map[string]struct{ output, cause, label, stack string }{
		"a panic":     {"hello\npanic: no\n" + running + calls + other, "panic: no", "ab/1", want},
		"fatal error": {running + calls + other, "", "ab/1", want},
		"a signal":    {"SIGQUIT: quit\n" + running + calls, "SIGQUIT: quit", "", want},
		"no label":    {"panic: no\n\ngoroutine 7 [running]:\n" + calls + other, "panic: no", "", want},
		"an imitation": {
			"panic: a\n\t\n\tgoroutine 1 [running run: cd/2]:\n" + running + calls, "panic: a", "ab/1", want,
		},
		"other output":      {output: "loading\npanic: only a word\n"},
		"the end of a dump": {output: other},
	} {
		c, found := ParseGoCrash(tt.output)
		if found != (tt.stack != "") || c.Cause != tt.cause || c.Label("run") != tt.label || c.Stack.String() != tt.stack {
			t.Errorf("%s: %v, %+v", name, found, c)
		}
	}
}
