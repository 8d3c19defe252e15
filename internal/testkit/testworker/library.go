package testworker

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/worker/link"
)

// retryAfter is the wait before a node that isn't ready is asked again, as in the add-ons.
const retryAfter = 200 * time.Millisecond

// Event is an event that the node has given the process to run.
type Event struct {
	Type string
	Data json.RawMessage
	// Key is the same in each run of the event. Unlike AskForKey, reading it tells the node nothing.
	Key string
	// Position is its place in the journal.
	Position uint64
	// HasOvertaken means that it has come in the mode hold, before an older event.
	HasOvertaken bool
	library      *library
}

// Listener handles an event, on a goroutine of its own. An error stands for an exception that the library catches.
type Listener func(*Event) error

// library is a logged-in client with its add-on. It knows only the modes of a copy that runs alone.
type library struct {
	*Process
	listener Listener
	link     *link.Conn
	// These counts change only inside Do.
	shardsLoggedIn, shardsLoaded int
}

// Serve logs in, and has the listener handle the events. As an add-on does, it ends the process with the code 1 when
// a connection to the node ends. It doesn't return.
func (p *Process) Serve(intents discord.Intents, listener Listener) {
	l := &library{Process: p, listener: listener}
	if l.openLink() != nil {
		p.Exit(1)
	}
	ids := p.Shards.IDs
	if p.Shards.IsZero() {
		ids = []int{0}
	}
	// The shards log in one after the other. A second IDENTIFY would wait for a mutex in the node, which would stop the
	// virtual clock.
	for _, id := range ids {
		s := newShard(l, id)
		p.Go(func() { s.serve(intents) })
		select {
		case <-s.loggedIn:
		case <-p.life.Done():
		}
	}
	p.awaitEnd()
}

func (p *Process) host() string { return strings.TrimPrefix(p.url, "http://") }

// connect opens a link at a path, and sends the hello.
func (p *Process) connect(path string, hello link.Message) (opened *link.Conn, err error) {
	for opened == nil {
		p.awaitTurn()
		conn, err := p.dial(p.life, "tcp", p.host())
		if err != nil {
			return nil, err
		}
		opened, err = link.Open(conn, p.host(), path, p.key)
		refusal, refused := errors.AsType[*link.RefusedError](err)
		if refused && refusal.Status == http.StatusServiceUnavailable {
			p.Sleep(retryAfter)
		} else if err != nil {
			return nil, err
		}
	}
	p.awaitTurn()
	return opened, opened.Send(hello)
}

func (l *library) openLink() error {
	opened, err := l.connect(link.PathAddon, link.Message{
		Op: link.OpHello, Library: "script", Confirms: true, Shards: l.Shards.IDs, TotalShards: l.Shards.Total,
	})
	if err != nil {
		return err
	}
	l.link = opened
	welcome, err := l.link.Receive(0)
	if err != nil {
		return err
	}
	if welcome.Copy != 0 {
		l.becomeChild(welcome.Copy)
	}
	l.Go(l.readLink)
	return nil
}

// readLink ends the process when the link ends. A child that is told to stop does what an add-on does at SIGTERM.
func (l *library) readLink() {
	for {
		m, err := l.link.Receive(0)
		switch {
		case err != nil:
			l.Exit(1)
		case m.Op == link.OpStop:
			l.report(link.Message{Op: link.OpLeave})
		case m.Op == link.OpLeft:
			l.awaitTurn() // a paused process doesn't get its signal
			l.end(terminated)
		}
	}
}

// PrintFor is Print in the listener of an event.
func (p *Process) PrintFor(e *Event, stream, text string) {
	p.Print(stream, text)
	e.library.report(link.Message{Op: link.OpPrinted, Event: e.Position, Stream: stream, Text: text})
}

// AskForKey returns the event's key as an add-on does, which tells the node that the program was written for reruns.
func (e *Event) AskForKey() string {
	e.library.report(link.Message{Op: link.OpKeyed})
	return e.Key
}

// report sends a message on the link. The link's reader notices a failure.
func (l *library) report(m link.Message) {
	l.awaitTurn()
	_ = l.link.Send(m)
}

// Request sends a request of an event's listener to Discord's API, once. Any status but a success is an error.
func (p *Process) Request(e *Event, method, path string, body any) error {
	text, err := json.Marshal(body)
	if err != nil {
		return err
	}
	request, err := http.NewRequestWithContext(p.life, method, p.url+"/api/v10"+path, bytes.NewReader(text))
	if err != nil {
		return err
	}
	request.Header.Set("Authorization", "Bot "+p.key)
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set(link.HeaderEvent, strconv.FormatUint(e.Position, 10))
	p.awaitTurn()
	// A node that is killed loses its sockets just before its processes end, within one instant of the virtual clock.
	defer p.Sleep(time.Nanosecond)
	response, err := p.client.Do(request)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	answer, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode >= http.StatusMultipleChoices {
		return fmt.Errorf("%s: %s", response.Status, answer)
	}
	return err
}
