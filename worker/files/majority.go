package files

import (
	"errors"

	"github.com/botnode/botnode/fsm"
)

// When the nodes are shut down in turn, the worker may outlast the majority, and what it saves at its exit can't be
// committed. So the files are recorded as unreplicated while the majority is still there. This disk's files then count
// after a reboot, and no other node starts the worker without them.

var errMajorityStops = errors.New("the nodes that the majority needs were stopped while the worker ran")

func (f *folder) majorityStops() (stops bool) {
	if f.o.MajorityStops != nil {
		f.o.Cluster.View(func(s *fsm.State) { stops = f.o.MajorityStops(s) })
	}
	return stops
}
