package controller

import (
	"context"
	"net/http"

	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/fsm"
)

// The files that a worker writes may be replicated. Nobody may learn of a worker's work before those files
// are committed: after a failover, a user would have seen a reply whose data is lost. So two things wait for the files:
// a request that writes to Discord, and the report that events are finished.

// commitFiles returns when the files that the copy has written so far are committed. A copy that has started without
// replicated paths may have some by now. It returns at once under `botnode run`, or if c is nil.
func (c *Copy) commitFiles(ctx context.Context) error {
	if c == nil || c.worker == nil || !c.worker.IsNodesOwn || c.host.o.CommitFiles == nil {
		return nil
	}
	return c.host.o.CommitFiles(ctx)
}

// reporter returns the copy whose finished events a command reports, or nil for any other command. Host.mu is held.
func (h *Host) reporter(cmd fsm.Command) *Copy {
	if ack, ok := cmd.(*fsm.Ack); ok {
		return h.copies[ack.ID]
	}
	return nil
}

// commitFilesFor commits the copy's files before a request that writes. A request that only reads needn't wait.
func (c *Copy) commitFilesFor(r *http.Request) error {
	if onlyReads(r) {
		return nil
	}
	defer rest.WaitFor(r.Context(), rest.ForFiles)()
	return c.commitFiles(r.Context())
}

func onlyReads(r *http.Request) bool {
	return r.Method == http.MethodGet || r.Method == http.MethodHead
}
