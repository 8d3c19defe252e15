package protocol

import (
	"time"

	"github.com/botnode/botnode/fsm"
)

// outdatedWait is how long no other node must have been a target before an outdated one is. After a power failure the
// outdated node may well be the first to register, and the others must get the time to follow.
const outdatedWait = 15 * time.Second

// excludeOutdated has the outdated nodes give up their shards like nodes that drain, unless only they are left.
func (l *Leader) excludeOutdated(now Time, s *fsm.State, live map[string]liveNode) {
	for id, n := range live {
		if n.target && !s.IsOutdated(id) {
			l.upToDateTargetAt = now
		}
	}
	if now >= max(l.upToDateTargetAt, l.Established)+outdatedWait {
		return
	}
	for id, n := range live {
		if s.IsOutdated(id) {
			n.target = false
			live[id] = n
		}
	}
}
