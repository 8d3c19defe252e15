package errpattern

import "regexp"

// exitWithOutput matches how a process has ended, and the last lines of its stderr that the supervisor has added.
var exitWithOutput = regexp.MustCompile(`(?s)(exit status \w+|signal: [^:]+): .*`)

// WithoutOutput replaces a process's last lines by a note, in a text that ends with how the process has ended.
func WithoutOutput(text, note string) string {
	return exitWithOutput.ReplaceAllString(text, "$1 "+note)
}
