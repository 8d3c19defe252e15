package lab

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/node"
)

// interval is how often a condition is polled.
const interval = time.Millisecond

// poll waits until cond returns nil. When ctx ends it returns cond's last error.
func poll(ctx context.Context, cond func() error) error {
	if err := pause.Try(ctx, interval, cond); err != nil {
		return fmt.Errorf("%w: %w", ctx.Err(), err)
	}
	return nil
}

// waitCounted waits until a node that has just started is registered, or can't go on.
func (l *Lab) waitCounted(ctx context.Context, id string, n *node.Node) error {
	p := l.machine(id).proc
	err := poll(ctx, func() error {
		switch err := n.Sync(ctx); {
		case p.fatal.Load() != nil:
			return nil
		case n.Registered():
			return err
		case p.opens:
			return errors.Join(err, fmt.Errorf("node %q isn't registered yet: has OnOpen returned?", id))
		default:
			return errors.Join(err, fmt.Errorf("node %q isn't registered with the cluster yet", id))
		}
	})
	if fatal := p.fatal.Load(); fatal != nil {
		return *fatal
	}
	return err
}

// waitLinked waits until every living node is linked to every other, has what the leader has committed,
// and is fresh. Until then a death would be detected only by timeout, a voter might not know of
// another, and no node could take over at once.
func (l *Lab) waitLinked(ctx context.Context) error {
	living := make(map[string]*node.Node)
	for _, id := range l.Living() {
		living[id] = l.Node(id)
	}
	return poll(ctx, func() error {
		var top uint64
		for _, n := range living {
			top = max(top, n.Committed())
		}
		for id, n := range living {
			if n.Committed() < top || n.Freshness().Stale {
				return fmt.Errorf("node %q has not caught up yet", id)
			}
			for peer, p := range living {
				if peer != id && !n.Linked(p.Self()) {
					return fmt.Errorf("node %q has no connection to %q yet", id, peer)
				}
			}
		}
		return nil
	})
}

// Leader returns the living node that leads, and false while there is none.
func (l *Lab) Leader() (id string, n *node.Node, ok bool) {
	for _, id := range l.Living() {
		if n := l.Node(id); n != nil && n.Freshness().Leader == id {
			return id, n, true
		}
	}
	return "", nil, false
}

// state calls f with the state and the bot on the leader, or on another living node while there is no
// leader.
func (l *Lab) state(f func(*fsm.State, *fsm.Bot)) error {
	_, n, ok := l.Leader()
	if living := l.Living(); !ok && len(living) > 0 {
		n = l.Node(living[0])
	}
	if n == nil {
		return errNoNode
	}
	err := errNoBot
	n.View(func(s *fsm.State) {
		if b := s.Bot(l.o.Bot); b != nil {
			err = nil
			f(s, b)
		}
	})
	return err
}

// Errors of state.
var (
	errNoNode = errors.New("no node is up")
	errNoBot  = errors.New("the cluster doesn't know the bot yet")
)

// View calls f with the bot's state on the leader, or on another living node while there is no leader.
func (l *Lab) View(f func(*fsm.Bot)) error {
	return l.state(func(_ *fsm.State, b *fsm.Bot) { f(b) })
}

// Serving returns nil if a living node has every shard connected to Discord, all guilds have arrived,
// and all that Discord has sent is committed. Otherwise it says what is missing.
func (l *Lab) Serving() error { return l.check(false) }

// Settled returns nil if Serving does and every event that was sent has been
// handled, by all handlers that want it; else it says what is missing.
func (l *Lab) Settled() error { return l.check(true) }

func (l *Lab) check(handled bool) error {
	// Read the sessions first, so that the state is at least as recent. Read the state only once: two
	// reads might go to different nodes.
	sessions := make(map[string]sim.SessionState)
	for _, s := range l.discord.LiveSessions() {
		sessions[s.ID] = s
	}
	var missing error
	schedules := l.schedules()
	err := l.state(func(st *fsm.State, b *fsm.Bot) {
		missing = l.unserved(st, b, sessions)
		if missing == nil && handled {
			missing = unhandled(b)
		}
		if late := overdue(st, b, schedules, l.Now()); missing == nil && handled && late != "" {
			missing = fmt.Errorf("%s is due but hasn't started", late)
		}
	})
	if err != nil {
		return err
	}
	return missing
}

