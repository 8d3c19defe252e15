package stack

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

var (
	functionName = regexp.MustCompile(`^(?:(?:new|get|set) )?\S*(?: \[as \S+\])?$`)
	nodeBuiltin  = regexp.MustCompile(`^node:[\w/]+$`)
	// networkPath matches what Windows would ask another host for.
	networkPath = regexp.MustCompile(`^[/\\][/\\?]`)
)

// Trusted returns the output of a program that ran in dir, without the lines that look like calls in files that don't
// exist. Such lines may be forged: an error's message is printed together with its stack, and the message may quote a
// user who has written something that looks like a call.
func Trusted(output, dir string) string {
	var out strings.Builder
	for line := range strings.Lines(output) {
		if trusted(strings.TrimRight(line, "\r\n"), dir) {
			out.WriteString(line)
		}
	}
	return out.String()
}

func trusted(line, dir string) bool {
	if m := matchNodeCall(line); m != nil {
		if !functionName.MatchString(m[1]) {
			return false
		}
		return nodeBuiltin.MatchString(m[2]) || exists(nodePath(m[2]), dir)
	}
	if m := pythonFrame.FindStringSubmatch(line); m != nil {
		return functionName.MatchString(m[3]) && exists(m[1], dir)
	}
	m := nodeSource.FindStringSubmatch(line)
	return m == nil || exists(nodePath(m[1]), dir)
}

// exists reports whether a path, which isn't empty, names a file on this machine.
func exists(file, dir string) bool {
	if filepath.VolumeName(file[1:]) != "" { // "/C:/bot.mjs"
		file = file[1:]
	}
	if networkPath.MatchString(file) {
		return false
	}
	if !filepath.IsAbs(file) && dir != "" {
		file = dir + "/" + file // Join would accept "any words/../bot.js"
	}
	info, err := os.Stat(file)
	return err == nil && info.Mode().IsRegular()
}
