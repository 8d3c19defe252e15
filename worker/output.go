package worker

import (
	"errors"
	"os"
	"os/exec"
	"path"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/botnode/botnode/internal/diagnostics/botlog"
	"github.com/botnode/botnode/internal/diagnostics/redact"
)

// Line is a line that a copy (one run of the worker's program) has printed. It has no control characters but tabs.
type Line struct {
	PID    int    // of the copy's first process
	Stream string // stdout or stderr
	Text   string
}

const (
	// maxLine bounds a line, in bytes. The rest is dropped.
	maxLine = 16 << 10
	// maxSecret is how many more bytes are dropped from the end of a line that was too long. A secret may have been
	// split there, and its first part would not be recognised.
	maxSecret = 512
	// The reason for a copy's end has its last errorLines lines of stderr, each of at most errorBytes bytes.
	errorLines = 2
	errorBytes = 180
	// To show where a start has got stuck, the last printedLines lines of both streams are kept, each of at most
	// printedBytes bytes. They become a part of a crash's reason, which the replicated state shortens to 512 bytes.
	printedLines = 3
	printedBytes = 80
)

var (
	// noCause matches the lines that runtimes and package managers print around an error's message, and that don't name
	// the error's cause: the frames of a stack, which are indented, headings and trailers, Node.js's warnings, the
	// add-on's line about a slow start, and the numbered lines of code and the command that Bun shows.
	noCause = regexp.MustCompile(`^(\s|\W*$|(/|node:|file:)\S*:\d+$|Node\.js v\d|Emitted '|Require stack:|- /|` +
		`Traceback \(|The above exception |During handling of |npm (ERR!|error) |botnode: events waited |` +
		`\(node:\d+\) (\[\w+\] )?\w*Warning: |\(Use .node --trace|` +
		`Bun v\d|\d+ \|( |$)|\$ |error: script ".*" exited|error Command failed with )`)
	// location matches the file and the line number that Node.js or Python prints above a syntax error.
	location    = regexp.MustCompile(`^(?:file:)?(/.*):(\d+)$|^\s+File "(.*)", line (\d+)$`)
	syntaxError = regexp.MustCompile(`^(Syntax|Indentation|Tab)Error\b`)
)

// output reads what a copy prints, removes secrets from it, and passes it on line by line. It also keeps the last
// lines, to say why the copy has ended. A copy that prints faster than the lines are taken has to wait.
type output struct {
	reads        [2]readEnd          // of the pipes of stdout and stderr
	writes       [2]*os.File         // their other ends
	hide         func(string) string // removes botnode's secrets from every line
	hideCause    func(string) string // removes the program's own secrets from the kept lines; may be nil
	everyLine    func(Line)          // is Place.Output
	closed       chan struct{}       // closed when both pipes were read to their ends
	lastLocation string              // file:line of the error that is being printed; the reader of stderr owns it
	isCodeNext   bool                // the last line was such a location; the reader of stderr owns it
	tail         tail

	mu      sync.Mutex // guards what follows
	printed []string   // the newest lines of both streams
	causes  []string   // the newest lines of stderr that may name the cause of a crash
	causeAt time.Time  // when the last of them was printed
}

// readEnd is the end from which a pipe is read.
type readEnd struct {
	*os.File
	isBusy atomic.Bool // its reader has got data, and hasn't come back for more
}

// Read implements io.Reader.
func (r *readEnd) Read(buffer []byte) (int, error) {
	r.isBusy.Store(false)
	n, err := r.File.Read(buffer)
	r.isBusy.Store(n > 0)
	return n, err
}

// newOutput makes the pipes for the stdout and stderr of cmd. key is the copy's secret, which is hidden in each line.
func newOutput(cmd *exec.Cmd, key string, hide func(string) string) (*output, error) {
	hideKey := redact.New([]string{key})
	o := &output{closed: make(chan struct{}), hide: func(text string) string { return hide(hideKey(text)) }}
	for i := range o.reads {
		var err error
		if o.reads[i].File, o.writes[i], err = os.Pipe(); err != nil {
			_ = o.discard() // discard also fails for the pipes that weren't made
			return nil, err
		}
	}
	if cmd.Stdout == nil { // the command of `botnode exec` has streams of its own, and leaves the pipes empty
		cmd.Stdout = o.writes[0]
		cmd.Stderr = o.writes[1]
	}
	return o, nil
}

// discard closes the pipes of a copy that hasn't started.
func (o *output) discard() error {
	return errors.Join(o.reads[0].Close(), o.writes[0].Close(), o.reads[1].Close(), o.writes[1].Close())
}

