package worker

import (
	"time"

	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/worker/link"
)

// A copy is measured soon after its start, and then seldom, because a measurement lists all processes of the machine.
const (
	firstMeasurement = time.Second
	measureEvery     = 5 * time.Second
)

// Consumption is what the processes of a Program take together. It is zero on a system that doesn't tell.
type Consumption struct {
	Processes int
	Memory    uint64        // resident, in bytes
	CPU       time.Duration // since the processes began
	// HelperMemory is the part of Memory that helper processes have, such as ffmpeg.
	HelperMemory uint64
}

// measureWhileRunning measures the copy again and again, until its program exits or is to stop.
func (p *process) measureWhileRunning() {
	timer := time.NewTimer(firstMeasurement)
	defer timer.Stop()
	var earlierCPU time.Duration
	earlier := time.Now()
	for {
		select {
		case <-p.program.Exited():
			return
		case <-p.stopping.Done():
			return
		case <-timer.C:
		}
		c := p.program.Consumption()
		now := time.Now()
		busy := max(c.CPU-earlierCPU, 0) // an orphan that has ended takes its CPU time with it
		p.unreported.Store(&link.Usage{
			Processes: c.Processes, MemoryBytes: c.Memory, CPUPercent: float64(100*busy) / float64(now.Sub(earlier)),
			HelperBytes: c.HelperMemory,
		})
		earlierCPU = c.CPU
		earlier = now
		timer.Reset(pause.Next(measureEvery))
	}
}

// newUsage returns the measurements that the node hasn't been sent yet, by copy.
func (x *session) newUsage() map[uint64]link.Usage {
	all := make(map[uint64]link.Usage)
	for id, p := range x.copies {
		if usage := p.unreported.Swap(nil); usage != nil {
			all[id] = *usage
		}
	}
	return all
}
