// Mirror copies a bot's events into a file, a line each, as a model of how to
// keep one's own store in step with a cluster:
//
//	mirror -file events.tsv http://127.0.0.1:7201 http://127.0.0.1:7202 http://127.0.0.1:7203
//
// A line has the position, the kind (event or gap) and the JSON, separated by tabs. The last line
// says where to resume, on any node and after any crash, so no event is lost or duplicated. A gap
// line lists positions that the cluster had already dropped (retain_bytes); only those are missing.
package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"
	"time"
)

func main() {
	path := flag.String("file", "events.tsv", "output file; mirroring resumes after its last line")
	bot := flag.String("bot", "", "bot name, if the cluster runs several")
	flag.Parse()
	err := errors.New("at least one node's admin address is required")
	if flag.NArg() > 0 {
		err = (&mirror{bot: *bot, nodes: flag.Args()}).run(*path)
	}
	fmt.Fprintln(os.Stderr, "mirror:", err) // it never ends by itself
	os.Exit(1)
}

// mirror is the output file and the position that it has reached.
type mirror struct {
	bot   string
	nodes []string
	file  *os.File
	last  uint64 // position of the last line
}

// run reads from one node until its stream ends, then from the next. The process may be killed at
// any time.
func (m *mirror) run(path string) (err error) {
	if m.file, err = os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o644); err != nil {
		return err
	}
	if err := m.resume(); err != nil {
		return err
	}
	for i := 0; ; i++ {
		node := m.nodes[i%len(m.nodes)]
		fmt.Fprintf(os.Stderr, "mirror: reading from %s after position %d\n", node, m.last)
		err := m.read(node)
		if failed := (*writeError)(nil); errors.As(err, &failed) {
			return err
		}
		fmt.Fprintf(os.Stderr, "mirror: %s: %v\n", node, err)
		time.Sleep(100 * time.Millisecond)
	}
}

// resume finds the last complete line, and truncates any partial line after it.
func (m *mirror) resume() error {
	in := bufio.NewReader(m.file)
	whole := int64(0)
	for {
		line, err := in.ReadString('\n')
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return err
		}
		pos, _, _ := strings.Cut(line, "\t")
		if m.last, err = strconv.ParseUint(pos, 10, 64); err != nil {
			return fmt.Errorf("%s: invalid line in the output file: %q", m.file.Name(), line)
		}
		whole += int64(len(line))
	}
	_, err := m.file.Seek(whole, io.SeekStart)
	return errors.Join(err, m.file.Truncate(whole))
}

type writeError struct{ error } // a failed write to the output file

const silence = 40 * time.Second // a live node sends something, if only a keep-alive, within this time

// read copies a node's stream of server-sent events until it breaks off.
func (m *mirror) read(node string) error {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	idle := time.AfterFunc(silence, cancel)
	defer idle.Stop()
	target := node + "/v1/events?from=" + strconv.FormatUint(m.last+1, 10)
	if m.bot != "" {
		target += "&bot=" + url.QueryEscape(m.bot)
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, target, nil)
	if err != nil {
		return err
	}
	if token := os.Getenv("BOTNODE_ADMIN_TOKEN"); token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer func() { _ = res.Body.Close() }()
	in := bufio.NewReader(res.Body)
	if res.StatusCode != http.StatusOK {
		text, _ := in.ReadString('\n')
		return fmt.Errorf("%s %s", res.Status, text)
	}
	var id uint64
	kind := "event"
	data := ""
	for {
		line, err := in.ReadBytes('\n')
		if err != nil {
			return err // drops a partial block, if any
		}
		idle.Reset(silence)
		name, value, _ := strings.Cut(string(bytes.TrimSpace(line)), ": ")
		switch name {
		case "id":
			if id, err = strconv.ParseUint(value, 10, 64); err != nil {
				return err
			}
		case "event":
			kind = value
		case "data":
			data = value
		case "":
			if data != "" { // a block without data is a keep-alive
				if _, err := fmt.Fprintf(m.file, "%d\t%s\t%s\n", id, kind, data); err != nil {
					return &writeError{err}
				}
				m.last = id
			}
			kind = "event"
			data = ""
		}
	}
}
