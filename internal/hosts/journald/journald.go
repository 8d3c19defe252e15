// Package journald reads what a node's service has printed, from the journal of its host, over ssh. A bot in Go is its
// node, so only that journal has all of its output: also what it prints before the node starts, and when it crashes.
package journald

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"iter"
	"strings"
	"time"

	"github.com/botnode/botnode/internal/hosts/instance"
	"github.com/botnode/botnode/internal/hosts/ssh"
)

// maxRecord bounds the JSON of one entry. journald splits lines at 48 KiB.
const maxRecord = 4 << 20

// Query selects entries of the bot that has an instance now.
type Query struct {
	Host     ssh.Host
	Instance instance.Instance
	// Node is the id of the service's node, by which its own lines are recognized.
	Node string
	// Since and Until may be zero.
	Since, Until time.Time
	// After is the Cursor of the entry after which to begin, or "". It replaces Since.
	After       string
	NewestFirst bool
	Follow      bool
}

func (q *Query) args() []string {
	args := []string{q.Instance.SettingsDir(), "--unit", q.Instance.Name()}
	if q.After != "" {
		args = append(args, "--after-cursor", q.After)
	} else if !q.Since.IsZero() {
		args = append(args, "--since", timeArg(q.Since))
	}
	if !q.Until.IsZero() {
		args = append(args, "--until", timeArg(q.Until))
	}
	if q.NewestFirst {
		args = append(args, "--reverse")
	}
	if q.Follow { // without --merge, newer versions leave out what was printed before the last boot
		args = append(args, "--follow", "--merge", "--lines=all")
	}
	return args
}

func timeArg(t time.Time) string {
	return fmt.Sprintf("@%d.%06d", max(t.Unix(), 1), t.Nanosecond()/1000)
}

// script first prints when the bot has got the instance, since the journal keeps the lines of the bots that had it
// before. Versions before 0.6 write no file "since", but they too make the folder anew for each bot.
const script = `printf '\nsince %s\n' "$(cat "$1/since" 2>/dev/null || stat -c %.6W "$1")"
shift
exec journalctl --quiet --no-pager --all --output json --output-fields MESSAGE,MESSAGE_ID,_PID "$@"`

// Read yields the entries that a bot's author cares about: see parse. An error ends the sequence.
func Read(ctx context.Context, q Query) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		ctx, cancel := context.WithCancel(ctx)
		output, toOutput := io.Pipe()
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			err := ssh.Run(ctx, q.Host, ssh.Script{Text: script, Args: q.args(), Root: true, Stdout: toOutput})
			toOutput.CloseWithError(err)
		}()
		defer func() {
			cancel()
			_ = output.Close()
			<-ended
		}()
		records := bufio.NewScanner(output)
		records.Buffer(nil, maxRecord)
		var since time.Time
		for records.Scan() {
			if seconds, ok := bytes.CutPrefix(records.Bytes(), []byte("since ")); ok {
				sinceEpoch, _ := time.ParseDuration(strings.Replace(string(seconds), ",", ".", 1) + "s") // 0 if unknown
				since = time.Unix(0, 0).Add(sinceEpoch)
			}
			if entry, ok := parse(records.Bytes(), q.Node); ok && !entry.At.Before(since) && !yield(entry, nil) {
				return
			}
		}
		if err := records.Err(); err != nil {
			yield(Entry{}, err)
		}
	}
}
