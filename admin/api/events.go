package api

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/botnode/botnode/admin/internal/wire"
)

// Event is one journal entry as GET /v1/events streams it.
type Event struct {
	Pos   uint64          `json:"pos"`
	Bot   string          `json:"bot"`
	Shard int             `json:"shard"`
	Seq   int64           `json:"seq"`
	Type  string          `json:"type"`
	Guild string          `json:"guild_id,omitempty"`
	AtMS  int64           `json:"at_ms"`
	Data  json.RawMessage `json:"data"`
}

// Gap says that events between two positions are not in the stream any more.
type Gap struct {
	From   uint64 `json:"from"` // the first position that is missing
	To     uint64 `json:"to"`   // the last
	Reason string `json:"reason"`
}

// EventsQuery says which events to stream.
type EventsQuery struct {
	From   uint64 // first position; 0 means the next event with Follow, else the oldest retained
	Type   string // only this type
	Guild  string // only this guild
	Follow bool   // keep waiting for new events at the end
}

// ErrStreamBroke means that the node accepted a request for events, and the connection failed later.
var ErrStreamBroke = errors.New("the event stream was interrupted")

// StreamEvents calls event for each event, and gap where some are missing, until the stream or ctx
// ends or a callback returns an error. It returns the position to resume from.
func (c *Client) StreamEvents(
	ctx context.Context, q EventsQuery, event func(Event) error, gap func(Gap) error,
) (uint64, error) {
	v := url.Values{}
	for name, text := range map[string]string{"type": q.Type, "guild": q.Guild} {
		if text != "" {
			v.Set(name, text)
		}
	}
	if q.From > 0 {
		v.Set("from", wire.Number(q.From))
	}
	if !q.Follow {
		v.Set("follow", "0")
	}
	r := call{method: http.MethodGet, path: "/v1/events", query: v, accept: "text/event-stream"}
	res, err := c.open(ctx, r)
	if err != nil {
		return q.From, err
	}
	defer func() { _ = res.Body.Close() }()
	s := sseReader{next: q.From, event: event, gap: gap}
	lines := bufio.NewScanner(res.Body)
	lines.Buffer(nil, maxResponse)
	lines.Split(wholeLines)
	for lines.Scan() {
		if err := s.line(lines.Text()); err != nil {
			return s.next, err
		}
	}
	if err := lines.Err(); err != nil {
		return s.next, fmt.Errorf("%w: %w", ErrStreamBroke, c.transportError(r, err))
	}
	return s.next, nil
}

// wholeLines is bufio.ScanLines without the incomplete line at the end of a broken stream.
func wholeLines(data []byte, _ bool) (int, []byte, error) { return bufio.ScanLines(data, false) }

// sseReader reads a stream of server-sent events line by line.
type sseReader struct {
	next  uint64
	id    *uint64 // id of the current block
	kind  string
	data  string
	event func(Event) error
	gap   func(Gap) error
}

func (s *sseReader) line(text string) (err error) {
	name, value, _ := strings.Cut(text, ": ")
	switch name {
	case "id":
		var id uint64
		id, err = strconv.ParseUint(value, 10, 64)
		s.id = &id
	case "event":
		s.kind = value
	case "data":
		s.data = value
	case "":
		if text == "" {
			err = s.dispatch()
		}
	}
	return err
}

func (s *sseReader) dispatch() error {
	id := s.id
	kind := s.kind
	data := s.data
	s.id = nil
	s.kind = ""
	s.data = ""
	if id != nil {
		defer func() { s.next = *id + 1 }()
	}
	if data == "" {
		return nil
	}
	if kind == "gap" {
		return decodeThen(data, s.gap)
	}
	return decodeThen(data, s.event)
}

func decodeThen[T any](data string, f func(T) error) error {
	var v T
	if err := json.Unmarshal([]byte(data), &v); err != nil {
		return fmt.Errorf("can't decode a line of the event stream: %w", err)
	}
	if f == nil {
		return nil
	}
	return f(v)
}
