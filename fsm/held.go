package fsm

// HoldBots puts all bots of the cluster on hold, so that none runs, or ends that hold. The command can hold only a new
// cluster, because it takes no shard from its owner. A restore sets State.BotsHeld itself.
//
// Guard: a hold is refused once there is a bot, so a late repeat doesn't undo `botnode unhold`.
type HoldBots struct {
	Why string // the reason for the hold; "" ends the hold
}

func (c *HoldBots) wire(x codec) { x.string(&c.Why) }

func (c *HoldBots) apply(s *State) Result {
	if c.Why != "" && len(s.bots) > 0 {
		return refused("--hold-bots works only for a new cluster, and this cluster already has a bot")
	}
	s.BotsHeld = c.Why
	return Result{}
}

// startsWork reports whether a command makes a node connect, or run a part of its program, or
// changes the store as time passes. Such commands are refused while the bots are held.
func startsWork(cmd Command) bool {
	switch cmd.(type) {
	case *Grant, *Connect, *Succession, *Lock, *Tick, *Fire, *Expire, *Offer, *ReturnShard:
		return true
	}
	return false
}

var botsHeld = refused("the cluster's bots are on hold: run `botnode unhold` to start them")

func (s *State) wireHeld(x codec) { x.string(&s.BotsHeld) }
