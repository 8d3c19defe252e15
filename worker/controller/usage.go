package controller

import (
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/proxy/clients"
	"github.com/botnode/botnode/worker/link"
	"github.com/botnode/botnode/worker/protocol"
)

// Usage is the age of a worker's copy, and its supervisor's last measurement of it.
type Usage struct {
	link.Usage
	Age time.Duration
	// EventsWaitFor is the result of protocol.WorkerCopy.EventsWaitFor.
	EventsWaitFor string
	// RerunWaiting is the age of the result of protocol.WorkerCopy.OldestWaitingRerun, or 0.
	RerunWaiting time.Duration
	// ShardsTold is the number of shards in the last answer to the copy's Get Gateway Bot, or 0 if it hasn't asked.
	ShardsTold int
	// StartMemory and Blocked are the results of protocol.WorkerCopy.StartMemory and IsBlocked.
	StartMemory uint64
	Blocked     bool
	// Unanswered is the result of protocol.WorkerCopy.UnansweredDeferrals.
	Unanswered []protocol.UnansweredDeferral
	// AddonMisfit is the result of protocol.WorkerCopy.AddonMisfit.
	AddonMisfit string
}

// NoteShardsTold records the answer to a client's Get Gateway Bot, if the client is a worker's copy.
func (h *Host) NoteShardsTold(client clients.Client, shards int) {
	if c := h.Copy(client); c != nil {
		h.locked(func() { c.shardsTold = shards })
	}
}

// noteUsage keeps the measurements in a supervisor's beat.
func (h *Host) noteUsage(supervisor *peer, measured map[uint64]link.Usage) {
	for id, usage := range measured {
		h.locked(func() {
			if c := h.copies[id]; c != nil && c.supervisor == supervisor {
				c.usage = usage
				c.worker.NoteCPU(usage.CPUPercent)
				c.worker.NoteMemory(usage.MemoryBytes - min(usage.HelperBytes, usage.MemoryBytes))
			}
		})
	}
}

// Usage describes the copies of workers that this node serves, by id.
func (h *Host) Usage() map[uint64]Usage {
	h.mu.Lock()
	defer h.mu.Unlock()
	all := make(map[uint64]Usage)
	for id, c := range h.copies {
		if c.worker != nil {
			all[id] = Usage{
				c.usage, time.Since(c.addedAt), c.worker.EventsWaitFor(), c.rerunWaiting(), c.shardsTold,
				c.worker.StartMemory(), c.worker.IsBlocked(), c.worker.UnansweredDeferrals(h.o.Backend.Wall()),
				c.worker.AddonMisfit(),
			}
		}
	}
	return all
}

// Settings describes the supervisors that are connected to this node.
func (h *Host) Settings() []protocol.SupervisorSettings {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.protocol.Settings()
}

// rerunWaiting returns Usage.RerunWaiting. Host.mu is held.
func (c *Copy) rerunWaiting() (age time.Duration) {
	backend := c.host.o.Backend
	backend.View(func(s *fsm.State) {
		if e := c.worker.OldestWaitingRerun(s); e != nil {
			age = max(0, backend.Wall().Sub(time.UnixMilli(e.At)))
		}
	})
	return age
}
