package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/operator/errs"
)

// forgetPoll is how often the nodes' progress is polled.
const forgetPoll = 500 * time.Millisecond

func (r reportRoutes) forget(q *request) error {
	if err := q.onlyParameters(); err != nil {
		return err
	}
	var body api.ForgetRequest
	if err := q.body(&body); err != nil {
		return err
	}
	if (body.User == 0) == (body.Guild == 0) {
		return fmt.Errorf(`%w: the body must be {"user":"ID"} or {"guild":"ID"}`, errs.ErrBadRequest)
	}
	subject := fsm.Subject(body)
	members := q.membersOf(subject.User)
	n, err := q.erase(subject)
	if err != nil {
		return err
	}
	pending := q.pendingOf(subject)
	q.clearDeadlines()
	ctx, cancel := context.WithTimeout(q.Context(), api.ForgetWait)
	defer cancel()
	defer context.AfterFunc(q.shutdown, cancel)()
	var out api.Forgotten
	var nodes []api.Node
	_ = pause.Poll(ctx, forgetPoll, func() bool { // after a timeout, the response names the unfinished nodes
		st, err := r.Status(ctx)
		if err != nil {
			return false
		}
		nodes = st.Nodes
		q.state.View(func(s *fsm.State) { out = progress(s, n, nodes) })
		return len(out.Nodes) > 0 && len(nodesIn(out, api.ForgetWorking)) == 0
	})
	if len(out.Nodes) == 0 {
		return errs.WithHint(
			fmt.Errorf("%w: the erasure has started, but no node reports its progress", errs.ErrUnknownOutcome),
			"check `botnode status`; it is safe to run `botnode forget` again")
	}
	out.Members = max(members-q.membersOf(subject.User), 0)
	out.Remains = append(q.remains(subject, pending, nodesIn(out, api.ForgetDown)), stoodDown(nodes)...)
	q.extendDeadline()
	return q.json(out)
}

// erase commits an erasure, and returns its number.
func (q *request) erase(subject fsm.Subject) (uint64, error) {
	ctx, cancel := q.command()
	defer cancel()
	if err := q.state.Sync(ctx); err != nil {
		return 0, err
	}
	if subject.User != 0 && q.isGuild(subject.User) {
		return 0, errs.WithHint(fmt.Errorf("%w: %s is a guild, not a user", errs.ErrBadRequest, subject.User),
			"check the id; `botnode forget --guild ID` erases a guild")
	}
	if q.commitEvents != nil {
		q.commitEvents(ctx)
	}
	res, err := q.state.Change(ctx, func(s *fsm.State) (fsm.Command, error) {
		return &fsm.Erase{N: s.LastErasure() + 1, Subject: subject, At: time.Now().UnixMilli()}, nil
	})
	return res.Version, err
}

// isGuild reports whether some bot is in a guild of this id.
func (q *request) isGuild(id discord.Snowflake) bool {
	return slices.ContainsFunc(q.botNames(), func(bot string) (in bool) {
		_, _ = q.state.Bot(bot, func(b *fsm.Bot) { _, in = b.Cache().Home(id) }) // a removed bot is in none
		return in
	})
}

// progress returns how far an erasure has come.
func progress(s *fsm.State, n uint64, nodes []api.Node) (out api.Forgotten) {
	for _, x := range s.Erasures() {
		if x.N == n {
			out.Events = x.Events
			out.DeadLetters = x.DeadLetters
			out.Messages = x.Messages
		}
	}
	for _, node := range nodes {
		state := api.ForgetWorking
		if s.ErasedBy(node.ID) >= n {
			state = api.ForgetDone
		} else if !node.Alive {
			state = api.ForgetDown
		}
		out.Nodes = append(out.Nodes, api.ForgetNode{ID: node.ID, State: state})
	}
	slices.SortFunc(out.Nodes, func(a, b api.ForgetNode) int { return cmp.Compare(a.ID, b.ID) })
	return out
}

func nodesIn(f api.Forgotten, state string) (ids []string) {
	for _, n := range f.Nodes {
		if n.State == state {
			ids = append(ids, n.ID)
		}
	}
	return ids
}
