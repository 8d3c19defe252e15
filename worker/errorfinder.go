package worker

import (
	"regexp"
	"strings"
	"sync"
)

// quotedBytes bounds a line that an errorFinder quotes. Two such lines leave room for advice in the reason of a failed
// install, which the replicated state shortens to 512 bytes.
const quotedBytes = 130

var (
	// warningLine matches what package managers and compilers print without failing.
	warningLine = regexp.MustCompile(`(?i)^\W*((npm )?(warn|notice)|warning|deprecation|info)\b|Warning: `)
	// trailerLine matches what they print around an error, and what says only that something has failed.
	trailerLine = regexp.MustCompile(`^npm (ERR!|error)( *$| (code|path|errno|syscall|command|workspace|location) |` +
		` (A complete log|Log files|Lifecycle script))|ELIFECYCLE|^error Command failed|^error: script ".*" exited|` +
		`^(Node\.js|Bun) v\d|^\s+at |^\W*$|^[>$] `)
	// errorLine matches a line that reports an error.
	errorLine = regexp.MustCompile(`(?i:(^|[\s:])(error|fatal)[:\[])|^\W*(npm )?(error|ERROR|ERR!) |\berror TS\d|` +
		`\bERR_PNPM_|^[\w.]*(Error|Exception)\b|: (command )?not found`)
)

// errorFinder finds the lines of a script's output that say why it has failed. It reads both streams, since tsc and
// pnpm print their errors to stdout. It is safe for concurrent use.
type errorFinder struct {
	mu             sync.Mutex // guards what follows
	errors         []string   // the first lines that report an error: later errors often follow from the first
	stderr, stdout []string   // the last lines that are no warnings
}

func (f *errorFinder) add(l Line) {
	if warningLine.MatchString(l.Text) || trailerLine.MatchString(l.Text) {
		return
	}
	text := strings.TrimSpace(l.Text)
	if len(text) > quotedBytes {
		text = strings.ToValidUTF8(text[:quotedBytes], "") + "..."
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if errorLine.MatchString(l.Text) && len(f.errors) < errorLines {
		f.errors = append(f.errors, text)
	}
	if l.Stream == "stderr" {
		f.stderr = appendKeepingLast(f.stderr, text, errorLines)
	} else {
		f.stdout = appendKeepingLast(f.stdout, text, errorLines)
	}
}

// cause returns the lines that are likeliest to name the cause, joined into one line.
func (f *errorFinder) cause() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, lines := range [][]string{f.errors, f.stderr, f.stdout} {
		if len(lines) > 0 {
			return strings.Join(lines, " | ")
		}
	}
	return ""
}
