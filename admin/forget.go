package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/pause"
)

// ForgetRequest is the body of POST /v1/forget. It names either a user or a guild.
type ForgetRequest struct {
	User  discord.Snowflake `json:"user,omitempty"`
	Guild discord.Snowflake `json:"guild,omitempty"`
}

// Forgotten is the answer to POST /v1/forget.
type Forgotten struct {
	// Events, DeadLetters and Messages count what was erased, or lost a quote, in all bots.
	Events      uint64 `json:"events"`
	DeadLetters uint64 `json:"dead_letters"`
	Messages    uint64 `json:"messages"`
	// Nodes says how far each node is with its stories, its log and its snapshots.
	Nodes []ForgetNode `json:"nodes"`
	// Remains lists what the cluster still has, or can't reach.
	Remains []Remainder `json:"remains"`
}

// The states of a ForgetNode.
const (
	ForgetDone    = "done"
	ForgetWorking = "working" // it wasn't done when the wait ended, and goes on
	ForgetDown    = "down"    // it does its part when it is back
)

// ForgetNode is one node's part in forgetting.
type ForgetNode struct {
	ID    string `json:"id"`
	State string `json:"state"`
}

// Remainder is something that forgetting has left.
type Remainder struct {
	// Kind is pending_events, members, guild, store, nodes, backups or logs.
	Kind string `json:"kind"`
	Bot  string `json:"bot,omitempty"`
	// Count is 0 where the cluster can't know it.
	Count   int    `json:"count,omitempty"`
	Message string `json:"message"`
}

const (
	// ForgetWait is how long POST /v1/forget waits for the nodes at most.
	ForgetWait = 5 * time.Minute
	// forgetLook is the pause between two looks at their progress.
	forgetLook = 500 * time.Millisecond
)

func (r reportRoutes) forget(q *request) error {
	if err := q.onlyParameters(); err != nil {
		return err
	}
	var body ForgetRequest
	if err := q.body(&body); err != nil {
		return err
	}
	if (body.User == 0) == (body.Guild == 0) {
		return fmt.Errorf(`%w: the body must be {"user":"ID"} or {"guild":"ID"}`, ErrBadRequest)
	}
	subject := fsm.Subject(body)
	n, err := q.erase(subject)
	if err != nil {
		return err
	}
	pending := q.pendingOf(subject)
	q.unbounded()
	ctx, cancel := context.WithTimeout(q.Context(), ForgetWait)
	defer cancel()
	defer context.AfterFunc(q.ends, cancel)()
	var out Forgotten
	_ = pause.Asking(ctx, forgetLook, func() bool { // the answer names the nodes that aren't done
		st, err := r.Status(ctx)
		if err != nil {
			return false
		}
		q.state.View(func(s *fsm.State) { out = progress(s, n, st.Nodes) })
		return len(out.Nodes) > 0 && len(out.nodesIn(ForgetWorking)) == 0
	})
	if len(out.Nodes) == 0 {
		return WithHint(fmt.Errorf("%w: the erasure has begun, but no node reports on it", ErrUnknownOutcome),
			"`botnode status` says why; forgetting again does no harm")
	}
	out.Remains = q.remains(subject, pending, out.nodesIn(ForgetDown))
	q.piece()
	return q.json(out)
}

// erase commits an erasure, and returns its number.
func (q *request) erase(subject fsm.Subject) (uint64, error) {
	ctx, cancel := q.command()
	defer cancel()
	if err := q.state.Sync(ctx); err != nil {
		return 0, err
	}
	if err := q.needsConsumers("erasures"); err != nil {
		return 0, err
	}
	if subject.User != 0 && q.isGuild(subject.User) {
		return 0, WithHint(fmt.Errorf("%w: %s is a guild, not a user", ErrBadRequest, subject.User),
			"check the id; `botnode forget --guild ID` erases a guild")
	}
	if q.commitEvents != nil {
		q.commitEvents(ctx)
	}
	res, err := q.state.Change(ctx, func(s *fsm.State) (fsm.Command, error) {
		return &fsm.Erase{N: s.LastErasure() + 1, Subject: subject}, nil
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
func progress(s *fsm.State, n uint64, nodes []Node) (out Forgotten) {
	for _, x := range s.Erasures() {
		if x.N == n {
			out.Events, out.DeadLetters, out.Messages = x.Events, x.DeadLetters, x.Messages
		}
	}
	for _, node := range nodes {
		state := ForgetWorking
		if s.ErasedBy(node.ID) >= n {
			state = ForgetDone
		} else if !node.Alive {
			state = ForgetDown
		}
		out.Nodes = append(out.Nodes, ForgetNode{node.ID, state})
	}
	slices.SortFunc(out.Nodes, func(a, b ForgetNode) int { return cmp.Compare(a.ID, b.ID) })
	return out
}

func (f *Forgotten) nodesIn(state string) (ids []string) {
	for _, n := range f.Nodes {
		if n.State == state {
			ids = append(ids, n.ID)
		}
	}
	return ids
}

// Forget erases what the cluster keeps of a user or a guild, in all bots. It waits for the nodes that are up, for at
// most ForgetWait.
func (c *Client) Forget(ctx context.Context, of ForgetRequest) (out Forgotten, err error) {
	return out, c.post(ctx, "/forget", of, &out)
}
