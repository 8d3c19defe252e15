package protocol

import (
	"slices"
	"time"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

// A successor begins with the guilds as Discord has them. The owner keeps these in a cache of its own, the fresh one,
// and applies the new session's events to it once they are committed. After the switch, the fresh cache and the
// replicated one have thus seen the same events, and whatever differs is a fault of the replicated one. The owner
// compares them a few guilds at a time, between its batches of events, and proposes what differs as Repair commands.
//
// The state asks for a successor until the last Repair. So if the fresh cache is lost before that, as with its owner,
// the shard begins another succession.

const (
	// comparedInStep is the number of objects after which a step of the comparison ends. It takes about 10 ms.
	comparedInStep = 2000
	// repairPause is the time between two steps, in which the shard's events have their turn.
	repairPause = 20 * time.Millisecond
)

// repair is the fresh cache of a successor, and the progress of its comparison.
type repair struct {
	fresh      *cache.Cache
	shard      fsm.ShardKey
	sid        string
	epoch, gen uint64
	seq        int64 // the sequence number of the last event that fresh has seen
	at         int64 // when the last event was read, in Unix milliseconds
	hasMissed  bool  // an event was committed that fresh hasn't seen

	guilds []discord.Snowflake // those still to be compared; nil before the first step
	from   discord.Snowflake   // the user at which the comparison of guilds[0] goes on
	found  []fsm.Correction    // those still to be committed. No event may be committed before them.
	stepAt Time                // when the next step is due
	isOver bool                // the last Repair is committed
}

// repairsCache reports whether a successor for that shard repairs the cache.
func (o *Owner) repairsCache(to fsm.ShardKey) bool { return to == o.Shard }

// NeedsRepairTurn reports whether the owner has a fresh cache, or a successor that is going to fill one.
func (o *Owner) NeedsRepairTurn() bool {
	return o.repair != nil || o.next.phase != Idle && o.repairsCache(o.next.to)
}

// beginRepair returns the repair for the successor whose READY has come, or nil if that session is to repair nothing.
func (o *Owner) beginRepair(in *ReadyRead) *repair {
	n := &o.next
	if !o.repairsCache(n.to) {
		return nil
	}
	r := &repair{
		fresh: cache.NewFresh(o.Cached().Policies()), shard: n.to, sid: in.SID, epoch: n.epoch, gen: n.gen,
		seq: in.S, at: in.At,
	}
	r.apply(&fsm.Event{Type: discord.EventReady, Raw: in.Raw})
	if !cache.ListsGuilds(in.Raw) {
		r.guilds = []discord.Snowflake{} // or the bot would seem to have left them all
	}
	return r
}

// apply applies an event to the fresh cache. r may be nil.
func (r *repair) apply(e *fsm.Event) {
	if r != nil && !e.Deep {
		r.fresh.ApplySliced(int(r.shard.Index), int(r.shard.Layout), e.Type, e.Raw, e.Slices)
	}
}

// follow takes the new session's events that need no more committing. r may be nil.
func (r *repair) follow(committed []bufEvent) {
	if r == nil || r.isOver || len(committed) == 0 {
		return
	}
	r.compareAgain()
	for i := range committed {
		e := &committed[i]
		r.hasMissed = r.hasMissed || e.prev != r.seq
		r.seq = e.S
		r.at = e.at
		if !e.isInitialGuild { // it was applied when it was read, and only its id is left
			r.apply(&e.Event)
		}
	}
}

// compareAgain gives up the corrections that aren't known to be committed, and has their guilds compared anew. r may be
// nil.
func (r *repair) compareAgain() {
	if r != nil && len(r.found) > 0 {
		for _, c := range r.found {
			r.guilds = append(r.guilds, c.Guild)
		}
		r.guilds = slices.Compact(r.guilds)
		r.from = 0
		r.found = nil
	}
}

// holdsEvents reports whether corrections have to be committed before further events. r may be nil.
func (r *repair) holdsEvents() bool { return r != nil && len(r.found) > 0 }

// dropObsoleteRepair forgets the repair once the applied state shows its end, or if it can't go on.
func (o *Owner) dropObsoleteRepair() {
	r := o.repair
	if r == nil {
		return
	}
	v := &o.view
	isSameSession := o.Mine() && v.Generation == r.gen && v.Epoch == r.epoch && v.SID == r.sid && !o.sessionEnded()
	hasOtherSequence := o.conn.phase == Live && o.committed() != r.seq
	hasMissed := !r.isOver && (r.hasMissed || hasOtherSequence)
	if !isSameSession || !v.AwaitsRepair || hasMissed {
		o.repair = nil
	}
}

// repairAt returns when proposeRepair has something to do, and whether it has anything to do at all. The repair waits
// for the owed events, which the replicated cache has seen already.
func (o *Owner) repairAt() (at Time, waits bool) {
	r := o.repair
	if r == nil || r.isOver || o.conn.phase != Live || o.inflight != nil || o.view.Owes > 0 {
		return 0, false
	}
	return r.stepAt, true
}

// proposeRepair compares the next guilds, and proposes the next corrections.
func (o *Owner) proposeRepair(now Time) {
	if at, waits := o.repairAt(); !waits || now < at {
		return
	}
	r := o.repair
	if len(r.found) == 0 {
		cached := o.Cached()
		if !r.fresh.CanRepair(cached) { // a policy has changed, so it takes another session
			o.repair = nil
			return
		}
		r.compareSome(cached)
	}
	count := 0
	for size := 0; count < len(r.found) && size < fsm.MaxBatch; count++ {
		size += len(r.found[count].Raw)
	}
	isLast := count == len(r.found) && len(r.guilds) == 0
	if count == 0 && !isLast {
		r.stepAt = now + repairPause
		return
	}
	o.inflight = o.propose(&fsm.Repair{
		Bot: o.Bot, Shard: o.Shard, Epoch: r.epoch, Session: o.view.Sessions, C: r.seq, At: r.at,
		Guilds: r.found[:count:count], IsLast: isLast,
	})
}

// compareSome does one step of the comparison. cached may lack the last few events. That causes at most needless
// corrections, which set an object to what it is already.
func (r *repair) compareSome(cached *cache.Cache) {
	if r.guilds == nil {
		r.guilds = []discord.Snowflake{}
		for _, c := range []*cache.Cache{r.fresh, cached} {
			r.guilds = slices.AppendSeq(r.guilds, c.ShardGuilds(int(r.shard.Index), int(r.shard.Layout)))
		}
		slices.Sort(r.guilds)
		r.guilds = slices.Compact(r.guilds)
	}
	for compared := 0; len(r.guilds) > 0 && compared < comparedInStep; {
		compared += 1 + r.compareGuild(cached, r.guilds[0])
		if r.from == 0 {
			r.guilds = r.guilds[1:]
		}
	}
}

// compareGuild finds the corrections of a guild, or the next ones of a large guild. It returns how many objects that
// has taken.
func (r *repair) compareGuild(cached *cache.Cache, guild discord.Snowflake) (compared int) {
	add := func(event string, d []byte) {
		r.found = append(r.found, fsm.Correction{Type: event, Guild: guild, Raw: d})
	}
	from := r.from
	r.from = 0
	isInOutage, isIn := r.fresh.Home(guild)
	seemsInOutage, seemsIn := cached.Home(guild)
	switch {
	case !isIn:
		add(discord.EventGuildDelete, []byte(`{"id":"`+guild.String()+`"}`))
	case isInOutage: // its GUILD_CREATE is still to come
	case !seemsIn || seemsInOutage:
		whole := cache.GuildView{Members: cache.AllMembers, Presences: true}
		add(discord.EventGuildCreate, r.fresh.AppendGuildCreate(nil, guild, whole))
		return comparedInStep
	default:
		repairs := cached.FindRepairs(r.fresh, guild, from)
		for _, d := range repairs.Payloads {
			add(fsm.EventRepair, d)
		}
		r.from = repairs.Next
		compared = repairs.Compared
	}
	return compared
}

// handleRepairResult takes the definite answer to a Repair.
func (o *Owner) handleRepairResult(now Time, cmd *fsm.Repair, code fsm.Code) {
	r := o.repair
	switch {
	case r == nil:
		return
	case code != fsm.OK && code != fsm.Old: // the applied state will show the reason
		r.compareAgain()
		r.stepAt = now + o.Timing.Retry
		return
	}
	if cmd.C == r.seq { // or else follow has given these corrections up
		r.found = r.found[len(cmd.Guilds):]
	}
	r.isOver = cmd.IsLast
	if len(r.found) == 0 {
		r.found = nil
		r.stepAt = now + repairPause
	}
}

// skipOversizedRepair gives up the last correction of a Repair that is too large for the log, since only that one can
// exceed the size of a batch. It reports false if the proposal in flight is no Repair.
func (o *Owner) skipOversizedRepair() bool {
	cmd, isRepair := o.inflight.cmd.(*fsm.Repair)
	if !isRepair || len(cmd.Guilds) == 0 {
		return false
	}
	o.inflight = nil
	if r := o.repair; r != nil && cmd.C == r.seq {
		r.found = slices.Concat(r.found[:len(cmd.Guilds)-1], r.found[len(cmd.Guilds):])
	}
	return true
}
