package controller

import (
	"context"
	"net/http"

	"github.com/botnode/botnode/fsm"
)

// Whatever tells others of a copy's work waits until the files that it has written are committed.

// commitFiles accepts nil, which has no files.
func (c *Copy) commitFiles(ctx context.Context) error {
	if c == nil || c.worker == nil || !c.worker.HasFiles {
		return nil
	}
	return c.host.o.CommitFiles(ctx)
}

// reporter returns the copy whose progress a command reports, or nil. The lock is held.
func (h *Host) reporter(cmd fsm.Command) *Copy {
	if ack, ok := cmd.(*fsm.Ack); ok {
		return h.copies[ack.ID]
	}
	return nil
}

// commitFilesFor lets a request that only reads pass.
func (c *Copy) commitFilesFor(r *http.Request) error {
	if onlyReads(r) {
		return nil
	}
	return c.commitFiles(r.Context())
}

func onlyReads(r *http.Request) bool {
	return r.Method == http.MethodGet || r.Method == http.MethodHead
}
