package controller

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/deferral"
	"github.com/botnode/botnode/internal/jsonscan"
	"github.com/botnode/botnode/worker/protocol"
)

// answering is a request of a copy or a client that has an interaction's token. It goes by that token, and not by
// the event that the request names: a command's listener may await a click, and answer that.
type answering struct {
	Request
	host *Host
	copy *Copy // nil for a client
	late *rest.Late
}

// sendWithToken sends a request whose route has a token of its own.
func (h *Host) sendWithToken(r Request, c *Copy, send sender) (*http.Response, error) {
	api, segments := splitPath(r)
	application, _ := discord.ParseSnowflake(segments[2]) // else Discord refuses the request
	known := deferral.Interaction{Application: application, Token: segments[3]}
	release, err := h.answering.Enter(r.Context(), known.Token)
	if err != nil {
		return nil, err
	}
	x := answering{r, h, c, h.newLate(r.Client.Bot, api, known, send)}
	if c == nil && x.late.Record.Type != 0 { // its last request may have gone to another node
		if err := x.reload(r.Context()); err != nil {
			release()
			return nil, err
		}
	}
	if r.Route.Callback() {
		defer release()
		return x.callback()
	}
	if x.late.Record.Unfilled {
		defer release()
	} else {
		release()
	}
	return x.late.Forward(r.Request)
}

// reload reads the record as the cluster has committed it.
func (x answering) reload(ctx context.Context) error {
	if err := retry(ctx, x.host.o.Backend.Sync); err != nil {
		return fmt.Errorf("%w: %w", rest.ErrMemory, err)
	}
	x.late.Record = x.host.record(x.Client.Bot, x.late.Token)
	return nil
}

// callback sends an interaction's first answer. That outlasts the process that sends it.
func (x answering) callback() (res *http.Response, err error) {
	h := x.host
	var in *protocol.Interaction
	h.viewLocked(func(s *fsm.State) { in = h.rules.Interaction(s, x.Client.Bot, x.late.Token) })
	if in == nil {
		return x.late.Send(x.Request.Request)
	}
	x.late.Interaction = in.Interaction
	first, err := rest.ReadFirstAnswer(x.Request.Request)
	if err != nil {
		return nil, err
	}
	var a protocol.Answer
	h.viewLocked(func(s *fsm.State) {
		a = h.rules.BeginAnswer(s, in, first.Type, first.Private)
		if x.copy != nil && first.Interactive {
			x.copy.rules.WroteAnswer(in, first.Type, first.CustomID)
		}
	})
	h.wake.raise()
	defer h.input(func() { h.rules.EndAnswer(in, a, err == nil && res != nil && res.StatusCode/100 == 2) })

	ctx, cancel := context.WithTimeout(context.WithoutCancel(x.Context()), deferral.DeliverWithin)
	defer cancel()
	defer context.AfterFunc(h.ctx, cancel)()
	if x.copy == nil {
		return x.answer(ctx, first, protocol.Answer{Only: !x.late.Record.Answered})
	}
	return x.answer(ctx, first, a)
}

// answer gives the program a success even if a node or an earlier run has answered first, or its listener would end
// there. A listener that answers twice gets Discord's error.
func (x answering) answer(ctx context.Context, first *rest.FirstAnswer, a protocol.Answer) (*http.Response, error) {
	if a.Only && x.late.Record.Outcome == deferral.Accepted {
		return x.late.Deliver(ctx, first, x.host.o.Backend.Wall())
	}
	res, code, err := x.sendAsIs(ctx)
	compares := a.Repeated && x.copy.matchesByContent()
	switch {
	case err != nil, !a.Only:
		return res, err
	case res.StatusCode/100 == 2 && compares && res.Header.Get(rest.HeaderReplayed) != "":
		return res, x.late.Replayed(ctx, first)
	case code != rest.CodeAcknowledged && code != rest.CodeUnknownInteraction:
		return res, nil
	}
	if err := x.reload(ctx); err != nil {
		return nil, err
	}
	r := x.late.Record
	answered := code == rest.CodeAcknowledged || a.Reached || r.Outcome == deferral.Preceded
	switch {
	case r.MayBeDeferred(), answered && compares:
		return x.late.Deliver(ctx, first, x.host.o.Backend.Wall())
	case answered && x.copy != nil:
		return x.late.Pretend(ctx, first)
	}
	return res, nil
}

// callbackTimeout bounds one request to the callback route.
const callbackTimeout = 10 * time.Second

// sendAsIs sends the first answer, and returns Discord's error code too.
func (x answering) sendAsIs(ctx context.Context) (res *http.Response, code int64, err error) {
	if x.copy != nil {
		bounded, cancel := context.WithTimeout(rest.Safe(ctx), callbackTimeout)
		defer cancel()
		ctx = bounded
	}
	res, body, err := sendAndRead(x.late.Send, x.WithContext(ctx))
	code, _ = jsonscan.Int(jsonscan.Get(body, "code"))
	return res, code, err
}

// splitPath returns the API's URL, and the segments of the route that follows it, of which the first is empty.
func splitPath(r Request) (api string, segments []string) {
	all := strings.Split(r.URL.Path, "/")
	n := max(len(all)-strings.Count(r.Route.Template, "/"), 0)
	return r.URL.Scheme + "://" + r.URL.Host + strings.Join(all[:n], "/"), append([]string{""}, all[n:]...)
}
