package protocol

import (
	"slices"
	"time"

	"github.com/botnode/botnode/fsm"
)

// slowDisksSettle is how long the same nodes must have had slow disks before their shards leave them. If all disks
// become slow or quick together, the nodes' reports still come one after the other.
const slowDisksSettle = 5 * time.Second

// slowDisks says which live nodes have slow disks, and since when it has been these.
type slowDisks struct {
	nodes []string // sorted
	since Time
}

// avoidSlowDisks gives the nodes with slow disks the weight 0, since they apply each event late. So they have shards
// only where no other node can. If they are needed for a majority, all nodes wait for them, and moving helps nobody.
func (l *Leader) avoidSlowDisks(now Time, s *fsm.State, live map[string]liveNode) {
	var slow []string
	for id := range live {
		if s.HasSlowDisk(id) {
			slow = append(slow, id)
		}
	}
	slices.Sort(slow)
	if !slices.Equal(slow, l.slowDisks.nodes) {
		l.slowDisks = slowDisks{nodes: slow, since: now}
	}
	areFew := 2*len(slow) < len(live)
	if !areFew {
		return
	}
	for _, id := range slow {
		n := live[id]
		n.hasSlowDisk = true
		if now >= l.slowDisks.since+slowDisksSettle {
			n.weight = 0
		}
		live[id] = n
	}
}
