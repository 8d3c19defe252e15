package discordcheck

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/tidwall/gjson"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/gateway"
	"github.com/botnode/botnode/fsm"
)

// gatewayError describes what Discord's gateway did instead of sending the awaited event.
type gatewayError struct {
	what    string
	invalid bool // Discord has said that the session can't be resumed
}

func (e gatewayError) Error() string { return e.what }

var (
	errSilent = gatewayError{what: "nothing arrived in time"}
	// The following errors may occur at any time, so they contradict no assumption.
	errReconnect = errors.New("the gateway asked for a reconnect (op 7)")
	errLost      = errors.New("the gateway connection ended")
)

// event is a dispatch that a connection has read.
type event struct {
	seq         int64
	kind        string
	fingerprint uint64
	data        gjson.Result
	at          time.Time
}

type matcher func(event) bool

func ofKind(kind string) matcher { return func(e event) bool { return e.kind == kind } }

func about(kind, id string) matcher {
	return func(e event) bool { return e.kind == kind && e.data.Get("id").Str == id }
}

// received is what a connection has reported so far.
type received struct {
	events   []event // only appended to
	caughtUp bool
	ended    error // the first reason why no more events are expected
}

// conn is a gateway connection that records what it reads.
type conn struct {
	*gateway.Conn
	changed chan struct{} // capacity 1
	done    chan struct{} // closed when Run has returned

	mu  sync.Mutex // guards got
	got received
}

func dial(ctx context.Context, o gateway.Options) (c *conn, err error) {
	c = &conn{changed: make(chan struct{}, 1), done: make(chan struct{})}
	o.Sink = c
	if c.Conn, err = gateway.Dial(ctx, o); err != nil {
		return nil, err
	}
	go func() {
		defer close(c.done)
		c.Run()
	}()
	return c, nil
}

func (c *conn) received() received {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.got
}

func (c *conn) update(change func(*received)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change(&c.got)
	select {
	case c.changed <- struct{}{}:
	default:
	}
}

func (c *conn) until(ctx context.Context, limit time.Duration, ok func(received) bool) error {
	deadline := time.After(limit)
	for {
		got := c.received()
		if ok(got) {
			return nil
		}
		if got.ended != nil {
			return got.ended
		}
		select {
		case <-c.changed:
		case <-deadline:
			return errSilent
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// await returns the first event that matches, which may have arrived already.
func (c *conn) await(ctx context.Context, limit time.Duration, match matcher) (e event, err error) {
	err = c.until(ctx, limit, func(got received) bool {
		i := slices.IndexFunc(got.events, match)
		if i >= 0 {
			e = got.events[i]
		}
		return i >= 0
	})
	return e, err
}

// heartbeat sends a heartbeat, and waits for Discord's acknowledgement.
func (c *conn) heartbeat(ctx context.Context) error {
	c.update(func(got *received) { got.caughtUp = false })
	c.CatchUp()
	return c.until(ctx, timeout, func(got received) bool { return got.caughtUp })
}

// cut ends the connection as the death of its process would.
func (c *conn) cut() {
	c.Drop()
	<-c.done
}

func (c *conn) end(why error) {
	c.update(func(got *received) { got.ended = cmp.Or(got.ended, why) })
}

// Dispatch implements gateway.Sink.
func (c *conn) Dispatch(d gateway.Dispatch) {
	stored := fsm.Event{Type: d.Type, Raw: d.Data, Deep: d.Deep}
	e := event{
		seq: d.Seq, kind: d.Type, fingerprint: stored.Fingerprint(), data: gjson.ParseBytes(d.Data), at: time.Now(),
	}
	c.update(func(got *received) { got.events = append(got.events, e) })
}

// Closed implements gateway.Sink. It leaves out how.Err, which may quote a payload.
func (c *conn) Closed(how gateway.Closure) {
	if how.Cause != gateway.CauseCloseFrame {
		c.end(fmt.Errorf("%w: %s", errLost, how.Cause))
		return
	}
	c.end(gatewayError{fmt.Sprintf("closed with code %d", how.Code), how.Verdict == discord.VerdictNewSession})
}

// InvalidSession implements gateway.Sink.
func (c *conn) InvalidSession(bool) { c.end(gatewayError{"invalid session (op 9)", true}) }

// Reconnect implements gateway.Sink.
func (c *conn) Reconnect() { c.end(errReconnect) }

// CaughtUp implements gateway.CatchUpSink.
func (c *conn) CaughtUp() { c.update(func(got *received) { got.caughtUp = true }) }

// Hello implements gateway.Sink.
func (*conn) Hello(time.Duration) {}

// Latency implements gateway.Sink.
func (*conn) Latency(time.Duration) {}
