package admin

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
)

// Init bootstraps a cluster on the node, unless the node already belongs to one.
func (c *Client) Init(ctx context.Context) (InitResult, error) {
	var res InitResult
	err := c.do(ctx, call{method: http.MethodPost, path: "/v1/init"}, &res)
	return res, err
}

// Join makes the node join the cluster of the node at peer. token is a join token, "" where none is
// needed. stage, if not nil, is called at each step.
func (c *Client) Join(ctx context.Context, peer, token string, stage func(string)) (JoinResult, error) {
	req := map[string]string{"peer": peer}
	if token != "" {
		req["token"] = token
	}
	body, err := json.Marshal(req)
	if err != nil {
		return JoinResult{}, err
	}
	r := call{method: http.MethodPost, path: "/v1/join", body: body, accept: "application/x-ndjson"}
	res, err := c.open(ctx, r)
	if err != nil {
		return JoinResult{}, err
	}
	defer func() { _ = res.Body.Close() }()
	lines := json.NewDecoder(res.Body)
	for {
		var l joinLine
		switch err := lines.Decode(&l); {
		case err != nil:
			return JoinResult{}, c.failed(r, err)
		case l.Error != nil:
			return JoinResult{}, l.Error
		case l.Result != nil:
			return *l.Result, nil
		case stage != nil:
			stage(l.Stage)
		}
	}
}

// Leave makes the node hand everything over and leave its cluster.
func (c *Client) Leave(ctx context.Context) error {
	return c.command(ctx, http.MethodPost, "/leave", nil)
}

// Drain sets whether a node is kept free of shards.
func (c *Client) Drain(ctx context.Context, id string, on bool) error {
	method := http.MethodDelete
	if on {
		method = http.MethodPost
	}
	return c.command(ctx, method, "/nodes/"+segment(id)+"/drain", nil)
}

// RemoveNode removes a node that is gone; with force also one that is up.
func (c *Client) RemoveNode(ctx context.Context, id string, force bool) error {
	r := call{method: http.MethodDelete, path: "/v1/nodes/" + segment(id)}
	if force {
		r.query = url.Values{"force": {"true"}}
	}
	return c.do(ctx, r, nil)
}

// SetVoter promotes or demotes a node.
func (c *Client) SetVoter(ctx context.Context, id string, voter bool) error {
	verb := "/demote"
	if voter {
		verb = "/promote"
	}
	return c.command(ctx, http.MethodPost, "/nodes/"+segment(id)+verb, nil)
}

// TransferLeadership moves leadership to a node, "" for any other.
func (c *Client) TransferLeadership(ctx context.Context, to string) error {
	return c.command(ctx, http.MethodPost, "/leader/transfer", target{To: to})
}

// MoveShard moves a shard to a node and pins it there. If to is "", it removes the pin, so that the
// cluster may place the shard again.
func (c *Client) MoveShard(ctx context.Context, id, to string) error {
	return c.command(ctx, http.MethodPost, "/shards/"+segment(id)+"/move", target{To: to, Release: to == ""})
}

// Takeover is MoveShard for all shards of the bot.
func (c *Client) Takeover(ctx context.Context, to string) error {
	return c.command(ctx, http.MethodPost, "/takeover", target{To: to, Release: to == ""})
}

// Configure replaces the bot's configuration if its revision is still rev, and
// returns the new revision.
func (c *Client) Configure(ctx context.Context, rev uint64, config json.RawMessage) (uint64, error) {
	body, err := json.Marshal(BotConfig{Revision: rev, Config: config})
	if err != nil {
		return 0, err
	}
	var out BotConfig
	err = c.do(ctx, call{method: http.MethodPut, path: "/v1/config", body: body}, &out)
	return out.Revision, err
}

// EventsQuery says which events to stream.
type EventsQuery struct {
	From   uint64 // first position; 0 means the next event with Follow, else the oldest retained
	Type   string // only this type
	Guild  string // only this guild
	Follow bool   // keep waiting for new events at the end
}

// ErrStreamBroke means that the node accepted a request for events, and the connection failed later.
var ErrStreamBroke = errors.New("the stream of events broke off")

// StreamEvents calls event for each event, and gap where some are missing, until the stream or ctx
// ends or a callback returns an error. It returns the position to resume from.
func (c *Client) StreamEvents(ctx context.Context, q EventsQuery, event func(Event) error, gap func(Gap) error) (uint64, error) {
	v := url.Values{}
	for name, text := range map[string]string{"type": q.Type, "guild": q.Guild} {
		if text != "" {
			v.Set(name, text)
		}
	}
	if q.From > 0 {
		v.Set("from", number(q.From))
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
	lines.Buffer(nil, maxAnswer)
	lines.Split(wholeLines)
	for lines.Scan() {
		if err := s.line(lines.Text()); err != nil {
			return s.next, err
		}
	}
	if err := lines.Err(); err != nil {
		return s.next, fmt.Errorf("%w: %w", ErrStreamBroke, c.failed(r, err))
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
	id, kind, data := s.id, s.kind, s.data
	s.id, s.kind, s.data = nil, "", ""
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
		return fmt.Errorf("a line of the stream can't be read: %w", err)
	}
	if f == nil {
		return nil
	}
	return f(v)
}
