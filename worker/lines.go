package worker

import (
	"bytes"
	"errors"
	"io"
	"os"
	"strings"
	"time"

	"github.com/botnode/botnode/internal/diagnostics/botlog"
)

// progressEvery is how often a line that is being rewritten, as a progress bar is, has its state passed on.
const progressEvery = 30 * time.Second

// cursorUp is printed after each state of a bar that stands below another bar.
var cursorUp = []byte("\x1b[A")

// pipe is the end from which a program's stream is read.
type pipe interface {
	io.Reader
	SetReadDeadline(time.Time) error
}

// lineScanner splits a stream into lines. A carriage return ends one state of a line, and the next state that isn't
// blank replaces it. Only whole states are passed on, since a part of one may end in a part of a secret.
type lineScanner struct {
	emit func(text string, truncated bool)

	open      []byte // the state that is being printed, up to maxLine bytes
	truncated bool   // open lacks its rest

	last          string // the last whole state that isn't blank, or ""
	lastTruncated bool
	due           time.Time // when last is to be passed on; zero if it has been, or if there is none
}

// scanLines calls emit with the last state of each line, until the stream ends. Of a state that is longer than maxLine,
// emit gets only the beginning.
func scanLines(from pipe, emit func(text string, truncated bool)) {
	s := lineScanner{emit: emit}
	buffer := make([]byte, maxLine)
	for {
		_ = from.SetReadDeadline(s.due) // if the pipe is closed, Read says so too
		n, err := from.Read(buffer)
		s.take(buffer[:n])
		if errors.Is(err, os.ErrDeadlineExceeded) {
			s.emitLast()
		} else if err != nil {
			break
		}
	}
	if len(s.open) > 0 || s.last != "" {
		s.endLine()
	}
}

func (s *lineScanner) take(data []byte) {
	for {
		end := bytes.IndexAny(data, "\r\n")
		if end < 0 {
			s.extend(data)
			return
		}
		s.extend(data[:end])
		switch {
		case data[end] == '\r':
			s.endState()
		case bytes.HasSuffix(s.open, cursorUp) && !s.truncated: // up and down again is the same line
			s.open = bytes.TrimSuffix(s.open, cursorUp)
		default:
			s.endLine()
		}
		data = data[end+1:]
	}
}

func (s *lineScanner) extend(data []byte) {
	if room := maxLine - len(s.open); len(data) > room {
		data = data[:room]
		s.truncated = true
	}
	s.open = append(s.open, data...)
}

// endState makes the open state the last one, unless it is blank. It returns the state's text.
func (s *lineScanner) endState() string {
	text := string(s.open)
	if s.truncated || strings.TrimSpace(botlog.WithoutColours(text)) != "" {
		if s.due.IsZero() && text != s.last {
			s.due = time.Now().Add(progressEvery)
		}
		s.last = text
		s.lastTruncated = s.truncated
	}
	s.open = s.open[:0]
	s.truncated = false
	return text
}

func (s *lineScanner) endLine() {
	if text := s.endState(); s.last == "" {
		s.emit(text, false)
	}
	s.emitLast()
	s.last = ""
}

// emitLast passes the last state on, unless that has been done.
func (s *lineScanner) emitLast() {
	if !s.due.IsZero() {
		s.due = time.Time{}
		s.emit(s.last, s.lastTruncated)
	}
}
