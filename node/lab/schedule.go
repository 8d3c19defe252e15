package lab

import (
	"context"
	"errors"
	"fmt"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/node"
)

var errNotBegun = errors.New("the leader has not registered the schedule yet")

// RunSchedule has a schedule of the bot run now, besides its own times. It waits
// until the schedule has begun in the cluster.
func (l *Lab) RunSchedule(ctx context.Context, name string) error {
	for {
		err := errNoNode
		if _, n, ok := l.Leader(); ok {
			if err = l.tick(ctx, n, name); !errors.Is(err, errNotBegun) {
				return err
			}
		}
		if pause.For(ctx, interval) != nil {
			return err
		}
	}
}

// tick makes an entry for a schedule as if its time had come.
func (l *Lab) tick(ctx context.Context, n *node.Node, name string) error {
	var last int64
	var begun bool
	_, err := n.Bot(l.o.Bot, func(b *fsm.Bot) { last, begun = b.LastTick(name) })
	if err == nil && !begun {
		err = fmt.Errorf("schedule %q is not active: %w", name, errNotBegun)
	}
	if err != nil {
		return err
	}
	now := l.Now().UnixMilli()
	_, err = n.Command(ctx, &fsm.Tick{Bot: l.o.Bot, Name: name, Due: max(now, last+1), At: now})
	return err
}
