package node

import (
	"context"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/story"
	"github.com/botnode/botnode/internal/storage/backupfile"
	"github.com/botnode/botnode/node/forget"
)

// newEraser returns what erases this node's data about people.
func (n *Node) newEraser() *forget.Eraser {
	var inBackups time.Duration
	if n.o.Backup.Daily {
		inBackups = backupfile.KeptDays * 24 * time.Hour
	}
	return &forget.Eraser{
		ID: n.o.ID, Dir: n.o.stateDir(), State: n.Replica, Raft: n.raft.Load(), Log: n.log, InBackups: inBackups,
		Reached: n.clock.Reached, // not a test's clock: events get their age by the real one
		Stories: func(ctx context.Context, of fsm.Subject) error {
			_, err := n.stories.Forget(ctx, story.Subject{User: of.User, Guild: of.Guild})
			return err
		},
		Errors: func(upTo time.Time, erasure bool) {
			n.history.ForgetErrors(upTo)
			if erasure {
				n.errorList.Forget()
			} else {
				n.errorList.Expire(upTo)
			}
		},
		EraseOutput: n.logs.Erase, ExpireOutput: n.logs.Expire,
		Tail: n.o.ForgetLog, StoodDown: n.StripStoodDown,
	}
}
