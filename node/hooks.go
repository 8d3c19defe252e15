package node

import (
	"context"
	"errors"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
)

const (
	// openWarnAfter is how long a program's Open may take before the log warns.
	openWarnAfter = 10 * time.Second
	// openGrace is how long a node that stops waits for an Open that ignores its context.
	openGrace = 5 * time.Second
)

// openPrograms runs the programs' Open functions, and reports whether the process may register. The node votes and
// replicates meanwhile, so an Open that uses the store never waits for itself.
func (n *Node) openPrograms(life context.Context) bool {
	for _, b := range n.o.Bots {
		if b.Open == nil {
			continue
		}
		if pause.Until(life, func() bool { return n.botSetUp(b.Name) }) != nil {
			return false
		}
		err := n.openProgram(life, b)
		if life.Err() != nil {
			return false
		}
		if err != nil {
			n.o.Fatal(errors.New(n.o.Hide(err.Error()))) // a driver's error may quote a password
			return false
		}
	}
	return true
}

// botSetUp reports whether a bot has its store, or won't get one soon: it was removed, or the leader of a running
// cluster doesn't know it.
func (n *Node) botSetUp(bot string) bool {
	var known, running bool
	n.View(func(s *fsm.State) {
		known = s.Bot(bot) != nil || s.Removed(bot)
		running = len(s.Nodes()) > 0
	})
	if known {
		return true
	}
	return running && !n.raft.Load().IsLeader()
}

// openProgram calls a program's Open function, and warns if that takes long.
func (n *Node) openProgram(life context.Context, b *Bot) error {
	slow := time.AfterFunc(openWarnAfter, func() {
		n.log.Warn("the bot's OnOpen function hasn't returned, so this node runs no handlers",
			zap.String("code", "open_slow"),
			zap.String("bot", b.Name), zap.String("hint", "start servers and other long-running work in a goroutine"))
	})
	defer slow.Stop()
	result := make(chan error, 1)
	pause.Abandon(life, openGrace, func(ctx context.Context) { result <- b.Open(ctx) })
	select {
	case err := <-result:
		return err
	default:
		return context.Cause(life)
	}
}

// finishPrograms runs the programs' Flush and Finish functions, the last program's first.
func (n *Node) finishPrograms() error {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	if n.killed {
		cancel()
	}
	for _, b := range slices.Backward(n.o.Bots) {
		if b.Flush != nil && !n.killed {
			b.Flush()
		}
		if b.Finish != nil {
			b.Finish(ctx)
		}
	}
	return nil
}
