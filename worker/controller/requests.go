package controller

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"strings"

	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/pause"
	"github.com/botnode/botnode/proxy/api"
	"github.com/botnode/botnode/shard"
)

// Send implements api.Workers.
func (h *Host) Send(r api.WorkerRequest) (*http.Response, error) {
	c := h.Copy(r.Client)
	if c == nil {
		return nil, api.ErrWorkerStopped
	}
	return c.sendRecorded(r)
}

func (c *Copy) sendRequest(r api.WorkerRequest) (*http.Response, error) {
	pos, _ := strconv.ParseUint(r.Event, 10, 64) // a late request, or one without a number, belongs to no event
	x := &request{WorkerRequest: r, copy: c}
	if err := x.admit(pos); err != nil {
		return nil, err
	}
	switch {
	case x.event == nil:
		return x.send(r.Context())
	case r.Route.Callback():
		return x.callback()
	}
	// The next copy needn't wait for a request that waits for a limit. The caller's context releases this one.
	ctx, cancel := context.WithCancel(r.Context())
	defer context.AfterFunc(c.serving, cancel)()
	res, err := x.send(ctx)
	if err == nil && r.Method == http.MethodDelete && res.StatusCode == http.StatusNotFound && x.again {
		return success(res, nil), nil
	}
	return res, err
}

// request is a request of a copy.
type request struct {
	api.WorkerRequest
	copy    *Copy
	event   *event // nil if it belongs to none that is running
	attempt *rest.Attempt
	again   bool // see requests
}

// admit finds the request's event.
func (x *request) admit(pos uint64) error {
	c := x.copy
	c.mu.Lock()
	defer c.mu.Unlock()
	c.contacted = true
	i, ok := c.find(pos)
	if !ok {
		x.attempt = rest.NewAttempt(rest.AttemptOptions{Bot: c.ref.Bot, Gate: x.gate})
		return nil
	}
	e := c.open[i]
	if c.end != nil {
		e.refused = true
		return api.ErrWorkerStopped
	}
	if e.attempt == nil {
		e.attempt = rest.NewAttempt(rest.AttemptOptions{
			Bot: c.ref.Bot, SID: e.Stream(), Seq: uint64(e.S), Handler: fsm.ConsumerHandler + c.ref.Consumer,
			Event: e.Pos, Gate: x.gate, ReplaceNonces: true,
		})
	}
	x.event, x.attempt, x.again = e, e.attempt, e.again
	return nil
}

// gate returns why the request must not write now, or nil.
func (x *request) gate() error {
	c := x.copy
	if !c.supervisor.fresh() {
		return shard.ErrNotFresh
	}
	consumer := c.host.consumer(c.ref)
	me, there := consumer.Copy(c.id)
	switch {
	case !there, me.Crashed, x.event != nil && c.serving.Err() != nil:
		return api.ErrWorkerStopped
	case me.Standby && !me.Serves() && c.isStandby() && !registersCommands(x.Route):
		return api.ErrStandby
	}
	return nil
}

// registersCommands is true for what bots do before they log in.
func registersCommands(r rest.Route) bool {
	return strings.HasPrefix(r.Template, "/applications/") && strings.Contains(r.Template, "/commands")
}

// send sends the request. While the node isn't fresh it waits: an error would end the listener, and with it the event.
func (x *request) send(ctx context.Context) (res *http.Response, err error) {
	defer func() {
		if err != nil && x.event != nil && x.copy.serving.Err() != nil {
			x.copy.mu.Lock()
			defer x.copy.mu.Unlock()
			x.event.refused, err = true, api.ErrWorkerStopped
		}
	}()
	if !x.Named { // a key of the program's own takes the place of the event's
		ctx = rest.WithAttempt(ctx, x.attempt)
	}
	for req := x.WithContext(ctx); ; {
		if err := x.awaitGate(ctx); err != nil {
			return nil, err
		}
		res, err = x.Next.RoundTrip(req)
		if !errors.Is(err, shard.ErrNotFresh) || req.GetBody == nil && req.Body != http.NoBody {
			return res, err
		}
		if err := pause.For(ctx, retryAfter); err != nil {
			return nil, err
		}
		req = x.WithContext(ctx)
		if req.GetBody != nil {
			req.Body, _ = req.GetBody() // it is in memory
		}
	}
}

// awaitGate waits until the node is fresh, and returns why the request is refused then.
func (x *request) awaitGate(ctx context.Context) (err error) {
	if x.Method == http.MethodGet || x.Method == http.MethodHead {
		return nil
	}
	timeout := pause.Poll(ctx, retryAfter, func() bool {
		err = x.gate()
		return !errors.Is(err, shard.ErrNotFresh)
	})
	if timeout != nil {
		return timeout
	}
	return err
}
