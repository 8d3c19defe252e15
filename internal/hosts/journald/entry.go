package journald

import (
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"
)

// Kind says who has written an entry, and why.
type Kind string

// The kinds of entries.
const (
	Printed Kind = "printed" // the program has written it to its standard output or error
	Logged  Kind = "logged"  // the program has written it to the node's logger
	Warning Kind = "warning" // a warning or an error of the node
	Start   Kind = "start"
	Stop    Kind = "stop"
	Crash   Kind = "crash"
)

// Entry is one line of the journal.
type Entry struct {
	At     time.Time
	Cursor string
	PID    int
	Kind   Kind
	Text   string
}

// kindsOfSystemd has the ids of systemd's own messages, from its sd-messages.h.
var kindsOfSystemd = map[string]Kind{
	"39f53479d3a045ac8e11786248231fbf": Start,
	"9d1aaa27d60140bd96365438aad20286": Stop,
	"98e322203f7a4ed290d09fe03c09fe15": Crash, // the process has exited
	"fe6faa94e7774663a0da52717891d8ef": Crash, // it was out of memory
}

// ProgramLogger is the name of the logger that handlers and tasks get.
const ProgramLogger = "program"

// parse reads a line of `journalctl --output json`. ok is false for the node's lines below the level warn, and for
// those of systemd that tell of no start or end.
func parse(line []byte, node string) (e Entry, ok bool) {
	var record struct {
		Cursor    string          `json:"__CURSOR"`
		Micros    int64           `json:"__REALTIME_TIMESTAMP,string"`
		PID       int             `json:"_PID,string"`
		MessageID string          `json:"MESSAGE_ID"`
		Message   json.RawMessage `json:"MESSAGE"`
	}
	if json.Unmarshal(line, &record) != nil {
		return e, false
	}
	e = Entry{At: time.UnixMicro(record.Micros), Cursor: record.Cursor, PID: record.PID, Kind: Printed}
	if json.Unmarshal(record.Message, &e.Text) != nil {
		var raw []byte // a text with control characters or invalid UTF-8 comes as a list of numbers
		_ = json.Unmarshal(record.Message, &raw)
		e.Text = string(raw)
	}
	e.Text = strings.TrimSuffix(e.Text, "\n") // a logger that writes to the journal's socket leaves it there
	if e.PID == 1 {
		e.Kind, ok = kindsOfSystemd[record.MessageID]
		if e.Kind == Stop { // systemd's text already names the next build
			e.Text = "Stopped."
		}
		return e, ok
	}
	if head := nodeLineHead.FindStringSubmatch(e.Text); head == nil || head[1] != node {
		return e, true
	}
	ok = e.readNodeLine()
	return e, ok
}

// nodeLineHead matches how each line of a node's logger begins, and captures the node's id. All other lines are the
// program's, whatever their format.
var nodeLineHead = regexp.MustCompile(
	`^\{"level":"\w+","ts":"[^"]+",(?:"logger":"[^"]*",)?"msg":"(?:[^"\\]|\\.)*","node":"([^"]*)"`)

// readNodeLine turns the JSON of the node's logger into words. It reports whether the line is wanted.
func (e *Entry) readNodeLine() bool {
	var fields map[string]json.RawMessage
	var head struct{ Level, Logger, Msg string }
	text := []byte(e.Text)
	if json.Unmarshal(text, &fields) != nil || json.Unmarshal(text, &head) != nil {
		return true // journald has split a very long line
	}
	words := []string{strings.ToUpper(head.Level), head.Msg}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		if !slices.Contains([]string{"level", "ts", "logger", "msg", "node", "bot"}, name) {
			words = append(words, name+"="+string(fields[name]))
		}
	}
	e.Text = strings.Join(words, " ")
	if head.Logger == ProgramLogger {
		e.Kind = Logged
		return true
	}
	e.Kind = Warning
	return head.Level != "debug" && head.Level != "info"
}
