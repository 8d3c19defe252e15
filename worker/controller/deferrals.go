package controller

import (
	"context"
	"errors"
	"net/http"

	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/story"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/shard"
	"github.com/botnode/botnode/worker/protocol"
)

// Discord wants a first answer to an interaction within three seconds. If a program is about to miss that, a node
// defers the interaction in its place, and withdraws the deferral if the program never answers. Package protocol
// decides when. This file sends those requests, and keeps the deferral.Record that the cluster has of each deferral.

// isDecisionToDefer reports whether a command makes the first record of an interaction, for a deferral.
func isDecisionToDefer(cmd fsm.Command) bool {
	put, isPut := cmd.(*fsm.PutDeferral)
	return isPut && put.Record.Rev == 0 && put.Record.Type != 0 && put.Record.Notice == deferral.NoNotice
}

// proposeDeferral returns as soon as the leader says that this node has won the record. To wait until the node has
// applied it would take further round trips, and all of a slow leader's transfer of the leadership.
func (h *Host) proposeDeferral(ctx context.Context, cmd fsm.Command) (fsm.Result, error) {
	res, err := h.o.Backend.Propose(ctx, cmd)
	if err == nil && res.Code != fsm.OK {
		err = h.o.Backend.Sync(ctx) // for the winner's record
	}
	return res, err
}

// sendDeferral starts to send a deferral to Discord. Host.mu is held.
func (h *Host) sendDeferral(a protocol.Defer) {
	h.startCall(a.Call, callbackTimeout, func(ctx context.Context) (fsm.Result, error) {
		late, err := h.lateForNode(a.Interaction)
		if err != nil {
			return fsm.Result{}, err
		}
		late.Notice = a.Notice
		if a.Record.Rev > late.Record.Rev {
			late.Record = a.Record
		}
		if a.DecidedRev != 0 {
			// A slow commit of the record may have outlasted the node's freshness. But the cluster has agreed on this
			// request, and a repeat would need another such commit.
			ctx = rest.Ungated(ctx)
		}
		switch {
		case late.Record.IsRefusal():
			ctx = rest.WithObserver(ctx, nodeObserver{h, a.Interaction, story.Stopped})
		case late.Record.Notice == deferral.NoNotice:
			ctx = rest.WithObserver(ctx, nodeObserver{h, a.Interaction, story.Deferred})
		}
		return fsm.Result{}, late.Defer(ctx, a.DecidedRev)
	})
}

// withdrawDeferral starts to take back a deferral that no answer of the program has replaced. Host.mu is held.
func (h *Host) withdrawDeferral(a protocol.Withdraw) {
	h.startCall(a.Call, callbackTimeout, func(ctx context.Context) (fsm.Result, error) {
		late, err := h.lateForNode(a.Interaction)
		if err != nil {
			return fsm.Result{}, err
		}
		h.o.Backend.View(func(s *fsm.State) {
			b := s.Bot(a.Interaction.Bot)
			late.SaysUnanswered = b != nil && b.Config.NoticeText(deferral.Interrupted) != ""
		})
		err = late.Withdraw(ctx)
		if err == nil && a.WasSkipped {
			h.listAcknowledged(a.Interaction, skippedWhenDeferred)
		}
		return fsm.Result{}, err
	})
}

// sendNotice starts to tell an interaction's user that the worker won't answer. Host.mu is held.
func (h *Host) sendNotice(a protocol.SendNotice) {
	h.startCall(a.Call, callbackTimeout, func(ctx context.Context) (fsm.Result, error) {
		late, err := h.lateForNode(a.Interaction)
		if err != nil {
			return fsm.Result{}, err
		}
		end := story.Notified
		if late.Record.Notice == deferral.DeadMenu {
			end = story.DeadMenu
		}
		ctx = rest.WithObserver(ctx, nodeObserver{h, a.Interaction, end})
		return fsm.Result{}, late.SendNotice(ctx, a.Text)
	})
}

