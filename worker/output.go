package worker

import (
	"bufio"
	"errors"
	"io"
	"os"
	"os/exec"
	"path"
	"regexp"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/botnode/botnode/internal/redact"
)

// Line is a line that a copy has printed. It has no control characters but tabs.
type Line struct {
	PID    int    // of the copy's first process
	Stream string // stdout or stderr
	Text   string
}

const (
	// maxLine bounds a line, in bytes. The rest is dropped.
	maxLine = 16 << 10
	// maxSecret is how much is dropped before a cut, where a part of a secret would not be recognised.
	maxSecret = 512
	// errorLines lines of at most errorBytes say why a copy has ended.
	errorLines, errorBytes = 2, 180
	// printedLines lines of at most printedBytes say where a start has got stuck. They are part of a crash's reason,
	// which the state cuts at 512 bytes.
	printedLines, printedBytes = 3, 80
)

var (
	// colour matches a terminal's escape sequences.
	colour = regexp.MustCompile(`\x1b\[[0-9;?]*[A-Za-z]`)
	// noCause matches what runtimes print around an error's message: frames, which are indented, and trailers.
	noCause = regexp.MustCompile(`^(\s|\W*$|(/|node:|file:)\S*:\d+$|Node\.js v\d|Emitted '|Require stack:|- /|` +
		`Traceback \(|The above exception |During handling of |npm (ERR!|error) )`)
	// location matches the file and the line that Node.js or Python prints above a syntax error.
	location    = regexp.MustCompile(`^(?:file:)?(/.*):(\d+)$|^\s+File "(.*)", line (\d+)$`)
	syntaxError = regexp.MustCompile(`^(Syntax|Indentation|Tab)Error\b`)
)

// output reads what a copy prints. A copy that prints faster than the lines are taken has to wait.
type output struct {
	reads, writes [2]*os.File // the pipes of stdout and stderr
	hide          func(string) string
	hideCause     func(string) string // see Place.Hide
	closed        chan struct{}       // closed when both pipes were read to their ends
	at            string              // the last location; only for the reader of stderr
	tail          tail

	mu      sync.Mutex // guards what follows
	printed []string   // the newest lines of both streams
	last    []string   // the newest lines of stderr that may name a cause
}

// newOutput gives cmd its pipes.
func newOutput(cmd *exec.Cmd, key string, hide func(string) string) (*output, error) {
	hideKey := redact.New([]string{key})
	o := &output{closed: make(chan struct{}), hide: func(text string) string { return hide(hideKey(text)) }}
	for i := range o.reads {
		var err error
		if o.reads[i], o.writes[i], err = os.Pipe(); err != nil {
			_ = o.discard() // it complains of the pipes that weren't made
			return nil, err
		}
	}
	cmd.Stdout = o.writes[0]
	cmd.Stderr = o.writes[1]
	return o, nil
}

// discard closes the pipes of a copy that hasn't started.
func (o *output) discard() error {
	return errors.Join(o.reads[0].Close(), o.writes[0].Close(), o.reads[1].Close(), o.writes[1].Close())
}

// read passes on the lines of a copy that has started.
func (o *output) read(pid int, to func(Line)) {
	var wg sync.WaitGroup
	for i, stream := range []string{"stdout", "stderr"} {
		_ = o.writes[i].Close() // the copy has its own
		wg.Go(func() {
			o.scan(o.reads[i], func(text string) {
				if stream == "stderr" {
					o.remember(text)
					o.tail.add(text)
				}
				o.keepPrinted(text)
				to(Line{PID: pid, Stream: stream, Text: text})
			})
		})
	}
	go func() {
		wg.Wait()
		close(o.closed)
	}()
}

// scan calls f with each line that isn't blank.
func (o *output) scan(r io.Reader, f func(string)) {
	lines := bufio.NewReaderSize(r, maxLine)
	for rest := false; ; {
		raw, cut, err := lines.ReadLine()
		if err != nil {
			return
		}
		if !rest {
			if text := o.clean(string(raw), cut); strings.TrimSpace(text) != "" {
				f(text)
			}
		}
		rest = cut
	}
}

// clean removes secrets from a line, and what a terminal would interpret.
func (o *output) clean(text string, cut bool) string {
	text = o.hide(colour.ReplaceAllString(text, ""))
	if cut {
		text = text[:max(0, len(text)-maxSecret)] + "..."
	}
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) && r != '\t' {
			return unicode.ReplacementChar
		}
		return r
	}, text)
}

func (o *output) remember(text string) {
	if m := location.FindStringSubmatch(text); m != nil {
		o.at = m[1] + m[3] + ":" + m[2] + m[4]
		return
	}
	if strings.HasPrefix(text, "    at ") { // the location's error is over
		o.at = ""
	}
	if noCause.MatchString(text) {
		return
	}
	if o.at != "" && syntaxError.MatchString(text) {
		text = path.Base(o.at) + ": " + text
		o.at = ""
	}
	text = o.asCause(text, errorBytes)
	o.mu.Lock()
	defer o.mu.Unlock()
	o.last = append(o.last[max(0, len(o.last)+1-errorLines):], text)
}

// asCause returns a line without secrets, and cut after so many bytes.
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
	o.printed = append(o.printed[max(0, len(o.printed)+1-printedLines):], text)
}

// lastLines returns the last lines of both streams, as one.
func (o *output) lastLines() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	var lines []string
	for _, text := range o.printed {
		lines = append(lines, o.asCause(text, printedBytes))
	}
	return strings.Join(lines, " | ")
}

// lastErrors returns the last lines of stderr, as one.
func (o *output) lastErrors() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return strings.Join(o.last, " | ")
}

// finish waits for the rest of the output, and closes the pipes.
func (o *output) finish(within time.Duration) {
	select {
	case <-o.closed:
	case <-time.After(within):
	}
	for _, r := range o.reads {
		_ = r.Close()
	}
}
