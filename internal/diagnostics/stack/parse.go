package stack

import (
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

var (
	// In a Node.js stack, a call that names a function has its file and line in parentheses. A folder's name may
	// contain parentheses, too.
	namedCall     = regexp.MustCompile(`^    at (?:async )?(.*?) \((.+):(\d+):\d+\)(?: \{)?$`)
	anonymousCall = regexp.MustCompile(`^    at (?:async )?()(.+):(\d+):\d+(?: \{)?$`)
	// nodeSource is what Node.js prints above an uncaught error. A syntax error has no other trace of its file.
	nodeSource  = regexp.MustCompile(`^((?:file://)?/.+):(\d+)$`)
	nodeError   = regexp.MustCompile(`^\w*(Error|Exception)\b`)
	pythonFrame = regexp.MustCompile(`^  File "(.+)", line (\d+)(?:, in (.+))?$`)
	// throwMark is the line with which an add-on ends a stack to give its Frame.Throw.
	throwMark = regexp.MustCompile(`^throw [0-9a-f]{64}$`)
	// libraryFile matches the beginning of a file that isn't the program's. A folder there is left out.
	libraryFile = regexp.MustCompile(
		`^(node:|<)|^.*[/\\](?:node_modules|(?:site|dist)-packages|lib(?:64)?/python[\d.]+|` +
			`addon[/\\]discord(?:js|py))[/\\]`)
)

// Parse returns the last stack that Node.js or Python has printed in a text, and the first line of its error.
func Parse(text string) (s Stack, message string) {
	var p parser
	for line := range strings.Lines(text) {
		p.read(strings.TrimRight(line, "\r\n"))
	}
	return p.stack, p.message
}

type parser struct {
	stack   Stack
	message string

	inNode, inPython bool   // the last line was part of a stack
	emitted          bool   // the stack that follows says where an error was emitted, not where it was thrown
	heading          string // the last line that looks like an error of Node.js
	source           Frame
}

func (p *parser) read(line string) {
	switch {
	case strings.HasPrefix(line, "    at "):
		p.readNode(line)
	case strings.HasPrefix(line, " "):
		p.readPython(line)
	case len(p.stack) > 0 && throwMark.MatchString(line):
		p.stack[0].Throw = strings.TrimPrefix(line, "throw ")
	case p.inPython:
		p.message = line
		p.inPython = false
	default:
		p.inNode = false
		p.emitted = strings.HasPrefix(line, "Emitted '")
		if m := nodeSource.FindStringSubmatch(line); m != nil {
			p.source = frame("", nodePath(m[1]), m[2])
		} else if nodeError.MatchString(line) {
			p.heading = line
		}
	}
}

func (p *parser) readNode(line string) {
	if p.emitted {
		return
	}
	if !p.inNode {
		p.stack = nil
		p.message = p.heading
		if p.source.File != "" && strings.HasPrefix(p.heading, "SyntaxError") {
			p.stack = Stack{p.source}
		}
		p.inNode = true
		p.heading = ""
		p.source = Frame{}
	}
	if m := matchNodeCall(line); m != nil {
		p.stack = append(p.stack, frame(m[1], nodePath(m[2]), m[3]))
	}
}

// matchNodeCall returns a line of a Node.js stack, its function, its file and its line's number; nil for another line.
func matchNodeCall(line string) []string {
	if m := namedCall.FindStringSubmatch(line); m != nil {
		return m
	}
	return anonymousCall.FindStringSubmatch(line)
}

// nodePath returns the path of a file as Node.js names it: an ES module by its URL, any other by its path.
func nodePath(name string) string {
	escaped, isURL := strings.CutPrefix(name, "file://")
	path, err := url.PathUnescape(escaped)
	if !isURL || err != nil || path == "" {
		return name
	}
	return path
}

func (p *parser) readPython(line string) {
	m := pythonFrame.FindStringSubmatch(line)
	if m == nil {
		return
	}
	if !p.inPython {
		p.stack = nil
		p.message = ""
		p.inPython = true
	}
	p.stack = slices.Insert(p.stack, 0, frame(m[3], m[1], m[2]))
}

func frame(function, file, line string) Frame {
	n, _ := strconv.Atoi(line) // it has only digits
	return Frame{
		Function: function, File: libraryFile.ReplaceAllString(file, "$1"), Line: n,
		Library: libraryFile.MatchString(file),
	}
}
