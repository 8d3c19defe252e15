package fsm

import (
	"cmp"
	"fmt"
	"strconv"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/events/deferral"
)

// NodeRef names one process of a node: the node's id and an incarnation. The zero NodeRef means
// nobody.
type NodeRef struct {
	ID  string
	Inc uint64
}

// None reports whether r names nobody.
func (r NodeRef) None() bool { return r.ID == "" }

// String returns id#incarnation, or "none".
func (r NodeRef) String() string {
	if r.None() {
		return "none"
	}
	return r.ID + "#" + strconv.FormatUint(r.Inc, 10)
}

// ShardKey names a shard of a layout: shard Index of Layout shards in all.
type ShardKey struct {
	Layout uint32
	Index  uint32
}

// String returns index/layout.
func (k ShardKey) String() string { return fmt.Sprintf("%d/%d", k.Index, k.Layout) }

func (k ShardKey) compare(o ShardKey) int {
	return cmp.Or(cmp.Compare(k.Layout, o.Layout), cmp.Compare(k.Index, o.Index))
}

// Node is what the cluster agrees on about one of its nodes.
type Node struct {
	Inc      uint64 // incarnation of its newest process; 0 until one registers in this generation
	Up       bool   // false once that process is known to be dead
	Draining bool   // gets no shards
	Enlisted bool   // the node's process belongs to the cluster's present run; see Enlist
	// Weight and MaxShards are copied from the node's Up command.
	Weight, MaxShards uint32
	// LacksDiscord is the node's last ReportDiscord: see State.LacksDiscord.
	LacksDiscord bool
	// Outdated is the last MarkOutdated: see State.IsOutdated.
	Outdated bool
	// HasSlowDisk is the node's last ReportSlowDisk: see State.HasSlowDisk.
	HasSlowDisk bool
}

// Shard is one gateway session and who owns it.
type Shard struct {
	Key   ShardKey
	Epoch uint64  // rises with every Grant, never falls within a generation
	Owner NodeRef // the one node that may propose events of this shard
	// From and Why are the previous owner and the reason for the move, for OnStart and the status.
	From NodeRef
	Why  Why
	SID  string // session id, "" while there is none
	URL  string // resume URL of the session
	C    int64  // committed sequence: all events of SID with s <= C are applied, none above
	// Sessions counts the sessions that the shard has had. A Ready carries the count as of its
	// IDENTIFY.
	Sessions uint64
	// Parked means that an operator has disconnected the shard. The shard has no owner until it is connected again.
	Parked bool
	// Intents are the intents with which the session SID, or else the last session, was begun.
	Intents uint64
	// Planned means that the last session was ended on purpose, and the next READY hasn't come yet.
	Planned bool
	// Pin is the node that an operator wants the shard on, or "". PinWhy is the reason to record
	// for a move there.
	Pin    string
	PinWhy Why
	// Succession means that a new session is to replace the session SID. The owner may start the new session while the
	// present one still runs.
	Succession bool
	// AwaitsRepair means that the session has taken over, and hasn't repaired the cache yet: see Repair. An owner that
	// lacks the session's guilds starts another session, as for Succession.
	AwaitsRepair bool
	// Owes counts the events that SID has yet to deliver and that an earlier session has already delivered.
	Owes uint64
	// WorkedAt is the node on which the session has last worked, if that isn't the owner: see AwaitsResume.
	WorkedAt string

	// listed means that the cache knows all of the shard's guilds, from a READY. So if any other guild arrives, the bot
	// has just been invited to it.
	listed  bool
	owed    map[uint64]uint32 // counts the events of Owes, by Event.Fingerprint
	pending pendingTree       // entries with handlers left, by position
	runners map[NodeRef]int   // counts the pending entries by their runner
}

// Why says for what reason a shard changed its owner.
type Why uint8

// The reasons for a Grant.
const (
	WhyNormal   Why = iota // the shard had no owner
	WhyFailover            // the owner died or fell silent
	WhyTakeover            // an operator or fail-back moved the bot
	WhyHandoff             // a planned move of one shard
)

// String returns the reason's name.
func (w Why) String() string {
	switch w {
	case WhyNormal:
		return "normal"
	case WhyFailover:
		return "failover"
	case WhyTakeover:
		return "takeover"
	case WhyHandoff:
		return "handoff"
	}
	return "unknown"
}

// PermitHolder is who may write one IDENTIFY under a concurrency key.
type PermitHolder struct {
	Shard ShardKey
	Epoch uint64
	Ask   uint64 // the owner's number of the request that this permit answers
}

