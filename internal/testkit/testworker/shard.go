package testworker

import (
	"encoding/json"
	"net/http"
	"time"

	"github.com/gorilla/websocket"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/worker/link"
)

// shard is one of a library's connections to the gateway. One goroutine reads it, and owns the maps.
type shard struct {
	*library
	id       int
	gateway  *websocket.Conn
	loggedIn chan struct{} // closed when READY has come
	// identifiedAt is when it last sent an IDENTIFY.
	identifiedAt time.Time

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

func newShard(l *library, id int) *shard {
	return &shard{
		library: l, id: id, loggedIn: make(chan struct{}),
		confirm: map[uint64]bool{}, pace: map[uint64]bool{}, held: map[uint64]*Event{},
	}
}

// serve logs in, and ends the process when the connection ends. As a library does, it connects again if the node asks
// for that before READY, which a node does while it can't reach its cluster.
func (s *shard) serve(intents discord.Intents) {
	for s.logIn(intents) == nil {
		mayReconnect := s.readGateway()
		if !mayReconnect || s.isLoggedIn() {
			break
		}
		_ = s.gateway.Close()
		s.Sleep(retryAfter)
	}
	s.Exit(1)
}

func (s *shard) isLoggedIn() bool {
	select {
	case <-s.loggedIn:
		return true
	default:
		return false
	}
}

func (s *shard) logIn(intents discord.Intents) (err error) {
	s.awaitTurn()
	dialer := websocket.Dialer{NetDialContext: s.dial}
	var response *http.Response
	s.gateway, response, err = dialer.DialContext(s.life, "ws://"+s.host()+"/?v=10", nil)
	if err != nil {
		return err
	}
	_ = response.Body.Close() // it is empty
	var hello struct {
		D struct {
			IntervalMS int64 `json:"heartbeat_interval"`
		} `json:"d"`
	}
	if err := s.gateway.ReadJSON(&hello); err != nil {
		return err
	}
	s.awaitTurn()
	s.identifiedAt = time.Now()
	identify := map[string]any{"token": s.key, "intents": intents}
	if !s.Shards.IsZero() {
		identify["shard"] = []int{s.id, s.Shards.Total}
	}
	if err := s.gateway.WriteJSON(map[string]any{"op": discord.OpIdentify, "d": identify}); err != nil {
		return err
	}
	gateway := s.gateway
	s.Go(func() {
		for {
			s.Sleep(time.Duration(hello.D.IntervalMS) * time.Millisecond)
			if gateway.WriteJSON(map[string]any{"op": discord.OpHeartbeat, "d": nil}) != nil {
				return // the reader notices the failure
			}
		}
	})
	return nil
}

// readGateway returns when the connection has ended.
func (s *shard) readGateway() (mayReconnect bool) {
	missingGuilds := 0
	for {
		var m payload
		if err := s.gateway.ReadJSON(&m); err != nil {
			return websocket.IsCloseError(err, int(discord.CloseUnknownError))
		}
		if m.Op == int(discord.OpReconnect) || m.Op == int(discord.OpInvalidSession) {
			return true
		}
		s.awaitTurn()
		s.Cache.update(m)
		isAboutGuild := m.T == discord.EventGuildCreate || m.T == discord.EventGuildDelete
		switch {
		case m.T == discord.EventReady:
			s.noteLogin()
			close(s.loggedIn)
			var ready struct{ Guilds []struct{} }
			_ = json.Unmarshal(m.D, &ready) // the node has encoded it
			missingGuilds = len(ready.Guilds)
			s.reportReadyIf(missingGuilds == 0)
		case missingGuilds > 0 && isAboutGuild:
			// A guild that is unavailable comes as its deletion.
			missingGuilds--
			s.reportReadyIf(missingGuilds == 0)
		case m.T == "BOTNODE":
			s.obey(m.D)
		case m.T != "":
			s.receive(m)
		}
	}
}

func (s *shard) reportReadyIf(hasAllGuilds bool) {
	if !hasAllGuilds {
		return
	}
	if s.LoadsFor == 0 {
		s.reportLoaded()
		return
	}
	s.report(link.Message{Op: link.OpReady, Shards: []int{s.id}, Busy: true})
	s.Go(func() {
		s.Sleep(s.LoadsFor)
		s.reportLoaded()
	})
}

func (s *shard) reportLoaded() {
	s.noteLoaded()
	s.report(link.Message{Op: link.OpReady, Shards: []int{s.id}})
}

// obey carries out an order that has come among the events.
func (s *shard) obey(data json.RawMessage) {
	var order struct{ Run, Drop, Confirm, Pace []uint64 }
	_ = json.Unmarshal(data, &order) // the node has encoded it
	for _, position := range order.Confirm {
		s.confirm[position] = true
	}
	for _, position := range order.Pace {
		s.pace[position] = true
	}
	for _, position := range order.Drop {
		delete(s.held, position)
	}
	for _, position := range order.Run {
		if e := s.held[position]; e != nil {
			delete(s.held, position)
			s.run(e)
		}
	}
}

func (s *shard) receive(m payload) {
	var marked struct {
		Botnode struct {
			Pos       uint64
			Key, Mode string
		}
	}
	_ = json.Unmarshal(m.D, &marked) // what isn't an object has no mark
	mark := marked.Botnode
	e := &Event{Type: m.T, Data: m.D, Key: mark.Key, Position: mark.Pos}
	for _, held := range s.held {
		if e.Position != 0 && e.Position < held.Position { // a muted event has no position
			held.HasOvertaken = true
		}
	}
	switch mark.Mode {
	case "run":
		s.run(e)
	case "hold":
		s.held[e.Position] = e
	}
}

func (s *shard) run(e *Event) {
	e.library = s.library
	if s.confirm[e.Position] {
		s.report(link.Message{Op: link.OpBegan, Event: e.Position})
	}
	paced := s.pace[e.Position]
	s.Go(func() {
		done := link.Message{Op: link.OpDone, Events: []uint64{e.Position}}
		if err := s.listener(e); err != nil {
			s.report(link.Message{Op: link.OpError, Event: e.Position, Why: err.Error()})
			done.Failed = 1
		}
		if paced {
			s.report(link.Message{Op: link.OpIdle, Events: done.Events})
		}
		s.report(done)
	})
}
