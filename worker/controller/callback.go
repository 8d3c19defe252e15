package controller

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/deferral"
	"github.com/botnode/botnode/internal/jsonscan"
	"github.com/botnode/botnode/internal/pause"
	"github.com/botnode/botnode/worker/protocol"
)

// answering is a request of a copy or a client that has an interaction's token. It goes by that token, and not by
// the event that the request names: a command's listener may await a click, and answer that.
type answering struct {
	Request
	host *Host
	copy *Copy // nil for a client
	late *rest.Late

	in       *protocol.Interaction // nil if this node doesn't know it
	answered bool                  // a first answer has succeeded at this node
	defers   bool                  // the nodes defer the bot's interactions
}

// sendWithToken sends a request whose route has a token of its own.
func (h *Host) sendWithToken(r Request, c *Copy, send sender) (*http.Response, error) {
	api, segments := splitPath(r)
	id, _ := discord.ParseSnowflake(segments[2]) // a callback's is the interaction's
	known := deferral.Interaction{Application: id, Token: segments[3]}
	release, err := h.answering.Enter(r.Context(), known.Token)
	if err != nil {
		return nil, err
	}
	release = sync.OnceFunc(release)
	defer release()
	x := &answering{Request: r, host: h, copy: c, late: h.newLate(r.Client.Bot, api, known, send)}
	x.late.Shared, x.late.ByOrder = c == nil, c != nil && !c.matchesByContent()
	x.read()
	switch {
	case c == nil && !x.defers && x.late.Record.Type == 0, r.Route.Callback() && r.Method != http.MethodPost:
		release()
		return send(r.Request)
	case r.Route.Callback():
		return x.callback(id)
	}
	if err := x.updateRecord(); err != nil {
		return nil, err
	}
	if !x.late.Record.Unfilled {
		release()
	}
	return x.late.Forward(r.Request)
}

// read takes what this node knows of the interaction.
func (x *answering) read() {
	var deferred bool
	x.host.viewLocked(func(s *fsm.State) {
		x.in = x.host.rules.Interaction(s, x.Client.Bot, x.late.Token)
		x.answered = x.in != nil && x.in.Answered()
		deferred = x.in != nil && x.in.WasDeferred()
		if b := s.Bot(x.Client.Bot); b != nil {
			worker, _ := b.Consumer(fsm.WorkerConsumer)
			x.defers = worker.Defers || b.AnyClientKey(fsm.RightDefer)
		}
	})
	x.late.Record = x.host.record(x.Client.Bot, x.late.Token)
	x.late.Record.Answered = x.late.Record.Answered || x.answered
	if deferred && x.late.Record.Rev == 0 { // the bound has dropped it, and with it any redirection
		x.late.Record = deferral.Record{Type: deferral.Deferred, Outcome: deferral.Unclear}
	}
}

// updateRecord makes sure of the record before a request to the webhook. A client's last request may have gone to a
// node that is ahead of this one, and without its redirection a private text would overwrite the clicked message.
func (x *answering) updateRecord() error {
	if x.copy != nil || x.late.Record.AnsweredInTime() || !x.Route.Interaction && x.in == nil {
		return nil
	}
	if err := x.reload(x.Context()); err != nil {
		return err
	}
	x.await(x.Context(), func(r *deferral.Record) bool { return !r.InDoubt() })
	return nil
}

// outcomeWait is the time that another node gets to commit what Discord has told it.
const outcomeWait = time.Second

// await reads the record until it is settled, or outcomeWait is over.
func (x *answering) await(ctx context.Context, settled func(*deferral.Record) bool) {
	ctx, cancel := context.WithTimeout(ctx, outcomeWait)
	defer cancel()
	for !settled(&x.late.Record) && pause.For(ctx, protocol.RetryAfter) == nil {
		x.read()
	}
}

// reload reads the record as the cluster has committed it.
func (x *answering) reload(ctx context.Context) error {
	if err := retry(ctx, x.host.o.Backend.Sync); err != nil {
		return fmt.Errorf("%w: %w", rest.ErrMemory, err)
	}
	x.read()
	return nil
}

// callback sends an interaction's first answer. That outlasts the process that sends it.
func (x *answering) callback(id discord.Snowflake) (res *http.Response, err error) {
	h := x.host
	mayBeDeferred := h.o.Backend.Wall().Sub(id.Time()) >= deferral.Earliest
	if x.in == nil && x.copy == nil && mayBeDeferred { // this node may lag
		if err := x.reload(x.Context()); err != nil {
			return nil, err
		}
	}
	in := x.in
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
			x.copy.worker.WroteAnswer(in, first.Type, first.CustomID)
		}
	})
	h.wake.raise()
	defer h.input(func() { h.rules.EndAnswer(in, a, err == nil && res != nil && res.StatusCode/100 == 2) })

	ctx, cancel := context.WithTimeout(context.WithoutCancel(x.Context()), deferral.DeliverWithin)
	defer cancel()
	defer context.AfterFunc(h.ctx, cancel)()
	if x.copy == nil {
		return x.answer(ctx, first, protocol.Answer{Only: !x.late.Record.AnsweredInTime()})
	}
	return x.answer(ctx, first, a)
}

// answer gives the program a success even if a node or an earlier run has answered first, or its listener would end
// there. A listener that answers twice gets Discord's error.
func (x *answering) answer(ctx context.Context, first *rest.FirstAnswer, a protocol.Answer) (*http.Response, error) {
	if a.Only && x.late.Record.Outcome == deferral.Accepted {
		return x.late.Deliver(ctx, first, x.host.o.Backend.Wall())
	}
	res, code, err := x.sendAsIs(ctx)
	compares := a.Repeated && !x.late.ByOrder
	switch {
	case err != nil, !a.Only:
		return res, err
	case res.StatusCode/100 == 2 && compares && res.Header.Get(rest.HeaderReplayed) != "":
		return res, x.late.Replayed(ctx, first)
	case !rest.RefusesLateAnswer(int(code)):
		return res, nil
	}
	if err := x.reload(ctx); err != nil {
		return nil, err
	}
	// Discord may refuse this answer before it shows the deferral's message.
	x.await(ctx, func(r *deferral.Record) bool { return !r.InDoubt() || r.Outcome != deferral.Unsent })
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
func (x *answering) sendAsIs(ctx context.Context) (res *http.Response, code int64, err error) {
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