// permit is the newest permit of a concurrency key. The holder is remembered after ReleasePermit, so that a late repeat
// of the Permit command does nothing, and a leader notices that the key was used between two of its checks.
type permit struct {
	PermitHolder
	Held bool
}

// IdentifyBudget is Discord's session start limit as the leader last read it,
// less the permits given since.
type IdentifyBudget struct {
	Remaining, Limit, MaxConcurrency int
}

// GapRecord is a stretch of events that Discord may have withheld.
type GapRecord struct {
	Shard ShardKey
	// Kind is "session" (a new session replaced one), "planned" (the same, on purpose), "jump"
	// (numbers jumped after RESUME), "elsewhere" (another cluster had the session meanwhile),
	// "state" (a session came without its guilds), "succession" (a new session took over without
	// agreeing with the old) or GapConsumer.
	Kind     string
	From, To int64 // sequences on both sides; To is 0 where the session changed
	At       int64 // Unix milliseconds by the proposer's clock
}

// maxGaps bounds the gap records that are kept; GapCount goes on counting.
const maxGaps = 1000

// Bot is the state of one bot.
type Bot struct {
	Name      string
	Config    Config
	ConfigRev uint64
	// AlertWebhook says where the bot's alerts go. Its URL may be WebhookOff; without one, each node's flag decides.
	AlertWebhook SecretURL
	// Heartbeat is called once a minute while the bot is up.
	Heartbeat SecretURL
	// Sweeps counts the Sweep commands that took effect.
	Sweeps uint64
	// ScansEnded counts the erasures and expiries that have been completed. Code that keeps journal entries must drop
	// them when this number changes.
	ScansEnded uint64
	scans      []scan // the erasures and expiries under way, the oldest first
	// Layout is the shard count in force, 0 until it is known.
	Layout uint32
	// fragments holds the large commands of which only some fragments have arrived.
	fragments fragments
	// interests says which event types the journal takes. It also lists the handlers to use for shard owners that have
	// registered none.
	interests handlerTable
	// InterestsRev counts the lists of interests that were in force.
	InterestsRev uint64
	LastPos      uint64 // position of the newest journal entry; never reused
	Budget       IdentifyBudget
	permits      map[uint32]permit // by concurrency key
	// HasForgottenPermit means that ForgetPermit has had an effect in this generation, so its restore is long past.
	HasForgottenPermit bool
	shards             map[ShardKey]*Shard
	Gaps               []GapRecord
	GapCount           uint64
	// PinRev counts the changes of pins by operators.
	PinRev uint64
	// SuccessionRev counts the announcements of new sessions.
	SuccessionRev uint64
	// Next is the shard count that the bot is growing to, 0 for none. Layout stays in force until
	// all shards of Next have sessions.
	Next uint32
	// firstEpoch is the epoch of a new shard: see FirstEpoch.
	firstEpoch uint64
	// Superseded adds up the CountSuperseded of the worker's copies.
	Superseded uint64
	// RefusedMoves are the moves of shards after which Discord has refused to resume the session.
	RefusedMoves RefusedMoves
	// Trial and outcomes serve to judge the bot's newest code. The outcome that has changed last comes last.
	Trial    Trial
	outcomes []Outcome

	botReaders
	interruptions
	journal       journal
	kv            kv
	claims        []*claimedRuns
	cache         *cache.Cache
	arrivals      arrivals
	invited       map[discord.Snowflake]bool // guilds that have invited the bot and haven't arrived yet
	arrivingBytes int64                      // see ArrivingBytes
	ticks         map[string]int64           // the newest time of each schedule
	locks         map[string]LockState
	fence         uint64 // fence of the newest lock acquisition
	presences     map[uint32]presence
	presenceRev   uint64
	clients       clients // the proxy's clients
	// interactions are the recent interactions, which clients may answer without a key.
	interactions interactions
	answers      answerStore
	errors       botErrors
	consumers    consumers
	histories    map[uint64]deferral.History
	// Deferred counts the interactions that the nodes have deferred for workers and clients.
	Deferred uint64

	Worker

	// Application is the raw application object of the newest READY; nil before the first. Its
	// bytes are immutable.
	Application []byte
}

// botReaders promotes the exported read methods of a Bot's fields to the Bot.
type botReaders struct {
	*journal
	*kv
	*clients
	*interactions
}

