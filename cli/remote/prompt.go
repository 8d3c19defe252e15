package remote

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"
	"time"
	"unicode/utf8"

	"golang.org/x/term"

	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/input/textfile"
	"github.com/botnode/botnode/internal/operator/errs"
)

// This file asks for a secret at a terminal. What the prompt leaves unread goes to the shell, which would run the
// further lines of a pasted key. So the prompt never ends in the middle of a paste:
//
//   - Most terminals mark a paste if they are asked to. Its line breaks then belong to the value.
//   - At any other terminal, a line break ends the value only if no more text follows within PromptQuiet. If some does,
//     only Ctrl-D ends the value, however slowly the rest arrives.

// PromptQuiet is how long a terminal must send nothing after the end of a value, before the prompt ends.
const PromptQuiet = time.Second

// What turns the marks of a paste on and off, and the marks. They are known as bracketed paste.
const (
	MarkPastes   = "\x1b[?2004h"
	UnmarkPastes = "\x1b[?2004l"
	PasteBegins  = "\x1b[200~"
	PasteEnds    = "\x1b[201~"
)

const (
	keyCtrlC     = 0x03
	keyCtrlD     = 0x04
	keyCtrlU     = 0x15
	keyBackspace = 0x7f
)

// unfinishedEscape matches the start of what a terminal sends for a mark, or for a key such as an arrow.
var unfinishedEscape = regexp.MustCompile(`\A\x1b(O|\[[0-?]{0,16})?\z`)

// TerminalInput returns the file descriptor of standard input, if that is a terminal.
func (a *Caller) TerminalInput() (fd int, ok bool) {
	in, isFile := a.Stdin.(*os.File)
	if !isFile {
		return 0, false
	}
	fd = int(in.Fd()) //nolint:gosec // a file descriptor is small
	return fd, term.IsTerminal(fd)
}

// PromptHidden reads a value from a terminal, without showing it. The value has no line break at its end.
func (a *Caller) PromptHidden(ctx context.Context, fd int, prompt string) (string, error) {
	// In raw mode Ctrl-C ends the read instead of the process, so that the terminal's mode is restored.
	before, err := term.MakeRaw(fd)
	if err != nil {
		return "", err
	}
	defer func() { _ = term.Restore(fd, before) }() // it fails only if the terminal is gone
	say := func(text string) { _, _ = io.WriteString(a.ErrOut, text) }
	if name, _ := a.Env("TERM"); terminal.IsTerminal(a.ErrOut) && name != "" && name != "dumb" {
		say(MarkPastes)
		defer say(UnmarkPastes)
	}
	say(prompt)
	input := hiddenInput{say: say}
	if err := input.read(ctx, a.Stdin); err != nil {
		return "", err
	}
	value := strings.TrimRight(string(input.value), "\n")
	if lines := strings.Count(value, "\n") + 1; lines > 1 {
		say(fmt.Sprintf("got %d lines\r\n", lines))
	}
	return value, nil
}

// inputState is how far a hiddenInput has got.
type inputState int

const (
	inFirstLine    inputState = iota
	afterFirstLine            // the value is complete, unless more text follows
	inFurtherLines
	afterCtrlD // the value is complete, unless anything follows
	inputCancelled
)

// hiddenInput makes a value of what a terminal in raw mode sends.
type hiddenInput struct {
	say     func(string)
	state   inputState
	value   []byte
	escape  []byte // an unfinished escape sequence
	inPaste bool
	afterCR bool
}

