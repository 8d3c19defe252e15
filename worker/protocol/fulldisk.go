package protocol

import "github.com/botnode/botnode/fsm"

// leaveFullDisk ends the active copy if the disk of its folder is full and another node can take over. It does so once
// for each time that the disk fills. If the program fails elsewhere and comes back, another try would only end it again.
func (o *offerer) leaveFullDisk(state *fsm.State) {
	s := o.supervisor
	b := state.Bot(o.ref.Bot)
	if b == nil {
		return
	}
	if n, _ := b.WorkerNode(s.host.Self); !n.DiskIsFull {
		o.hasLeftFullDisk = false
		return
	}
	active, _ := consumerOf(state, o.ref).Active()
	for _, c := range s.copies {
		if c.ID == active.ID && !o.hasLeftFullDisk && state.CanLeaveFullDisk(o.ref) {
			c.askedToDrain = true
			o.hasLeftFullDisk = true
		}
	}
}
