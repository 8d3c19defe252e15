package node

import (
	"context"
	"time"

	"go.uber.org/zap"
)

// Kill stops the node at once, as far as a process can do that to itself:
// nothing is handed over. For tests that run several nodes in one process.
func (n *Node) Kill() error {
	n.stopOnce.Do(func() {
		n.killed = true
		n.stopErr = n.end()
	})
	return n.stopErr
}

// DefaultHandlerDrainTimeout leaves time for the rest of a stop within the 30 s that deploy's units allow.
const DefaultHandlerDrainTimeout = 20 * time.Second

// PrepareStop is the first step of a stop. It calls drain, which ends the workers of this node, and then waits while
// the workers of other nodes need its vote. That wait ends with ctx at the latest.
func (n *Node) PrepareStop(ctx context.Context, drain func()) {
	n.peers.BeginStop()
	drain()
	n.member.StayForWorkers(ctx)
}

// Stop hands the node's shards and its leadership over, then ends the node. It stays a member. Stop is
// idempotent. ctx bounds the hand-over, which ends sooner if it makes no progress.
func (n *Node) Stop(ctx context.Context) error { return n.StopWith(ctx, func() {}) }

// StopWith is like Stop, and calls between after the hand-over, while the node still works. That is the time to close
// the servers that clients use. between isn't called if the node was stopped before.
func (n *Node) StopWith(ctx context.Context, between func()) error {
	n.stopOnce.Do(func() {
		n.peers.BeginStop()
		stopping, cancel := context.WithTimeout(ctx, n.o.StopTimeout)
		defer cancel()
		handlers, endHandlers := context.WithTimeout(ctx, n.o.HandlerDrainTimeout)
		defer endHandlers()
		n.member.StopAdmitting(stopping)
		n.backups.Finish(stopping)
		n.member.HandOver(ctx, stopping, handlers)
		between()
		// The handlers may have outlasted StopTimeout. The remaining steps get a second in any case.
		deadline, _ := stopping.Deadline()
		rest, endRest := context.WithTimeout(ctx, max(time.Until(deadline), time.Second))
		defer endRest()
		n.bots.Finish(rest)
		n.errorList.Report(rest)
		if err := n.raft.Load().Rest(rest); err != nil {
			n.log.Debug("failed to take a snapshot at shutdown", zap.Error(err)) // the next start takes longer
		}
		// This comes last, so that a process which is killed during its hand-over counts as dead, not as stopped.
		n.peers.AnnounceStop(ctx, n.self)
		n.stopErr = n.end()
	})
	return n.stopErr
}

// severTimeout bounds the wait for the transport to close.
const severTimeout = 200 * time.Millisecond

// Sever stops the node from acting and closes its connections to the other nodes. It is for a process
// that must end but may be unable to: while a thread waits for a hung disk, the process can't be
// killed, and the kernel keeps its connections open. The other nodes would keep waiting for it instead
// of taking over.
func (n *Node) Sever() {
	n.manager.Quiet()
	closed := make(chan struct{})
	go func() { // ends with the process at the latest
		defer close(closed)
		_ = n.transport.Close()
	}()
	select {
	case <-closed:
	case <-time.After(severTimeout):
	}
}

func (n *Node) end() error {
	n.cancel()
	n.wg.Wait()
	return n.cleanups.Run()
}
