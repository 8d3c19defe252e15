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

	"github.com/gorilla/websocket"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/worker/link"
)

// retryAfter is the wait before a node that isn't ready is asked again, as in the add-ons.
const retryAfter = 200 * time.Millisecond

// Event is an event that the node has given the process to run.
type Event struct {
	Type string
	Data json.RawMessage
	// Key is the same in each run of the event.
	Key      string
	position uint64
	library  *library
}

// Listener handles an event, on a goroutine of its own. An error stands for an exception that the library catches.
type Listener func(*Event) error

// library is a logged-in client with its add-on. It knows only the modes of a copy that runs alone.
type library struct {
	*Process
	listener Listener
	link     *link.Conn
	gateway  *websocket.Conn

	// The node wants to be told when an event in confirm begins, and when an event in pace is idle.
	confirm, pace map[uint64]bool
	held          map[uint64]*Event
}

// payload is a message of the gateway, with what the node adds for an add-on.
type payload struct {
	Op int             `json:"op"`
	T  string          `json:"t"`
	D  json.RawMessage `json:"d"`
}

// Serve logs in, and has the listener handle the events. As an add-on does, it ends the process with the code 1 when
// a connection to the node ends. It doesn't return.
func (p *Process) Serve(intents discord.Intents, listener Listener) {
	l := &library{
		Process: p, listener: listener,
		confirm: map[uint64]bool{}, pace: map[uint64]bool{}, held: map[uint64]*Event{},
	}
	if l.openLink() == nil && l.logIn(intents) == nil {
		l.readGateway()
	}
	p.Exit(1)
}

func (l *library) host() string { return strings.TrimPrefix(l.url, "http://") }

func (l *library) openLink() error {
	for l.link == nil {
		l.awaitTurn()
		conn, err := l.dial(l.life, "tcp", l.host())
		if err != nil {
			return err
		}
		l.link, err = link.Open(conn, l.host(), link.PathAddon, l.key)
		refusal, refused := errors.AsType[*link.RefusedError](err)
		if refused && refusal.Status == http.StatusServiceUnavailable {
			l.Sleep(retryAfter)
		} else if err != nil {
			return err
		}
	}
	l.report(link.Message{Op: link.OpHello, Library: "script", Confirms: true})
	if _, err := l.link.Receive(0); err != nil {
		return err
	}
	l.Go(func() {
		for {
			if _, err := l.link.Receive(0); err != nil {
				l.Exit(1)
			}
		}
	})
	return nil
}

// PrintFor is Print in the listener of an event.
func (p *Process) PrintFor(e *Event, stream, text string) {
	p.Print(stream, text)
	e.library.report(link.Message{Op: link.OpPrinted, Event: e.position, Stream: stream, Text: text})
}

// report sends a message on the link. The link's reader notices a failure.
func (l *library) report(m link.Message) {
	l.awaitTurn()
	_ = l.link.Send(m)
}

func (l *library) logIn(intents discord.Intents) (err error) {
	l.awaitTurn()
	dialer := websocket.Dialer{NetDialContext: l.dial}
	var response *http.Response
	l.gateway, response, err = dialer.DialContext(l.life, "ws://"+l.host()+"/?v=10", nil)
	if err != nil {
		return err
	}
	_ = response.Body.Close() // it is empty
	var hello struct {
		D struct {
			IntervalMS int64 `json:"heartbeat_interval"`
		} `json:"d"`
	}
	if err := l.gateway.ReadJSON(&hello); err != nil {
		return err
	}
	l.awaitTurn()
	identify := map[string]any{"token": l.key, "intents": intents}
	if err := l.gateway.WriteJSON(map[string]any{"op": discord.OpIdentify, "d": identify}); err != nil {
		return err
	}
	l.Go(func() {
		for {
			l.Sleep(time.Duration(hello.D.IntervalMS) * time.Millisecond)
			_ = l.gateway.WriteJSON(map[string]any{"op": discord.OpHeartbeat, "d": nil}) // the reader notices a failure
		}
	})
	return nil
}

// readGateway returns when the connection has ended.
func (l *library) readGateway() {
	missingGuilds := 0
	for {
		var m payload
		if l.gateway.ReadJSON(&m) != nil || m.Op == int(discord.OpReconnect) || m.Op == int(discord.OpInvalidSession) {
			return
		}
		l.awaitTurn()
		isAboutGuild := m.T == discord.EventGuildCreate || m.T == discord.EventGuildDelete
		switch {
		case m.T == discord.EventReady:
			var ready struct{ Guilds []struct{} }
			_ = json.Unmarshal(m.D, &ready) // the node has encoded it
			missingGuilds = len(ready.Guilds)
			l.reportReadyIf(missingGuilds == 0)
		case missingGuilds > 0 && isAboutGuild:
			// A guild that is unavailable comes as its deletion.
			missingGuilds--
			l.reportReadyIf(missingGuilds == 0)
		case m.T == "BOTNODE":
			l.obey(m.D)
		case m.T != "":
			l.receive(m)
		}
	}
}

func (l *library) reportReadyIf(hasAllGuilds bool) {
	if hasAllGuilds {
		l.report(link.Message{Op: link.OpReady, Shards: []int{0}})
	}
}

// obey carries out an order that has come among the events.
func (l *library) obey(data json.RawMessage) {
	var order struct{ Run, Drop, Confirm, Pace []uint64 }
	_ = json.Unmarshal(data, &order) // the node has encoded it
	for _, position := range order.Confirm {
		l.confirm[position] = true
	}
	for _, position := range order.Pace {
		l.pace[position] = true
	}
	for _, position := range order.Drop {
		delete(l.held, position)
	}
	for _, position := range order.Run {
		if e := l.held[position]; e != nil {
			delete(l.held, position)
			l.run(e)
		}
	}
}

func (l *library) receive(m payload) {
	var marked struct {
		Botnode struct {
			Pos       uint64
			Key, Mode string
		}
	}
	_ = json.Unmarshal(m.D, &marked) // what isn't an object has no mark
	mark := marked.Botnode
	e := &Event{Type: m.T, Data: m.D, Key: mark.Key, position: mark.Pos}
	switch mark.Mode {
	case "run":
		l.run(e)
	case "hold":
		l.held[e.position] = e
	}
}

func (l *library) run(e *Event) {
	e.library = l
	if l.confirm[e.position] {
		l.report(link.Message{Op: link.OpBegan, Event: e.position})
	}
	paced := l.pace[e.position]
	l.Go(func() {
		done := link.Message{Op: link.OpDone, Events: []uint64{e.position}}
		if err := l.listener(e); err != nil {
			l.report(link.Message{Op: link.OpError, Event: e.position, Why: err.Error()})
			done.Failed = 1
		}
		if paced {
			l.report(link.Message{Op: link.OpIdle, Events: done.Events})
		}
		l.report(done)
	})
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
	request.Header.Set(link.HeaderEvent, strconv.FormatUint(e.position, 10))
	p.awaitTurn()
	defer p.awaitTurn()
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
