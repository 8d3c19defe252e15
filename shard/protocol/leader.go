package protocol

import (
	"cmp"
	"fmt"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

// LeaderAction is something that the Leader wants done.
type LeaderAction interface{ leaderAction() }

// The actions of a Leader.
type (
	// LeaderPropose proposes a command. Its outcome is read from the applied state. Key names the intention, and is
	// the same for all retries.
	LeaderPropose struct {
		Key        string
		Generation uint64
		Cmd        fsm.Command
	}
	// Announce tells the target of a planned move to connect to Discord, and to go no further than reading HELLO.
	Announce struct {
		Bot   string
		Shard fsm.ShardKey
		Epoch uint64 // the epoch after the Grant
		To    fsm.NodeRef
	}
	// TryAgain tells an owner that doesn't reach Discord to dial at once, since another node has reached Discord.
	TryAgain struct {
		Bot   string
		Shard fsm.ShardKey
		Epoch uint64
		To    fsm.NodeRef
	}
	// ReadBudget asks Discord for the bot's session start limit.
	ReadBudget struct{ Bot string }
)

func (LeaderPropose) leaderAction() {}
func (Announce) leaderAction()      {}
func (TryAgain) leaderAction()      {}
func (ReadBudget) leaderAction()    {}

// shardID names a shard of a bot.
type shardID struct {
	bot string
	key fsm.ShardKey
}

// Leader is the leader's side of the protocol: it decides which node owns each shard, and hands out the permits to
// IDENTIFY. A new Leader is made for every term, once the term's Barrier has succeeded, that is, once this node has
// applied all entries of earlier terms. One goroutine uses it.
//
// Each node keeps sending the leader requests for freshness, and may act for Timing.Fresh after it sent a request that
// was answered. A node that has gone unanswered for longer is silent, and loses its shards.
type Leader struct {
	// Self is this node's process, which counts as heard without a request for freshness.
	Self fsm.NodeRef
	// Term is the Raft term. Wall is the time of the next Plan, in Unix milliseconds.
	Term uint64
	Wall int64
	// LeadsAlone means that this node is the only voter. It then never counts as silent.
	LeadsAlone bool
	// StalledAt is when this process last came back from a stall that made it silent, also as a follower; 0 if never.
	StalledAt Time
	// Timing must be the same on all nodes.
	Timing Timing
	// Established is when the Barrier of this term succeeded.
	Established Time
	// Stable is how long a node must have been up, as this leader saw it,
	// before shards are moved to it to even the load.
	Stable time.Duration
	// MaxMoves bounds the planned moves in progress, not counting those of stranded shards.
	MaxMoves int
	// Await names the nodes that must be up before the first shard is granted after a cold start of the cluster. The
	// wait ends at AwaitUntil.
	Await      []string
	AwaitUntil Time
	// Permits is what this process has seen of the permits. NewLeader begins with an empty history, in which every key
	// counts as just used.
	Permits *PermitHistory
	// DelayIdentify, if set, reports whether a bot gets no permit for now.
	DelayIdentify func(*fsm.Bot) bool
	// GrowAtGuilds is the number of guilds at which a shard is too full.
	GrowAtGuilds int
	// MaxBacklog is the node's backlog bound, from shard.Options.
	MaxBacklog int64
	// Begun means that shards may be granted: as far as this process knows, the wait of the cold start is over.
	Begun bool

	waiting         []string // nodes that the first start waits for
	generation      uint64   // the state's generation at the last Plan, 0 before the first
	plannedAt       Time     // when Plan was last called
	resumedAt       Time     // when this leader last resumed after a pause
	earlierTermsEnd Time     // see EarlierTermsEnded; Established until it is known

	upToDateTargetAt Time // when a node that isn't outdated was last a target
	slowDisks        slowDisks

	answeredAt    map[fsm.NodeRef]Time // when each node's request for freshness was last answered
	firstUp       map[fsm.NodeRef]Time // when this leader first saw each live process up
	deaths        map[string]int       // each node's recent deaths: see recordDown
	killed        map[fsm.NodeRef]bool // processes whose death is confirmed
	leaving       map[fsm.NodeRef]bool // processes that are shutting down
	proposedAt    map[string]Time      // proposals in flight, by key
	moves         map[shardID]*move
	stranded      map[shardID]strandedReport
	refusedIn     map[shardID]uint64     // the last epoch in which Discord has refused each shard's RESUMEs
	avoidances    map[avoidKey]avoidance // the nodes that have recently failed to connect a bot's shards
	keys          map[permitKey]*keyState
	budgetRead    map[string]bool // bots whose budget was read in this term
	budgetUnread  map[string]bool // bots whose budget couldn't be read at the last try
	budgetAskedAt map[string]Time // when each bot's budget was last requested
	backoffs      map[string]*identifyBackoff
	growths       map[string]growth
	sweeps        map[string]sweepStep
	returns       map[string]candidate // the node to which each bot's worker is about to return
	following     following

	quiet       map[fsm.NodeRef]quietTime // the nodes that have work, and ask without becoming fresh: see Refuses
	notFresh    map[fsm.NodeRef]bool      // the nodes that weren't fresh when they last asked
	unreachable map[fsm.NodeRef]bool

	// shardCounts counts the shards that each node has or is to have, by bot.
	shardCounts map[string]map[string]int
	// avoided holds the nodes that recently failed to connect a shard of the bot that is being planned. It is empty if
	// all targets failed.
	avoided   map[string]bool
	canRescue bool // some target is not avoided, so stranded shards of that bot may move

	out []LeaderAction
}

// NewLeader returns the leader's rules at the beginning of a term.
func NewLeader(t Timing, established Time) *Leader {
	return &Leader{
		Timing: t, Established: established, earlierTermsEnd: established, Stable: 2 * time.Second, MaxMoves: 2,
		answeredAt:    make(map[fsm.NodeRef]Time),
		firstUp:       make(map[fsm.NodeRef]Time),
		deaths:        make(map[string]int),
		killed:        make(map[fsm.NodeRef]bool),
		leaving:       make(map[fsm.NodeRef]bool),
		proposedAt:    make(map[string]Time),
		moves:         make(map[shardID]*move),
		stranded:      make(map[shardID]strandedReport),
		refusedIn:     make(map[shardID]uint64),
		avoidances:    make(map[avoidKey]avoidance),
		keys:          make(map[permitKey]*keyState),
		budgetRead:    make(map[string]bool),
		budgetUnread:  make(map[string]bool),
		budgetAskedAt: make(map[string]Time),
		backoffs:      make(map[string]*identifyBackoff),
		growths:       make(map[string]growth),
		sweeps:        make(map[string]sweepStep),
		returns:       make(map[string]candidate),
		GrowAtGuilds:  GrowAtGuilds,
		Permits:       new(PermitHistory),

		quiet:       make(map[fsm.NodeRef]quietTime),
		notFresh:    make(map[fsm.NodeRef]bool),
		unreachable: make(map[fsm.NodeRef]bool),
	}
}

// Answered records that a node's request for freshness is being answered. leaving says that the node is shutting down.
// Call Answered before the answer is sent, and only after leadership was verified by a round that began after the
// request arrived.
func (l *Leader) Answered(ref fsm.NodeRef, now Time, leaving bool) {
	l.answeredAt[ref] = now
	if leaving {
		l.leaving[ref] = true
	} else {
		delete(l.leaving, ref) // the node may have called off its shutdown
	}
}

// Killed records the confirmed death of a process.
func (l *Leader) Killed(ref fsm.NodeRef) { l.killed[ref] = true }

// proposedRecently reports whether a proposal with this key was sent recently. If none was, it records that one is sent
// now. So a proposal that was lost is repeated after a while. That is safe, because each command has an effect only in
// the state for which it was made.
func (l *Leader) proposedRecently(key string, now Time) bool {
	if at, ok := l.proposedAt[key]; ok && now < at+10*l.Timing.Retry {
		return true
	}
	l.proposedAt[key] = now
	return false
}

func (l *Leader) propose(now Time, s *fsm.State, key string, cmd fsm.Command) {
	if !l.proposedRecently(key, now) {
		l.out = append(l.out, LeaderPropose{Key: key, Generation: s.Generation, Cmd: cmd})
	}
}

// Plan compares the applied state with what the state should be, and returns the actions that bring it closer. Call
// Plan after every change of the state, and several times per Timing.Fresh: a longer gap counts as a pause of the
// leader. The returned slice is valid until the next call.
func (l *Leader) Plan(now Time, s *fsm.State) []LeaderAction {
	clear(l.out)
	l.out = l.out[:0]
	if l.plannedAt > 0 && now-l.plannedAt > l.Timing.Fresh/2 {
		l.resumedAt = now
	}
	l.plannedAt = now
	if l.LeadsAlone {
		l.answeredAt[l.Self] = now
	}
	if l.generation != 0 && l.generation != s.Generation {
		l.resetAfterRestore()
	}
	l.generation = s.Generation
	l.Permits.Observe(now, s)
	for key, at := range l.proposedAt {
		if now >= at+10*l.Timing.Retry {
			delete(l.proposedAt, key)
		}
	}
	live := l.planNodes(now, s)
	if !l.planColdStart(now, s, live) {
		return l.out
	}
	if s.BotsHeld != "" {
		l.planErasures(now, s)
		return l.out
	}
	l.countShards(s)
	l.expireStranded(now)
	l.forgetRemoved(s)
	l.observeWorker(now, s, live)
	for _, name := range s.BotNames() {
		b := s.Bot(name)
		l.planAvoided(now, name, live)
		l.planShards(now, s, b, live)
		l.planSessions(now, s, b, live)
		l.planGrowth(now, s, b)
		l.planPermits(now, s, b)
		l.planLocks(now, s, b, live)
		l.planCopies(now, s, b, live)
		l.planExecs(now, s, b, live)
		l.planReturn(now, s, b, live)
		l.planLeadership(now, s, b, live)
		l.planSweep(now, s, b)
	}
	return l.out
}

// resetAfterRestore forgets all plans after a restore. The restored epochs, permits and budget may be older than those
// that the plans were made from.
func (l *Leader) resetAfterRestore() {
	clear(l.proposedAt)
	clear(l.moves)
	clear(l.stranded)
	clear(l.refusedIn)
	clear(l.keys)
	clear(l.budgetRead)
	clear(l.budgetUnread)
	clear(l.backoffs)
}

// liveNode is a node whose process is up and not silent.
type liveNode struct {
	ref fsm.NodeRef
	// target means that the node may get shards.
	target bool
	// lacksOnlyAPI means that the node would be a target if it reached Discord's API.
	lacksOnlyAPI bool
	// hasSlowDisk means that the node gets no shard by a planned move, unless the owner has to give it up.
	hasSlowDisk bool
	// up is the node's continuous uptime, as seen by this leader.
	up        time.Duration
	weight    uint32
	maxShards int // negative for no bound
}

// isLive reports whether a process is among the live ones. Another process of the same node doesn't count.
func isLive(live map[string]liveNode, ref fsm.NodeRef) bool {
	n, ok := live[ref.ID]
	return ok && n.ref == ref
}

// planNodes records confirmed deaths and returns the nodes that live, by id.
func (l *Leader) planNodes(now Time, s *fsm.State) map[string]liveNode {
	live := make(map[string]liveNode)
	for _, id := range s.Nodes() {
		n, _ := s.Node(id)
		ref := fsm.NodeRef{ID: id, Inc: n.Inc}
		if !n.Up {
			continue
		}
		if l.killed[ref] {
			l.propose(now, s, "down "+ref.String(), &fsm.Down{Node: ref})
			continue
		}
		if l.silent(ref, now) {
			continue
		}
		if _, ok := l.firstUp[ref]; !ok {
			l.firstUp[ref] = now
		}
		live[id] = liveNode{
			ref:    ref,
			target: !n.Draining && !l.leaving[ref],
			up:     now - l.firstUp[ref],
			weight: n.Weight, maxShards: cmp.Or(int(n.MaxShards), -1),
		}
	}
	for ref := range l.firstUp {
		if live[ref.ID].ref != ref {
			l.recordDown(now, ref)
		}
	}
	excludeWithoutDiscord(s, live)
	l.excludeOutdated(now, s, live)
	l.avoidSlowDisks(now, s, live)
	return live
}

// proposalKey returns the key of a proposal about a shard in its current epoch.
func proposalKey(what string, b *fsm.Bot, sh fsm.Shard) string {
	return fmt.Sprintf("%s %s %v %d", what, b.Name, sh.Key, sh.Epoch)
}

// permitKey is an identify key of a bot.
type permitKey struct {
	bot string
	key uint32
}

// IdentifyKey returns the identify key of a shard. Shards with the same key share one rate limit for IDENTIFY
// (events/gateway.mdx, "Rate Limiting").
func IdentifyKey(b *fsm.Bot, k fsm.ShardKey) uint32 {
	return uint32(discord.IdentifyKey(int(k.Index), max(1, b.Budget.MaxConcurrency)))
}

// wantedKey returns the identify key of the session that a shard's owner is to begin next.
func wantedKey(b *fsm.Bot, sh *fsm.Shard) uint32 { return IdentifyKey(b, WantedShard(b, sh)) }

// WantedShard returns the shard of the session that a shard's owner is to begin next: the
// successor if the shard has a session and a successor, else the shard itself.
func WantedShard(b *fsm.Bot, sh *fsm.Shard) fsm.ShardKey {
	if to := b.Successor(sh.Key); sh.SID != "" && to != (fsm.ShardKey{}) {
		return to
	}
	return sh.Key
}

// TakeActions returns the actions of the last call and forgets them.
func (l *Leader) TakeActions() []LeaderAction {
	out := l.out
	l.out = nil
	return out
}

// Propose proposes a command, unless a command with the same step was proposed recently. step names the intention, like
// LeaderPropose.Key.
func (l *Leader) Propose(now Time, s *fsm.State, step string, cmd fsm.Command) {
	l.propose(now, s, step, cmd)
}

// Alive retracts what was reported with Killed or Unreachable.
func (l *Leader) Alive(ref fsm.NodeRef) {
	delete(l.killed, ref)
	delete(l.unreachable, ref)
}
