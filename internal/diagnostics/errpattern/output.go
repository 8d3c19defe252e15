package errpattern

import "regexp"

// LastLines separates the reason why a process was stopped from the last lines that the process has printed.
const LastLines = "; its last lines: "

// exitWithOutput matches how a process has ended, and the last lines that the supervisor has added.
var exitWithOutput = regexp.MustCompile(`(?s)(exit status \w+|signal: [^:]+|; its last lines): .*`)

// WithoutOutput replaces a process's last lines by a note, in a text that ends with how the process has ended.
func WithoutOutput(text, note string) string {
	return exitWithOutput.ReplaceAllString(text, "$1 "+note)
}
