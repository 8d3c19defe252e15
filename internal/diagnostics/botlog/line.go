// Package botlog keeps what a node's workers have printed, for `botnode logs`. The lines are in encrypted files on the
// node's own disk, bounded in size and in age. The package knows nothing of other nodes, and no secret: its caller
// hides those. See docs/design/logs.md.
package botlog

import (
	"encoding/binary"
	"regexp"
	"strings"
	"unicode"

	"github.com/botnode/botnode/internal/base/varint"
)

// Line is a line that a worker's program has printed, or that botnode has written about a worker.
type Line struct {
	// At is when the store got the line, in Unix nanoseconds. It rises from each line of a store to the next.
	At int64 `json:"at"`
	// Bot is empty in a line that concerns all bots.
	Bot string `json:"-"`
	// Kind is a Stream or, for a line of botnode's own, a Kind of api.LogLine.
	Kind string `json:"kind"`
	// Host names the `botnode run` of the program; "" for the node's own worker.
	Host string `json:"host,omitempty"`
	PID  int    `json:"pid,omitempty"`
	// Part has the shards of the worker's part that the line belongs to, or is "".
	Part    string `json:"part,omitempty"`
	Release uint64 `json:"release,omitempty"`
	// Event is set in the second record of a line that a listener has printed: it is the position of the listener's
	// event. Only a Query with Events finds such a record.
	Event uint64 `json:"event,omitempty"`
	Text  string `json:"text"`

	// The rest is set only in the answer to a Query with context, and isn't stored.
	Context     bool `json:"context,omitempty"`      // the line doesn't match
	BeginsGroup bool `json:"begins_group,omitempty"` // the line before it is left out
	// Leading are the lines of context before a match. They go with their match, so no page ends between them.
	Leading []Line `json:"leading,omitempty"`
}

// OwnPrefix is printed before the text of a line of botnode's own.
const OwnPrefix = "botnode: "

// IsOwn reports whether a line is botnode's own, and not one that the program has printed.
func (l *Line) IsOwn() bool { return l.Kind != "stdout" && l.Kind != "stderr" }

// The values of Line.Kind that the store itself writes.
const (
	Dropped = "dropped"
	Erased  = "erased"
)

// lineOverhead is roughly what a line takes beside its text, in memory and in a message.
const lineOverhead = 64

// Cost returns the bytes for which a line with a text counts against a limit, so that empty lines count too.
func Cost(text string) int { return len(text) + lineOverhead }

func appendLine(b []byte, l *Line) []byte {
	for _, number := range []uint64{uint64(l.At), uint64(l.PID), l.Release, l.Event} {
		b = binary.AppendUvarint(b, number)
	}
	for _, text := range []string{l.Bot, l.Kind, l.Host, l.Part, l.Text} {
		b = binary.AppendUvarint(b, uint64(len(text)))
		b = append(b, text...)
	}
	return b
}

// eachLine calls f with the lines of a frame's content. The lines' texts share the memory of one copy of that content.
func eachLine(content []byte, f func(Line)) {
	all := string(content)
	r := varint.Reader{Rest: content}
	text := func() string {
		size := r.Uint(32)
		if size > uint64(len(r.Rest)) {
			r.Bad = true
			return ""
		}
		start := len(all) - len(r.Rest)
		r.Rest = r.Rest[size:]
		return all[start : start+int(size)]
	}
	for len(r.Rest) > 0 {
		l := Line{
			At: int64(r.Uint(64)), PID: int(r.Uint(64)), Release: r.Uint(64), Event: r.Uint(64),
			Bot: text(), Kind: text(), Host: text(), Part: text(), Text: text(),
		}
		if r.Bad {
			return
		}
		f(l)
	}
}

// colour matches a terminal's escape sequences.
var colour = regexp.MustCompile(`\x1b\[[0-9;?]*[A-Za-z]`)

// WithoutColours removes a terminal's escape sequences. That comes before secrets are hidden, since a sequence may
// stand in the middle of one.
func WithoutColours(text string) string {
	if !strings.Contains(text, "\x1b") {
		return text
	}
	return colour.ReplaceAllString(text, "")
}

// Harmless replaces invalid UTF-8, and the characters that would move a reader's cursor, end the line, or change the
// direction of the text. Tabs stay.
func Harmless(text string) string {
	return strings.Map(func(r rune) rune {
		control := unicode.IsControl(r) && r != '\t'
		rearranges := r > unicode.MaxLatin1 && unicode.In(r, unicode.Bidi_Control, unicode.Zl, unicode.Zp)
		if control || rearranges {
			return unicode.ReplacementChar
		}
		return r
	}, text)
}