// read returns once the value is complete or cancelled, and the terminal is quiet.
func (in *hiddenInput) read(ctx context.Context, fd io.Reader) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	chunks := make(chan []byte)
	go readChunks(ctx, fd, chunks)
	for {
		var quiet <-chan time.Time
		if in.mayEnd() {
			quiet = time.After(PromptQuiet)
		}
		select {
		case chunk, isOpen := <-chunks:
			if !isOpen {
				return errNoValue
			}
			for _, c := range chunk {
				in.take(c)
			}
		case <-quiet:
			if in.state == inputCancelled {
				return errNoValue
			}
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

var errNoValue = fmt.Errorf("%w: the input was cancelled, so nothing was changed", errs.ErrRefused)

// readChunks sends what it reads, and closes the channel at the end of the input. A read can't be interrupted, so it
// outlasts ctx. What it then reads is dropped, and doesn't reach the shell either.
func readChunks(ctx context.Context, r io.Reader, chunks chan<- []byte) {
	defer close(chunks)
	for {
		chunk := make([]byte, 4096)
		n, err := r.Read(chunk)
		if err != nil {
			return
		}
		select {
		case chunks <- chunk[:n]:
		case <-ctx.Done():
		}
	}
}

func (in *hiddenInput) mayEnd() bool {
	isComplete := in.state == afterFirstLine || in.state == afterCtrlD
	return in.state == inputCancelled || (isComplete && !in.inPaste)
}

// take takes the next byte from the terminal.
func (in *hiddenInput) take(c byte) {
	isSecondOfCRLF := in.afterCR && c == '\n'
	in.afterCR = c == '\r'
	switch {
	case in.state == inputCancelled, isSecondOfCRLF:
	case in.state == afterCtrlD:
		if c != keyCtrlD && c != '\r' && c != '\n' { // the Ctrl-D was a part of a paste
			in.state = inputCancelled
		}
	case c == keyCtrlC:
		in.say("\r\n")
		in.state = inputCancelled
	case in.takeEscape(c):
	case c == '\r', c == '\n':
		in.takeLineBreak()
	case in.inPaste, c == '\t', c >= ' ' && c != keyBackspace:
		in.takeText(c)
	default:
		in.takeControlKey(c)
	}
}

// takeEscape reports whether a byte belongs to an escape sequence. All of those but the marks of a paste are dropped.
func (in *hiddenInput) takeEscape(c byte) bool {
	sequence := append(in.escape, c) //nolint:gocritic // in.escape is replaced in any case
	in.escape = nil
	switch {
	case unfinishedEscape.Match(sequence):
		in.escape = sequence
	case len(sequence) == 1:
		return false
	case len(sequence) == 2: // the key Escape, and then another key
		return in.takeEscape(c)
	case string(sequence) == PasteBegins:
		in.inPaste = true
	case string(sequence) == PasteEnds:
		in.inPaste = false
	}
	return true
}

func (in *hiddenInput) takeLineBreak() {
	in.add('\n')
	if in.state == inFirstLine && !in.inPaste {
		in.say("\r\n")
		in.state = afterFirstLine
	}
}

func (in *hiddenInput) takeText(c byte) {
	in.add(c)
	if in.state == afterFirstLine {
		in.say("the value has several lines; press Ctrl-D at its end, or Ctrl-C to cancel: ")
		in.state = inFurtherLines
	}
}

// add drops what is over MaxEnvInput. The value is then too long for any use, and is refused.
func (in *hiddenInput) add(c byte) {
	if len(in.value) < MaxEnvInput {
		in.value = append(in.value, c)
	}
}

func (in *hiddenInput) takeControlKey(c byte) {
	switch c {
	case keyCtrlD:
		in.say("\r\n")
		in.state = afterCtrlD
	case keyCtrlU:
		in.value = nil
	case keyBackspace, '\b':
		_, size := utf8.DecodeLastRune(in.value)
		in.value = in.value[:len(in.value)-size]
	}
}

// Confirm asks the user to type word. It fails without a terminal, where --yes is required.
func (a *Caller) Confirm(what, word string) error {
	unconfirmed := errs.WithHint(terminal.Usagef("confirmation is required"),
		"pass --yes, or run the command in a terminal")
	in, ok := a.Stdin.(*os.File)
	if !ok || !terminal.IsTerminal(in) {
		return unconfirmed
	}
	a.Printf("%s\nType %s to continue: ", what, word)
	line, err := bufio.NewReader(in).ReadString('\n')
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	if line == "" {
		return unconfirmed // no user: /dev/null looks like a terminal
	}
	if strings.TrimSpace(line) != word {
		return fmt.Errorf("%w: not confirmed, since the answer wasn't %q; nothing was changed", errs.ErrRefused, word)
	}
	return nil
}

// MaxEnvInput bounds what is read of a file or of standard input, in bytes.
const MaxEnvInput = 1 << 20

// ReadValue reads a value from standard input, without the line break that echo and editors add at its end.
func (a *Caller) ReadValue() (string, error) {
	text, err := textfile.Decode(a.Stdin, MaxEnvInput)
	if err != nil {
		return "", terminal.Usagef("standard input %w", err)
	}
	return strings.TrimSuffix(string(text), "\n"), nil
}
