package node

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/node/clock"
	"github.com/botnode/botnode/node/peers"
	"github.com/botnode/botnode/shard/protocol"
)

// Now returns the time of timers, schedules and expiring keys: that of Options.Clock, or else Wall.
func (n *Node) Now() time.Time {
	if n.o.Clock != nil {
		return n.o.Clock()
	}
	return n.Wall()
}

// Wall returns the machine's time or, if a majority of the voters agrees on another one, that time.
func (n *Node) Wall() time.Time { return n.clock.Now() }

// Excused returns how much of the time since a moment doesn't count towards an interaction's deadline. It is 0 except
// in tests: see Options.Excused.
func (n *Node) Excused(since time.Time) time.Duration {
	if n.o.Excused == nil {
		return 0
	}
	return n.o.Excused(since)
}

// clockView connects package clock to the node.
type clockView struct {
	n     *Node
	wrong bool // the log has said that the clock is wrong
}

func newClock(n *Node) *clock.Clock {
	v := &clockView{n: n}
	return clock.New(clock.Options{Voters: v.voters, Ask: v.ask, OnPoll: v.updateProblems})
}

// reached returns the time up to which timers may fire: that of clock.Clock.Reached, unless a test has given the nodes
// a clock.
func (v *clockView) reached() (time.Time, bool) {
	if v.n.o.Clock != nil {
		return v.n.o.Clock(), true
	}
	return v.n.clock.Reached()
}

func (v *clockView) voters() (ids []string) {
	for _, s := range v.n.raft.Load().Servers() {
		if s.Voter && s.ID != v.n.o.ID {
			ids = append(ids, s.ID)
		}
	}
	return ids
}

func (v *clockView) ask(ctx context.Context, id string) (time.Time, error) {
	addr, ok := v.n.peers.Reach(id)
	if !ok {
		return time.Time{}, errs.ErrUnreachable
	}
	a, err := v.n.peers.Ask(ctx, addr, peers.Request{Kind: "clock"})
	if err != nil {
		return time.Time{}, err
	}
	if a.Examined == nil {
		return time.Time{}, errors.New("the peer's response doesn't include its current time")
	}
	return time.UnixMilli(a.Examined.ClockMS), nil
}

// updateProblems updates the problems that come from wrong clocks.
func (v *clockView) updateProblems(f clock.Fault) {
	p := api.Problem{Code: "clock_wrong"}
	if f != (clock.Fault{}) {
		p.Message = describeFault(v.n.o.ID, f)
		p.Hint = "run a time service on every node (chrony, systemd-timesyncd); `botnode doctor` compares the clocks"
		if !v.wrong {
			v.n.log.Warn(p.Message, zap.String("code", "clock_wrong"))
		}
	}
	v.wrong = p.Message != ""
	v.n.problems.Set("", p)
	for _, b := range v.n.o.Bots {
		v.n.problems.Set(b.Name, v.schedulesAhead(b.Name, b.Schedules))
	}
}

func describeFault(id string, f clock.Fault) string {
	way := "ahead of"
	if f.Ahead < 0 {
		way = "behind"
	}
	by := f.Ahead.Abs().Round(time.Second).String()
	if days := f.Ahead.Abs().Round(24*time.Hour) / (24 * time.Hour); days > 2 {
		by = fmt.Sprintf("%d days", days)
	}
	if f.Of == "" {
		return fmt.Sprintf("the clock of node %s is %s %s the other nodes' clocks; "+
			"the node uses their time instead of its own", id, by, way)
	}
	return fmt.Sprintf("the clock of node %s is %s %s that of %s, and no majority agrees on the time: "+
		"timers, schedules and expiry times use the earlier time", id, by, way, f.Of)
}

// schedulesAhead returns the problem of schedules that miss runs because their last run is in the future. Its message
// is empty if there are none.
func (v *clockView) schedulesAhead(bot string, schedules []protocol.Schedule) api.Problem {
	var names []string
	now := v.n.Now()
	_, _ = v.n.Bot(bot, func(b *fsm.Bot) { // a bot that doesn't exist yet has no such problem
		for _, s := range schedules {
			if s.Ahead(b, now) {
				names = append(names, s.Name)
			}
		}
	})
	p := api.Problem{Code: "schedule_ahead"}
	if len(names) > 0 {
		p.Message = fmt.Sprintf(
			"bot %s has schedules that don't run, because their last run was recorded with a time in the future: %s",
			bot, strings.Join(names, ", "))
		p.Hint = "correct the nodes' clocks, and the schedules resume five minutes later"
	}
	return p
}
