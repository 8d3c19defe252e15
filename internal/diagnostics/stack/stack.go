// Package stack has the call stacks of Go, Node.js and Python in one form. A stack has no arguments and no source
// lines, so it quotes neither a user nor a secret.
package stack

import (
	"path"
	"slices"
	"strconv"
	"strings"
)

// Frame is one call.
type Frame struct {
	Function, File string
	Line           int
	// Library says that the code isn't the program's own.
	Library bool
	// Throw is set in the innermost call if a `throw` or a `raise` there has begun the error. It is a hash of that
	// statement, and so the same in each release that has the statement.
	Throw string
}

// Base returns the name of the file, which unlike its path is the same in each release and on each node.
func (f Frame) Base() string { return path.Base(strings.ReplaceAll(f.File, `\`, "/")) }

// Place returns "bot.js:12", or "" for the zero Frame.
func (f Frame) Place() string {
	if f.File == "" {
		return ""
	}
	return f.Base() + ":" + strconv.Itoa(f.Line)
}

// Stack lists calls, the innermost first.
type Stack []Frame

// Own returns the innermost call in the program's own code, or the zero Frame.
func (s Stack) Own() Frame {
	if i := slices.IndexFunc(s, func(f Frame) bool { return !f.Library }); i >= 0 {
		return s[i]
	}
	return Frame{}
}

// String returns a line for each call. It leaves out the library calls around the program's outermost call, because
// they are the same in every stack.
func (s Stack) String() string {
	for i, f := range slices.Backward(s) {
		if !f.Library {
			s = s[:i+1]
			break
		}
	}
	lines := make([]string, len(s))
	for i, f := range s {
		lines[i] = f.File + ":" + strconv.Itoa(f.Line)
		if f.Function != "" {
			lines[i] = f.Function + " (" + lines[i] + ")"
		}
	}
	return strings.Join(lines, "\n")
}