// unserved says which shard isn't served, and why.
func (l *Lab) unserved(st *fsm.State, b *fsm.Bot, sessions map[string]sim.SessionState) error {
	shards := b.Shards()
	if len(shards) == 0 {
		return errors.New("the shard count isn't known yet")
	}
	for _, sh := range shards {
		why := l.serves(&sh, sessions)
		if why == "" {
			why = l.unheard(st, sh.Owner)
		}
		if why != "" {
			return fmt.Errorf("shard %d: %s", sh.Key.Index, why)
		}
	}
	return nil
}

// unheard names a handler of an owner's program that would not get its events
// yet, "" if there is none.
func (l *Lab) unheard(st *fsm.State, owner fsm.NodeRef) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	m := l.nodes[owner.ID]
	if m == nil || m.proc == nil {
		return "not assigned to a running node"
	}
	for _, in := range m.proc.want {
		have := st.HandlersOf(owner, l.o.Bot, in.Type)
		for _, name := range in.Handlers {
			if !slices.Contains(have, name) {
				return fmt.Sprintf("handler %q of node %s isn't registered with the cluster yet", name, owner.ID)
			}
		}
	}
	return ""
}

// unhandled describes an event that still waits for handlers.
func unhandled(b *fsm.Bot) error {
	for e := range b.PendingEntries() {
		return fmt.Errorf("%s at position %d is not handled yet: waiting for handlers %v on %s (%d attempts failed)",
			e.Type, e.Pos, e.Handlers, e.Runner.ID, e.Attempts)
	}
	return nil
}

// serves says what is missing for a shard, "" if nothing is.
func (l *Lab) serves(sh *fsm.Shard, sessions map[string]sim.SessionState) string {
	n := l.Node(sh.Owner.ID)
	s, live := sessions[sh.SID]
	switch {
	case n == nil || n.Self() != sh.Owner:
		return "not assigned to a running node"
	case sh.SID == "":
		return fmt.Sprintf("%s has no session yet", sh.Owner.ID)
	case !live:
		return "Discord has ended the shard's session"
	case !s.Connected:
		return fmt.Sprintf("%s isn't connected to Discord", sh.Owner.ID)
	case s.Pending > 0:
		return fmt.Sprintf("%d guilds have not arrived yet", s.Pending)
	case sh.C < s.Seq:
		return fmt.Sprintf("only %d of the %d events that Discord sent are committed", sh.C, s.Seq)
	}
	return ""
}

// WaitServing waits for Serving.
func (l *Lab) WaitServing(ctx context.Context) error { return poll(ctx, l.Serving) }

// WaitSettled waits for Settled.
func (l *Lab) WaitSettled(ctx context.Context) error { return poll(ctx, l.Settled) }

// WaitLeader waits for a leader and returns its id.
func (l *Lab) WaitLeader(ctx context.Context) (id string, err error) {
	n, err := l.leading(ctx)
	if err != nil {
		return "", err
	}
	return n.Self().ID, nil
}

// leading waits for a node that leads. On a busy machine there may be an election at any time.
func (l *Lab) leading(ctx context.Context) (n *node.Node, err error) {
	err = poll(ctx, func() error {
		var ok bool
		if _, n, ok = l.Leader(); !ok {
			return errors.New("the cluster has no leader")
		}
		return nil
	})
	return n, err
}

// Move moves a shard to a node, as planned, and waits until it is served there.
func (l *Lab) Move(ctx context.Context, index int, to string) error {
	for {
		n, err := l.leading(ctx)
		if err != nil {
			return err
		}
		once, cancel := context.WithTimeout(ctx, moveAgain)
		err = n.Admin().Placer.MoveShard(once, l.o.Bot, index, to)
		cancel()
		if err == nil {
			return l.WaitServing(ctx)
		}
		if !errors.Is(err, errs.ErrUnknownOutcome) || ctx.Err() != nil {
			return err
		}
	}
}

// moveAgain is how soon a move is retried: the request is lost if its leader is deposed.
const moveAgain = 2 * time.Second

// Owner returns the node that owns a shard, "" if none does.
func (l *Lab) Owner(index int) (id string, err error) {
	err = l.View(func(b *fsm.Bot) {
		for _, sh := range b.Shards() {
			if int(sh.Key.Index) == index {
				id = sh.Owner.ID
			}
		}
	})
	return id, err
}
