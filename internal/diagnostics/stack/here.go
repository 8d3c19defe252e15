package stack

import (
	"path"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
)

// maxFrames is how deep Here looks.
const maxFrames = 48

// Here returns the caller's stack. During a panic, the stack begins where the panic was raised.
func Here() (s Stack) {
	var counters [maxFrames]uintptr
	frames := runtime.CallersFrames(counters[:runtime.Callers(2, counters[:])])
	for more := true; more; {
		var f runtime.Frame
		f, more = frames.Next()
		s = append(s, goFrame(f.Function, f.File, f.Line))
		if f.Function == "runtime.gopanic" {
			s = s[:0]
		}
	}
	return s
}

// Program returns the calls of the caller's stack that are in the program's own code.
func Program() (own Stack) {
	for _, f := range Here() {
		if !f.Library {
			own = append(own, f)
		}
	}
	return own
}

const framework = "github.com/botnode/botnode"

var mainModule = sync.OnceValue(func() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		return info.Main.Path
	}
	return ""
})

func goFrame(function, file string, line int) Frame {
	return Frame{Function: path.Base(function), File: file, Line: line, Library: inGoLibrary(function, file)}
}

func inGoLibrary(function, file string) bool {
	in := func(prefix string) bool {
		rest, ok := strings.CutPrefix(function, prefix)
		return ok && strings.IndexAny(rest, "./") == 0
	}
	switch {
	case in("main"), strings.HasSuffix(file, "_test.go"):
		return false
	case in(framework):
		return !in(framework + "/examples")
	}
	return !in(mainModule())
}
