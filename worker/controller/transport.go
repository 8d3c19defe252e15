package controller

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"strings"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/events/jsonscan"
	"github.com/botnode/botnode/shard"
	"github.com/botnode/botnode/worker/protocol"
)

// copyTransport sends to Discord on behalf of one REST request of a copy (a running instance of a worker). It carries
// the program's request, or the requests that rest.Late makes in its place. It adds two things to the bot's transport:
// writes wait while the node is out of contact with its cluster, and messages with components are noted.
type copyTransport struct {
	copy    *Copy
	next    http.RoundTripper // the bot's transport
	event   *protocol.Event   // nil unless the program's request belongs to a running event
	attempt *rest.Attempt

	// These fields describe the program's request, even while another request is sent in its place.
	route             rest.Route
	onlyReads         bool
	hasIdempotencyKey bool
	namesEvent        bool // it has the header link.HeaderEvent, even if that event is finished
}

// RoundTrip implements http.RoundTripper.
func (t *copyTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	mayHaveComponents := mayWriteComponents(req)
	res, err := t.sendWhenFresh(req)
	if err != nil || !mayHaveComponents {
		return res, err
	}
	message, err := bufferBody(res)
	if err != nil {
		return nil, err
	}
	t.noteComponents(message)
	return res, nil
}

// sendWhenFresh sends a request. While the node isn't fresh, which means that no leader has answered it of late, a
// write waits instead of failing: an error would end the program's listener, and its event would count as finished.
func (t *copyTransport) sendWhenFresh(req *http.Request) (*http.Response, error) {
	ctx := req.Context()
	if !t.hasIdempotencyKey { // the program's own key names the request, so the event's attempt must not
		ctx = rest.WithAttempt(ctx, t.attempt)
	}
	req = req.WithContext(ctx)
	for {
		if err := t.awaitMayWrite(ctx); err != nil {
			return nil, err
		}
		if t.copy.endsWithoutCluster() {
			req = req.WithContext(rest.Ungated(ctx))
		}
		// The bot's transport checks again, since the request may wait there for a rate limit.
		res, err := t.next.RoundTrip(req)
		canSendAgain := req.GetBody != nil || req.Body == http.NoBody
		if !errors.Is(err, shard.ErrNotFresh) || !canSendAgain {
			return res, err
		}
		endWait := rest.WaitFor(ctx, rest.ForCluster)
		err = pause.For(ctx, protocol.RetryAfter)
		endWait()
		if err != nil {
			return nil, err
		}
		req = req.WithContext(ctx) // a copy, whose body may be replaced
		if req.GetBody != nil {
			req.Body, _ = req.GetBody() // can't fail: the body is in memory
		}
	}
}

func (c *Copy) endsWithoutCluster() (ends bool) {
	c.host.locked(func() { ends = c.worker.EndsWithoutCluster() })
	return ends
}

// awaitMayWrite waits until the node is fresh. It then returns nil if the copy may write, and else the reason why it
// may not. A request that only reads doesn't wait.
func (t *copyTransport) awaitMayWrite(ctx context.Context) error {
	if t.onlyReads {
		return nil
	}
	defer rest.WaitFor(ctx, rest.ForCluster)()
	var refusal error
	err := pause.Poll(ctx, protocol.RetryAfter, func() bool {
		refusal = t.checkMayWrite()
		return !errors.Is(refusal, shard.ErrNotFresh)
	})
	if err != nil {
		return err
	}
	return refusal
}

// checkMayWrite returns nil if the copy may write to Discord now, and else the reason why it may not.
func (t *copyTransport) checkMayWrite() (err error) {
	h := t.copy.host
	h.locked(func() {
		at := h.moment()
		h.o.Backend.View(func(s *fsm.State) { err = t.copy.worker.Gate(at, s, t.event, registersCommands(t.route)) })
	})
	if errors.Is(err, protocol.ErrNotFresh) {
		return shard.ErrNotFresh // the error that the bot's transport has for the same condition
	}
	return err
}

// registersCommands reports whether a route is for application commands. Bots register those before they log in, so
// even a standby may write there.
func registersCommands(r rest.Route) bool {
	return strings.HasPrefix(r.Template, "/applications/") && strings.Contains(r.Template, "/commands")
}

// mayWriteComponents reports whether a request may send or edit a message with components, such as buttons. It leaves
// out an interaction's callback, whose components beginFirstAnswer notes.
func mayWriteComponents(req *http.Request) bool {
	sendsOrEdits := req.Method == http.MethodPost || req.Method == http.MethodPatch
	if !sendsOrEdits || strings.HasSuffix(req.URL.Path, "/callback") {
		return false
	}
	if req.GetBody == nil {
		return req.Body != http.NoBody // a large upload, which can't be read beforehand
	}
	body, _ := req.GetBody() // can't fail: the body is in memory
	raw, _ := io.ReadAll(body)
	return rest.Interactive(raw)
}

// noteComponents tells the protocol if the message in a response of Discord has components. Clicks on that message
// then go to this copy, even if a newer copy has replaced it.
func (t *copyTransport) noteComponents(message []byte) {
	if !rest.Interactive(message) {
		return
	}
	// For a post in a forum the response is a thread, which has the same id as its first message.
	id := discord.Snowflake(jsonscan.ID(jsonscan.Get(message, "id")))
	t.copy.host.locked(func() {
		t.copy.worker.WroteMessage(id)
		// A request that names no event comes from a periodic job, say. It doesn't show that anybody uses the bot, so a
		// restart needn't wait because of it.
		if t.namesEvent {
			t.copy.worker.NoteMenuUse()
		}
	})
}

// maxResponseBody bounds the bytes that this package reads of a response of Discord.
const maxResponseBody = 1 << 20

// bufferBody reads the body of a response and returns it. The response gets a new body with the same bytes.
func bufferBody(res *http.Response) ([]byte, error) {
	body, err := io.ReadAll(io.LimitReader(res.Body, maxResponseBody))
	_ = res.Body.Close()
	if err != nil {
		return nil, err
	}
	res.Body = io.NopCloser(bytes.NewReader(body))
	return body, nil
}