// lateForNode returns the rest.Late for the requests that the node itself makes for an interaction.
func (h *Host) lateForNode(in *protocol.Interaction) (*rest.Late, error) {
	transport, api, err := h.o.Backend.REST(in.Bot)
	if err != nil {
		return nil, err
	}
	late := h.newLate(in.Bot, api, in.Interaction, transport)
	late.Record = h.deferralRecord(in.Bot, in.Token)
	return late, nil
}

// newLate returns a rest.Late that commits its changes of the record to the cluster. The caller sets its Record.
func (h *Host) newLate(bot, api string, in deferral.Interaction, transport http.RoundTripper) *rest.Late {
	store := recordStore{host: h, bot: bot, token: in.Token}
	return &rest.Late{Interaction: in, API: api, Transport: transport, Store: store}
}

// deferralRecord returns the record of the interaction that has a token, from the state that this node has applied.
func (h *Host) deferralRecord(bot, token string) (r deferral.Record) {
	h.o.Backend.View(func(s *fsm.State) {
		if b := s.Bot(bot); b != nil {
			r = b.Deferral(fsm.DeferralName(token))
		}
	})
	return r
}

// recordStore keeps the record of one interaction in the replicated state.
type recordStore struct {
	host       *Host
	bot, token string
}

// Update implements rest.RecordStore with a compare-and-swap, which it repeats if another node has changed the record.
func (s recordStore) Update(ctx context.Context, change func(*deferral.Record)) (deferral.Record, error) {
	defer rest.WaitFor(ctx, rest.ForCluster)()
	h := s.host
	for {
		record := h.deferralRecord(s.bot, s.token)
		change(&record)
		res, err := h.commit(ctx, &fsm.PutDeferral{
			Bot: s.bot, Name: fsm.DeferralName(s.token), Now: h.o.Backend.Wall().UnixMilli(), Record: record,
		})
		switch {
		case err != nil, res.Code == fsm.OK:
			return record, err
		case res.Code != fsm.Old:
			return record, errors.New(res.Msg)
		}
	}
}

// measureDistance tells the protocol how long a request to Discord takes, which decides how early the node has to
// defer. A node that has been idle has to make a request to find out, which also opens the connection that a deferral
// will need. Since that request takes time, the last known figure is reported before it, and the new figure after it.
func (h *Host) measureDistance(bot string) {
	report := func() {
		distance := h.o.Backend.Distance(bot)
		h.input(func() { h.protocol.SetDistance(bot, distance) })
	}
	report()
	h.o.Backend.Warm(h.ctx, bot)
	report()
}

// nodeObserver adds a node's own request to the story of its interaction, if Discord has accepted it. A story is the
// record of what became of an event, which operators can look up. A stop's notice is added to the list of errors too.
type nodeObserver struct {
	host        *Host
	interaction *protocol.Interaction
	// end says what the request is. story.Stopped stands for the notice of a stopped bot.
	end story.End
}

// Observe implements rest.Observer.
func (o nodeObserver) Observe(r story.Request, waits story.Wait) {
	h := o.host
	accepted := waits == "" && r.Status/100 == 2
	if accepted && o.end == story.Stopped {
		h.listAcknowledged(o.interaction, refusedWhileStopped)
	}
	if !accepted || h.o.Stories == nil {
		return
	}
	var generation uint64
	h.o.Backend.View(func(s *fsm.State) { generation = s.Generation })
	e := h.recentEvent(o.interaction.Bot, o.interaction.Pos)
	if e == nil {
		return
	}
	record := &story.Record{Event: shard.StoryEvent(e, generation)}
	if o.end == story.Stopped {
		skip := story.Skip{Handler: fsm.ConsumerHandler + fsm.WorkerConsumer, Reason: story.BotStopped}
		record.Arrival = &story.Arrival{Skipped: []story.Skip{skip}}
	} else {
		record.Runs = []story.Run{{Began: r.Began, Took: r.Took, End: o.end, Requests: []story.Request{r}}}
	}
	h.o.Stories.Record(record)
}
