package fsm

import "slices"

// ShardRef names a shard of a bot.
type ShardRef struct {
	Bot   string
	Shard ShardKey
}

// Changes is what one log entry did, so that observers needn't scan the state.
type Changes struct {
	// To track the pending entries, apply Added, then Altered, then Removed, each in order.
	Added   []*Entry // new entries that handlers want
	Altered []*Entry // pending entries whose runner, attempts or handlers changed
	Removed []*Entry // entries that are done or dead

	// Shards lists the shards whose record, session, sequence or permit
	// changed, with repeats.
	Shards []ShardRef
	// Events are the batches of events that took effect. They are valid only during Observer.Applied.
	Events []*Events
	// Intakes are the events that were offered to a journal. They are valid only during Observer.Applied.
	Intakes []Intake
	// Topology says that nodes, owners, sessions, permits or configuration
	// changed: anything but events and their acknowledgements.
	Topology bool
	// Locks says that a lock was acquired or released.
	Locks bool
	// Clients says that sessions of the proxy's clients began, ended, or went to
	// another connection.
	Clients bool
	// Sweep says that stepwise work began, advanced or ended: see the command Sweep.
	Sweep bool
}

// Intake is an event from Discord at the moment when it is offered to the journal, which may take it or not.
type Intake struct {
	Event
	Bot   *Bot
	Shard *Shard
	SID   string // the session's name, as in Entry.SID
	At    int64
	// Entry is nil if the journal didn't take the event.
	Entry      *Entry
	Generation uint64
}

// maxIntakes bounds the memory that is kept for the next log entry's Intakes.
const maxIntakes = 1024

// reset empties c for the next log entry, and keeps the memory of Intakes for reuse.
func (c *Changes) reset() {
	intakes := c.Intakes
	*c = (Changes{})
	if cap(intakes) <= maxIntakes {
		clear(intakes)
		c.Intakes = intakes[:0]
	}
}

// readd records that a dead letter is pending again. If the same log entry made it a dead letter, observers never saw
// it removed, and so it counts as altered.
func (c *Changes) readd(e *Entry) {
	i := slices.IndexFunc(c.Removed, func(r *Entry) bool { return r.Bot == e.Bot && r.Pos == e.Pos })
	if i < 0 {
		c.Added = append(c.Added, e)
		return
	}
	c.Removed = slices.Delete(c.Removed, i, i+1)
	c.Altered = append(c.Altered, e)
}

// note records what a successful command changed.
func (c *Changes) note(cmd Command) {
	switch cmd := cmd.(type) {
	case *Events:
		c.touch(cmd.Bot, cmd.Shard)
		c.Events = append(c.Events, cmd)
		return
	case *Done, *Fail, *Yield, *ResolveDeadLetter, *KVWrite, *KVBatch, *Tick, *Fire,
		*Expire, *Import, *TouchClient, *BeginClient, *Fragment,
		*RememberAnswers, *Ack, *Allow, *Erased, *CountMembers:
		return
	case *OpenClient, *AttachClient, *CloseClient, *ExpireClients, *PutClientKey, *DropClientKey:
		c.Clients = true
		return
	case *Lock, *Unlock:
		c.Locks = true
		return
	case *Sweep, *Erase, *ExpireEvents:
		c.Sweep = true
		return
	case *RemoveBot:
		c.Clients = true
	case *Reidentify:
		c.touch(cmd.Bot, cmd.Shard)
	case *Ready:
		c.touch(cmd.Bot, cmd.Shard)
	case *Lost:
		c.touch(cmd.Bot, cmd.Shard)
	case *Grant:
		c.touch(cmd.Bot, cmd.Shard)
	case *Disconnect:
		c.touch(cmd.Bot, cmd.Shard)
	case *Connect:
		c.touch(cmd.Bot, cmd.Shard)
	case *Permit:
		c.touch(cmd.Bot, cmd.Shard)
	case *ReleasePermit:
		c.touch(cmd.Bot, cmd.Shard)
	case *Succeed:
		c.touch(cmd.Bot, cmd.Shard)
		if cmd.To != cmd.Shard {
			c.touch(cmd.Bot, cmd.To)
		}
	case *Settle:
		c.touch(cmd.Bot, cmd.Shard)
		return
	case *Repair:
		c.touch(cmd.Bot, cmd.Shard)
		if !cmd.IsLast {
			return
		}
	case *Succession:
		for _, index := range cmd.Shards {
			c.touch(cmd.Bot, ShardKey{Layout: cmd.Total, Index: index})
		}
	}
	c.Topology = true
}

// endsClients reports whether a command may end sessions of the proxy's clients,
// give them to other connections, or change what their keys may do.
func endsClients(cmd Command) bool {
	switch cmd.(type) {
	case *OpenClient, *AttachClient, *CloseClient, *ExpireClients,
		*PutClientKey, *DropClientKey, *Ready, *Connect, *Renew,
		*RemoveBot:
		return true
	}
	return false
}

func (c *Changes) touch(bot string, k ShardKey) {
	c.Shards = append(c.Shards, ShardRef{Bot: bot, Shard: k})
}