// read starts the goroutines that read both pipes of a copy that has started, and that call to with each line that
// isn't blank.
func (o *output) read(pid int, to func(Line)) {
	var wg sync.WaitGroup
	for i, stream := range []string{"stdout", "stderr"} {
		_ = o.writes[i].Close() // the copy has its own descriptor for this end
		wg.Go(func() {
			scanLines(&o.reads[i], func(raw string, truncated bool) {
				text := o.clean(raw, truncated)
				line := Line{PID: pid, Stream: stream, Text: text}
				if o.everyLine != nil {
					o.everyLine(line)
				}
				if strings.TrimSpace(text) == "" {
					return
				}
				if stream == "stderr" {
					o.keepIfCause(text)
					o.tail.add(text)
				}
				o.keepPrinted(text)
				to(line)
			})
		})
	}
	go func() {
		wg.Wait()
		close(o.closed)
	}()
}

// clean removes secrets from a line, and the characters that a terminal would interpret.
func (o *output) clean(text string, truncated bool) string {
	text = o.hide(botlog.WithoutColours(text))
	if truncated {
		text = text[:max(0, len(text)-maxSecret)] + "..."
	}
	return botlog.Harmless(text)
}

// keepIfCause keeps a line of stderr if it may name the cause of a crash. A syntax error gets its file and line number
// in front, which the runtimes print on an earlier line.
func (o *output) keepIfCause(text string) {
	if m := location.FindStringSubmatch(text); m != nil {
		// Either the two groups for Node.js have matched, or the two for Python. The others are empty.
		o.lastLocation = m[1] + m[3] + ":" + m[2] + m[4]
		o.isCodeNext = true
		return
	}
	isMinifiedCode := o.isCodeNext && len(text) > errorBytes
	o.isCodeNext = false
	if isMinifiedCode { // its beginning would only push the error out of a short quote
		return
	}
	if strings.HasPrefix(text, "    at ") { // a stack follows the message, so the location belongs to no later line
		o.lastLocation = ""
	}
	if noCause.MatchString(text) {
		return
	}
	if o.lastLocation != "" && syntaxError.MatchString(text) {
		text = path.Base(o.lastLocation) + ": " + text
		o.lastLocation = ""
	}
	text = o.asCause(text, errorBytes)
	o.mu.Lock()
	defer o.mu.Unlock()
	if time.Since(o.causeAt) > causeTime {
		o.causes = nil
	}
	o.causeAt = time.Now()
	o.causes = appendKeepingLast(o.causes, text, errorLines)
}

// appendKeepingLast appends an item to a list, and drops the oldest items so that at most limit are left.
func appendKeepingLast[T any](list []T, item T, limit int) []T {
	dropped := max(0, len(list)+1-limit)
	return append(list[dropped:], item)
}

// asCause makes a line fit for the reason of a copy's end: it removes the program's own secrets, and shortens the line
// to most bytes.
func (o *output) asCause(text string, most int) string {
	if o.hideCause != nil {
		text = o.hideCause(text)
	}
	if len(text) > most {
		text = strings.ToValidUTF8(text[:most], "") + "..."
	}
	return text
}

func (o *output) keepPrinted(text string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.printed = appendKeepingLast(o.printed, text, printedLines)
}

// lastLines returns the last lines of both streams, joined into one line.
func (o *output) lastLines() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	var lines []string
	for _, text := range o.printed {
		lines = append(lines, o.asCause(text, printedBytes))
	}
	return strings.Join(lines, " | ")
}

// lastErrors returns the last lines of stderr that may name the cause of a crash, joined into one line.
func (o *output) lastErrors() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	if time.Since(o.causeAt) > causeTime {
		return ""
	}
	return strings.Join(o.causes, " | ")
}

// finish waits for the rest of the output, and closes the pipes. It waits for the time within, and then up to
// withinIfBusy more while lines are still being passed on, since the last lines say why a copy has ended.
func (o *output) finish(within, withinIfBusy time.Duration) {
	isBusy := func() bool { return o.reads[0].isBusy.Load() || o.reads[1].isBusy.Load() }
	hasEnded := o.awaitEnd(within)
	for deadline := time.Now().Add(withinIfBusy); !hasEnded && isBusy() && time.Now().Before(deadline); {
		hasEnded = o.awaitEnd(within)
	}
	for i := range o.reads {
		_ = o.reads[i].Close()
	}
}

// awaitEnd reports whether both pipes are read to their ends within a time.
func (o *output) awaitEnd(within time.Duration) bool {
	select {
	case <-o.closed:
		return true
	case <-time.After(within):
		return false
	}
}
