package status

import (
	"strconv"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
)

// CopyUsage has a node's measurements of the workers' copies that it serves, by the copy's id.
type CopyUsage map[uint64]api.WorkerUsage

// AddUsage completes a worker's copies with what their nodes have measured. w may be nil.
func AddUsage(w *api.Worker, reports map[string]Report) {
	if w == nil {
		return
	}
	for i, c := range w.Copies {
		id, _ := strconv.ParseUint(c.ID, 16, 64) // describeCopy has written it
		if usage, known := reports[c.Node].Copies[id]; known {
			w.Copies[i].Usage = &usage
			w.WaitingMS = max(w.WaitingMS, usage.RerunWaitingMS)
			if isManager := len(w.Parts) > 0 && c.Part == ""; isManager && c.State == fsm.CopyActive.String() {
				w.ManagerShardsTold = usage.ShardsTold
			}
		}
	}
}
