package controller

import (
	"context"
	"errors"

	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/deferral"
	"github.com/botnode/botnode/internal/story"
	"github.com/botnode/botnode/shard"
	"github.com/botnode/botnode/worker/protocol"
)

// record returns an interaction's record as this node has applied it.
func (h *Host) record(bot, token string) (r deferral.Record) {
	h.o.Backend.View(func(s *fsm.State) {
		if b := s.Bot(bot); b != nil {
			r = b.Deferral(fsm.DeferralName(token))
		}
	})
	return r
}

// newLate leaves it to the caller to read the record.
func (h *Host) newLate(bot, api string, in deferral.Interaction, send sender) *rest.Late {
	save := func(ctx context.Context, change func(*deferral.Record)) (deferral.Record, error) {
		for {
			r := h.record(bot, in.Token)
			change(&r)
			res, err := h.commit(ctx, &fsm.PutDeferral{
				Bot: bot, Name: fsm.DeferralName(in.Token), Now: h.o.Backend.Wall().UnixMilli(), Record: r,
			})
			switch {
			case err != nil, res.Code == fsm.OK:
				return r, err
			case res.Code != fsm.Old:
				return r, errors.New(res.Msg)
			}
		}
	}
	return &rest.Late{Interaction: in, API: api, Send: send, Save: save}
}

// callLate makes the node's own requests for an interaction. The lock is held.
func (h *Host) callLate(call *protocol.Call, in *protocol.Interaction, do func(context.Context, *rest.Late) error) {
	h.call(call, callbackTimeout, func(ctx context.Context) (fsm.Result, error) {
		trip, api, err := h.o.Backend.REST(in.Bot)
		if err == nil {
			late := h.newLate(in.Bot, api, in.Interaction, trip.RoundTrip)
			late.Record = h.record(in.Bot, in.Token)
			err = do(ctx, late)
		}
		return fsm.Result{}, err
	})
}

// measure tells the rules the distance to Discord. An idle node has to make a request for that, which also opens the
// connection that a deferral needs. The last figure serves meanwhile.
func (h *Host) measure(bot string) {
	report := func() {
		distance := h.o.Backend.Distance(bot)
		h.input(func() { h.rules.SetDistance(bot, distance) })
	}
	report()
	h.o.Backend.Warm(h.ctx, bot)
	report()
}

func (h *Host) sendDeferral(a protocol.Defer) {
	h.callLate(a.Call, a.Interaction, func(ctx context.Context, l *rest.Late) error {
		return l.Defer(rest.WithObserver(ctx, deferralObserver{h, a.Interaction}), a.First)
	})
}

// deferralObserver adds a deferral that Discord has accepted to its interaction's story.
type deferralObserver struct {
	host *Host
	in   *protocol.Interaction
}

// Observe implements rest.Observer.
func (o deferralObserver) Observe(r story.Request, waits story.Wait) {
	h := o.host
	if waits != "" || r.Status/100 != 2 || h.o.Stories == nil {
		return
	}
	var generation uint64
	h.o.Backend.View(func(s *fsm.State) { generation = s.Generation })
	if e := h.recent(o.in.Bot, o.in.Pos); e != nil {
		h.o.Stories.Record(&story.Record{Event: shard.StoryEvent(e, generation), Runs: []story.Run{{
			Began: r.Began, Took: r.Took, End: story.Deferred, Requests: []story.Request{r},
		}}})
	}
}