// State is everything that is replicated. It is not safe for concurrent use:
// Machine adds the lock.
type State struct {
	ClusterID  string
	Generation uint64 // rises with every restore and recovery
	Rules      uint64 // selects the effects of commands; see rules.go
	BotsHeld   string // why no bot may run, or ""; see HoldBots
	nodes      map[string]*Node
	bots       map[string]*Bot
	removed    map[string]*Bot           // the counters of removed bots; no name is in both maps
	handlers   map[NodeRef]handlersByBot // handlers of current processes, and of those about to register
	trust      Trust
	// agreed is the last digest that a StateHash command has committed.
	agreed   HashPoint
	erasures erasures
	backups  BackupFacts
	// Leadership is used from RulesHome on.
	Leadership Leadership

	// clientsRev counts the changes that may have ended a client's session or moved it to another
	// connection. It is local to this node: neither replicated nor saved.
	clientsRev uint64

	adminTokens AdminTokens
	botTokens   botTokens

	changes       *Changes // what the entry being applied does to journals; never nil
	refersToEntry bool     // the state refers to the bytes of the entry being applied
	copiedBytes   int64    // how much the entry being applied has copied to patch files
}

// NewState returns the state before the first entry.
func NewState() *State {
	return &State{
		Generation: 1,
		Rules:      1,
		nodes:      make(map[string]*Node),
		bots:       make(map[string]*Bot),
		removed:    make(map[string]*Bot),
		handlers:   make(map[NodeRef]handlersByBot),
		trust:      newTrust(),
		erasures:   erasures{through: make(map[string]uint64)},

		adminTokens: AdminTokens{byName: make(map[string]AdminToken)},
		botTokens:   botTokens{byBot: make(map[string]BotToken)},

		changes: new(Changes),
	}
}

func newBot(name string) *Bot {
	b := &Bot{
		Name:      name,
		fragments: make(fragments),
		interests: make(handlerTable),
		permits:   make(map[uint32]permit),
		shards:    make(map[ShardKey]*Shard),
		journal:   newJournal(),
		arrivals:  newArrivals(),
		invited:   make(map[discord.Snowflake]bool),
		kv:        newKVStore(),
		ticks:     make(map[string]int64),
		locks:     make(map[string]LockState),
		presences: make(map[uint32]presence),
		clients:   newClients(),

		interactions: newInteractions(),
		answers:      newAnswerStore(),
		histories:    make(map[uint64]deferral.History),
		consumers:    consumers{byName: make(map[string]*Consumer)},
	}
	b.botReaders = botReaders{&b.journal, &b.kv, &b.clients, &b.interactions}
	b.Worker = newWorker(&b.consumers, &b.Config)
	return b
}

// node returns the node that ref names if that process is up, or nil.
func (s *State) node(ref NodeRef) *Node {
	n := s.nodes[ref.ID]
	if n == nil || !n.Up || n.Inc != ref.Inc {
		return nil
	}
	return n
}

// Common refusals.
var (
	noBot   = refused("no such bot")
	noShard = refused("no such shard")
	noNode  = refused("node is unknown or not up")

	noneConnected = refused("the bot has no connected shard")
)

// shard finds a bot's shard.
func (s *State) shard(bot string, k ShardKey) (*Bot, *Shard, Result) {
	b := s.bots[bot]
	if b == nil {
		return nil, nil, noBot
	}
	sh := b.shards[k]
	if sh == nil {
		return b, nil, noShard
	}
	return b, sh, Result{}
}

func (b *Bot) sortedShards() []*Shard {
	out := make([]*Shard, 0, len(b.shards))
	// The leader calls this many times a second. As a rule a bot has exactly the shards of its layout, which need no
	// sorting.
	if len(b.shards) == int(b.Layout) {
		for index := range b.Layout {
			if sh := b.shards[ShardKey{Layout: b.Layout, Index: index}]; sh != nil {
				out = append(out, sh)
			}
		}
	}
	if len(out) == len(b.shards) {
		return out
	}
	out = out[:0]
	for _, k := range sortedKeys(b.shards, ShardKey.compare) {
		out = append(out, b.shards[k])
	}
	return out
}

// inForce reports whether the shard accepts its owner's commands under an epoch. A parked shard accepts no commands,
// since no node was given its epoch. Nor does a shard whose owner is gone, because only the owner's program says which
// handlers the events would have. The next owner receives the uncommitted events again.
func (sh *Shard) inForce(epoch uint64) bool {
	return sh.Epoch == epoch && !sh.Parked && !sh.Owner.None()
}

func (sh *Shard) fenced() Result { return Result{Code: Fenced, Epoch: sh.Epoch, C: sh.C} }

func (sh *Shard) ok() Result { return Result{Code: OK, Epoch: sh.Epoch, C: sh.C} }
