//go:build workers && linux

package workers

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
)

// call is one call of a listener.
type call struct {
	pid         int
	at          time.Time
	kind, guild string
	// text is the kind, the guild and the arguments. No two events of the load have the same.
	text string
}

// recording is a file that bots append their calls to.
type recording struct {
	path   string
	offset int64
	calls  []call
}

// read returns all calls so far.
func (r *recording) read() []call {
	f, err := os.Open(r.path)
	if err != nil {
		return nil // no bot has started yet
	}
	defer func() { _ = f.Close() }()
	lines := bufio.NewReader(io.NewSectionReader(f, r.offset, 1<<40))
	for {
		line, err := lines.ReadString('\n')
		if err != nil {
			return r.calls
		}
		r.offset += int64(len(line))
		r.calls = append(r.calls, parseCall(line))
	}
}

func parseCall(line string) call {
	fields := strings.SplitN(strings.TrimSpace(line), " ", 5)
	pid, _ := strconv.Atoi(fields[0])
	at, _ := strconv.ParseInt(fields[1], 10, 64)
	return call{pid, time.UnixMicro(at), fields[2], fields[3], strings.Join(fields[2:], " ")}
}

// has returns nil if a process, or any for 0, has made a call of a kind.
func (r *recording) has(kind string, pid int) error {
	if slices.ContainsFunc(r.read(), func(c call) bool { return c.kind == kind && (pid == 0 || c.pid == pid) }) {
		return nil
	}
	return fmt.Errorf("no call of kind %s in %s", kind, r.path)
}

// mentions returns nil if a call has a text in it.
func (r *recording) mentions(text string) error {
	for _, c := range slices.Backward(r.read()) {
		if strings.Contains(c.text, text) {
			return nil
		}
	}
	return fmt.Errorf("no call with %s in %s", text, r.path)
}

// verdict is how a bot's calls differ from those of an undisturbed copy.
type verdict struct {
	missing []call // only the undisturbed copy made them
	wrong   []call // only the bot made them
	early   []call // a process made them before the call for an earlier event of their guild
	repeats []call
}

// compare judges calls by those of an undisturbed copy.
func compare(undisturbed, calls []call) (v verdict) {
	place := map[string]int{}
	for i, c := range undisturbed {
		place[c.text] = i
	}
	type stream struct {
		pid   int
		guild string
	}
	made, last := map[string]bool{}, map[stream]call{}
	for _, c := range calls {
		i, known := place[c.text]
		previous, follows := last[stream{c.pid, c.guild}]
		switch {
		case c.kind == "ready": // each process has its own
		case !known:
			v.wrong = append(v.wrong, c)
		case made[c.text]:
			v.repeats = append(v.repeats, c)
		case follows && place[previous.text] > i:
			v.early = append(v.early, previous)
		}
		made[c.text] = true
		if known && c.kind != "guild_join" { // discord.py calls that when it has the members
			last[stream{c.pid, c.guild}] = c
		}
	}
	for _, c := range undisturbed {
		if !made[c.text] {
			v.missing = append(v.missing, c)
		}
	}
	return v
}

// err describes all differences but repeats, or is nil.
func (v verdict) err() error {
	if len(v.missing)+len(v.wrong)+len(v.early) == 0 {
		return nil
	}
	return fmt.Errorf("missing: %s\nwrong: %s\nout of order: %s",
		describe(v.missing), describe(v.wrong), describe(v.early))
}

// undone counts the events whose listener wasn't called, or hasn't answered its question.
func (v verdict) undone(questions []question) int {
	events := len(v.missing)
	for _, q := range questions {
		isOfQuestion := func(c call) bool { return c.kind == "message" && strings.Contains(c.text, q.id.String()) }
		if q.isUnanswered() && !slices.ContainsFunc(v.missing, isOfQuestion) {
			events++
		}
	}
	return events
}

// errBeyond is err for a bot of which so many events were interrupted. It also checks the answers to the questions.
func (v verdict) errBeyond(interrupted int, questions []question) error {
	if undone := v.undone(questions); undone > interrupted {
		tooMany := fmt.Errorf("%d events were left undone, and %d may be", undone, interrupted)
		return errors.Join(tooMany, v.err(), shown(questions, 1))
	}
	v.missing = nil
	return errors.Join(v.err(), shownUnlessInterrupted(questions, 1, interrupted))
}

// describe counts calls by kind, and shows the first of each.
func describe(calls []call) string {
	counts, examples := map[string]int{}, ""
	for _, c := range calls {
		if counts[c.kind]++; counts[c.kind] == 1 {
			examples += fmt.Sprintf("\n\t%s process %d: %s", c.at.Format(time.StampMilli), c.pid, c.text)
		}
	}
	return fmt.Sprint(counts, examples)
}
