package model

import (
	"time"

	"github.com/botnode/botnode/shard/protocol"
)

// Knobs are the parameters of a history, which are drawn from the seed before anything happens: the size of the
// cluster, and how often each kind of fault occurs. A float64 is a probability.
type Knobs struct {
	Nodes       int
	Shards      int
	Concurrency int  // Discord's max_concurrency
	Chaos       Time // how long faults go on
	Quiet       Time // how long the cluster may then take to come to rest

	Latency Time    // the longest delay of a message between nodes, when nothing is wrong
	Lag     Time    // the longest delay before a follower applies, when nothing is wrong
	Loss    float64 // a message between nodes is lost
	Dup     float64 // a proposal is duplicated
	Limbo   float64 // a copy of a proposal arrives very late
	Split   float64 // a batch goes as two proposals, which may be reordered
	Freeze  float64 // a node freezes between a decision and its execution
	Forward bool    // a leader's own proposals may reach its successor

	SplitVote float64 // two stand for election at once, and nobody wins

	Links   bool // leaders learn who is unreachable
	NoIndex bool // a node counts as fresh without having applied what was committed

	EventEvery Time // the time between two events of a shard
	Delay      Time // how long an event waits to be committed with others
	Run        Time // the longest run of a handler
	SlowAfter  Time // the longest time for which a handler holds up others
	Slots      int  // how many runs a handler may have at a time
	Order      protocol.Order
	Retries    bool // an operator retries dead letters
	FailRate   float64
	KVRate     float64
	TwoRate    float64 // events that two handlers want

	Skip      float64 // Discord skips a number
	Truncate  float64 // Discord withholds events of a replay without a word
	Trim      bool    // heartbeats trim the replay buffer
	Window    Time    // how long a session without a connection can be resumed
	Swallow   float64 // Discord doesn't answer RESUME or IDENTIFY at all
	Refuse    float64 // Discord answers IDENTIFY with op 9
	Slack     float64 // an IDENTIFY is on its way for long
	Curt      bool    // Discord closes each RESUME of a session that is over, and doesn't say so
	Budget    int     // identifies left of the day
	Snapshots bool    // processes restart from snapshots
	Faults    int     // how many faults strike
	Restore   bool    // an older snapshot is restored
	Strict    bool    // digests are computed from scratch as well
	Intents   int     // how often the configured intents change

	Successions int  // how often a new session is to succeed a shard's
	Grow        bool // the bot gets twice as many shards
	Late        Time // the longest delay with which a session hears of a happening

	Placement string // of the bot
	Failback  bool
	Idle      bool // node c is of weight 0
	Programs  bool // each process registers its handlers, and those of the next one differ
	Clients   int  // of the proxy
	Slow      Time // the longest time that a client takes for a page of events
	Store     bool // programs write to the store, under a lock and without
	Ticks     bool // there is a schedule
	Rules     bool // the cluster begins with the oldest rules, and raises them at RulesAt
	RulesAt   Time

	EarlyView bool // a client's session begins from the state before it was opened
	LateRenew bool // the new generation is a command after the restore

	Stale       bool // nodes start handlers without a leader's word
	Again       bool // an entry starts again while its acknowledgement is on its way
	NoFloor     bool // a client is sent what the journal still has, whatever is gone
	Unconfirmed bool // a client that resumes before its confirmed number is moved past that number

	Unplugged string // a node that never reaches Discord again, once it is unplugged

	Worker           bool // each node has a supervisor of a worker
	Standby, Overlap bool // their settings
	Remote           bool // they have a client key, as those in other processes
	RunsOnce         bool // they have the default for reruns, and not link.RerunsCrash
	Conversations    bool // the worker has jobs, interactions and voice, and may linger
	Stops            bool // operators stop and resume the worker; it needs Conversations
	Absences         bool // the worker has the default for worker_replay; it needs Conversations
	Calm             bool // nothing is lost or late, so that deadlines hold

	Await bool // a leader of a new run waits for node c, for a while
}

func drawKnobs(s *Sim) Knobs {
	pick := func(v ...float64) float64 { return v[s.rng.IntN(len(v))] }
	k := Knobs{
		Nodes:       3,
		Shards:      1 + s.rng.IntN(2),
		Concurrency: 1 + s.rng.IntN(2),
		Chaos:       s.between(2*time.Second, 7*time.Second),
		Quiet:       60 * time.Second,
		Latency:     Time(pick(1, 3, 20)) * time.Millisecond,
		Lag:         Time(pick(2, 10, 150)) * time.Millisecond,
		Loss:        pick(0, 0, 0.02, 0.2),
		Dup:         pick(0, 0.1, 0.3),
		Limbo:       pick(0, 0, 0.05, 0.2),
		Split:       pick(0, 0, 0.5),
		Freeze:      pick(0, 0, 0.02, 0.1),
		EventEvery:  Time(pick(30, 80, 200)) * time.Millisecond,
		Run:         Time(pick(5, 50, 400)) * time.Millisecond,
		FailRate:    pick(0, 0, 0.05, 0.2),
		KVRate:      pick(0, 0.2, 0.6),
		TwoRate:     pick(0, 0.2, 0.6),
		Skip:        pick(0, 0.1, 0.4),
		Truncate:    pick(0, 0, 0.3),
		Trim:        s.chance(0.5),
		Window:      Time(pick(1, 4, 30)) * time.Second,
		Swallow:     pick(0, 0, 0.1),
		Refuse:      pick(0, 0, 0.3),
		Budget:      int(pick(1000, 1000, 1000, 2)),
		Snapshots:   s.chance(0.2),
		Faults:      1 + s.rng.IntN(10),
		Restore:     s.chance(0.15),
		Strict:      s.chance(0.03),
		Intents:     int(pick(0, 0, 1, 2)),
		Placement:   []string{"spread", "spread", "prefer:b,a+c"}[s.rng.IntN(3)],
		Failback:    s.chance(0.5),
		Idle:        s.chance(0.2),
		Await:       s.chance(0.2),
		Programs:    s.chance(0.5),
	}
	if s.chance(0.3) {
		k.Clients = 1 + s.rng.IntN(2)
	}
	k.SplitVote = pick(0, 0, 0.3)
	k.Slow = Time(pick(2, 2, 300)) * time.Millisecond
	k.Store = s.chance(0.2)
	k.Ticks = s.chance(0.2)
	k.Rules = s.chance(0.2)
	k.RulesAt = s.between(0, k.Chaos)
	k.SlowAfter = Time(pick(5, 100, 1000)) * time.Millisecond
	k.Slots = int(pick(1, 4, 4))
	orders := []protocol.Order{protocol.OrderUsual, protocol.OrderUsual, protocol.OrderGuild, protocol.OrderChannel}
	k.Order = orders[s.rng.IntN(4)]
	k.Retries = s.chance(0.3)
	k.Curt = s.chance(0.3)
	k.Slack = pick(0, 0.5)
	if s.seed%3 == 0 { // derived from the seed and not drawn, so that the other knobs' draws stay the same
		k.Successions = 1 + int(s.seed/3%4)
		k.Late = Time(s.seed/12%3) * 120 * time.Millisecond
	}
	k.Delay = []Time{0, 40 * time.Millisecond, 0, 40 * time.Millisecond, 300 * time.Millisecond}[s.seed%5]
	return k
}
