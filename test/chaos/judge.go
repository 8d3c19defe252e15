//go:build unix

package chaos

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/testkit/testbot"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/test/tally"
)

const (
	// healLimit is how long a cluster may take to be well once all faults are over.
	healLimit = 60 * time.Second
	// drainLimit is how long the healthy cluster may then take to handle the events that are left.
	drainLimit = 90 * time.Second
	// moveLimit is how long a planned move may leave a session without a connection, when all faults are over.
	moveLimit = 100 * time.Millisecond
)

// result has the figures of a run.
type result struct {
	seed       uint64
	length     time.Duration
	faults     map[string]int // by the group of the kind: kill, stop, ...
	actions    map[string]int // operators' actions that had their effect
	skipped    int
	messages   int
	withheld   int // messages that Discord never delivered
	undone     int // messages that a restore took back
	hidden     int // answers that only the nonce kept from being seen twice
	blamed     int // entries whose fourth runner was killed, retried as an operator does
	orders     int // orders that have committed
	calls      int // of the paid service
	tickets    int // drawn from the contested key
	commands   int // commands that were acknowledged
	expired    int // commands for handlers in Go that Discord has delivered, and that weren't acknowledged
	processes  int // of the worker
	listeners  int // runs of the worker's listeners
	identifies int
	resumes    int
	digests    int // digests that the nodes have reported, all together
	compared   int // indexes at which several nodes reported a digest
	epochs     int // pairs of shard and epoch with an owner
	ops        int // operations in the clients' history
	unknown    int // operations without a known outcome
	packets    int // packets that the network lost
	heal       time.Duration
	silent     time.Duration              // the longest silence of a shard while a majority could talk
	silences   map[string][]time.Duration // by kind
	violations []string

	// Of an overloaded run.
	backlog int // messages of the flood that weren't counted yet when the last one was said
	carried int // messages of the flood that were counted in a second, from the first to the last

	// Of a worker whose listeners run once.
	interrupted int // runs that the end of their process has cut short
	neverBegun  int // jobs that were lost with a node before they began
	notices     int // commands whose users were told of an interruption
}

// judge waits until the cluster is healthy again, and then runs all checks.
func (r *run) judge(ctx context.Context) {
	over := time.Now()
	err := wait.Try(healLimit, func() error {
		err := r.healthy(ctx)
		if err != nil { // dead letters alone make a cluster unwell
			err = errors.Join(err, r.revive(ctx))
		}
		return err
	})
	res := &r.result
	res.heal = time.Since(over)
	if err != nil {
		r.violate("the cluster has not healed: %v", err)
	}
	// A restore brings back its backup's drain, which keeps the worker away from that node.
	if (r.o.parts || r.o.follows) && len(r.restorations()) > 0 {
		for _, n := range r.cluster.nodes {
			r.undrain(n)
		}
	}
	if err := wait.Try(drainLimit, func() error { return r.drained(ctx) }); err != nil {
		r.violate("not everything is handled: %v", err)
	}
	limit := answerLimit
	if r.o.untimed {
		limit = wait.Patience
	}
	if err := wait.Try(limit, func() error { return r.keepsTime(ctx) }); err != nil {
		r.violate("the time: %v", err)
	}
	r.rotated(ctx)
	r.sameEverywhere(ctx)
	fates, err := r.books.fates(ctx)
	if err != nil {
		r.violate("the marks of messages: %v", err)
	}
	want, excused, undone := wanted(fates)
	res.messages = tally.Sum(want.Guilds) + excused + undone
	res.withheld = excused
	res.undone = undone
	if r.flood != nil {
		want.Chatter = r.flood.want()
		r.o.logf("LOAD %s", r.flood.figures())
	}
	res.hidden, err = want.Ledger(r.tallyPosts())
	if err != nil {
		r.violate("answers: %v", err)
	}
	for _, n := range r.cluster.nodes {
		r.store(ctx, n, want)
	}
	r.judgeOrders(ctx, fates)
	r.judgeTickets(ctx, fates)
	r.judgePolls(ctx)
	if r.worker != nil {
		r.commands.judge(r.worker.judge(ctx, fates))
		r.judgeClicks()
		r.judgeFailedInteractions()
		r.worker.judgeCount(ctx)
	} else {
		r.commands.judge(r.commands.storedEffects(ctx))
		r.commands.judgeExpired(ctx)
		r.commands.judgeFailedCommits(ctx)
	}
	r.liveness()
	r.judgeSickTimes()
	r.judgePlaces(ctx)
	r.sessions()
	r.gaps(ctx)
	r.logs()
	res.ops, res.unknown = r.history.judge()
	if r.soak != nil {
		r.soak.judge()
	}
	r.count()
}

// drained returns nil if all messages have their answers and no node knows of an
// entry without its Done.
func (r *run) drained(ctx context.Context) error {
	if err := r.books.allAnswered(ctx); err != nil {
		return err
	}
	for _, n := range r.cluster.nodes {
		st, err := n.status(ctx)
		if err != nil {
			return err
		}
		for _, b := range st.Bots {
			if b.DeadLetters > 0 {
				if err := r.revive(ctx); err != nil {
					return err
				}
			}
			if b.Unacked+b.DeadLetters > 0 {
				return fmt.Errorf("%s: %d entries are left, %d given up", n.ID, b.Unacked, b.DeadLetters)
			}
		}
	}
	if r.worker != nil {
		return r.worker.settled(ctx)
	}
	return nil
}

// revive retries the dead letters, as an operator does. A dead letter is allowed only if the fourth node in a row was
// killed while it ran the entry, or the third part in a row. So a run in which no process has ended allows none of a Go
// handler. A worker's dead letter can only be dropped.
func (r *run) revive(ctx context.Context) error {
	for _, n := range r.cluster.nodes {
		dead, err := n.client.DeadLetters(ctx)
		if err != nil {
			return err
		}
		for _, d := range dead {
			isOfWorker := r.worker.excuseDeadLetter(d.Pos)
			if err := n.client.DeadLetter(ctx, d.Pos, !isOfWorker); errors.Is(err, errs.ErrNotFound) {
				continue // this node is behind
			} else if err != nil {
				return err
			}
			r.result.blamed++
			isBlamedForKills := r.cluster.hasLostProcess.Load() && strings.Contains(d.Error, "even when it ran alone")
			if !isOfWorker && !isBlamedForKills {
				r.violate("given up: %+v", d)
			}
		}
	}
	return nil
}

// sameEverywhere waits until all nodes have applied the log up to the same entry. Their digests are compared on the
// way, as they are during the whole run.
func (r *run) sameEverywhere(ctx context.Context) {
	err := wait.Try(20*time.Second, func() error {
		var first api.Digest
		for i, n := range r.cluster.nodes {
			d, err := n.client.Digest(ctx)
			if err != nil {
				return err
			}
			if err := r.seen.digest(n.ID, d); err != nil {
				r.violate("%v", err)
			}
			if i > 0 && d.AppliedIndex != first.AppliedIndex {
				return fmt.Errorf("%s is at index %d, another at %d", n.ID, d.AppliedIndex, first.AppliedIndex)
			}
			first = d
		}
		return nil
	})
	if err != nil {
		r.violate("the nodes don't come to the same index: %v", err)
	}
}

// store compares a node's keys with the values that the users' messages must have produced.
func (r *run) store(ctx context.Context, n *node, want *tally.Want) {
	items, err := n.client.KVList(ctx, "")
	if err != nil {
		r.violate("%s: %v", n.ID, err)
		return
	}
	items = slices.DeleteFunc(items, func(it api.KVItem) bool {
		judgedElsewhere := []string{
			historyPrefix, clockPrefix, markPrefix, orderPrefix, commandPrefix, "botnode/timer/distant/", ballastKey,
			testbot.BeganPrefix, testbot.RanOnPrefix, testbot.TicketPrefix, testbot.PollPrefix,
		}
		return slices.ContainsFunc(judgedElsewhere, func(prefix string) bool {
			return strings.HasPrefix(it.Key, prefix)
		})
	})
	if err := want.Store(items); err != nil {
		r.violate("%s: %v", n.ID, err)
	}
}

// sessions checks the IDENTIFYs and RESUMEs that Discord has seen. Above all, no new session may replace a session that
// Discord hasn't ended.
func (r *run) sessions() {
	l := r.cluster.Sim.Ledger()
	renewed := r.renewals()
	ids := l.Identifies()
	refused := 0
	for _, x := range l.Resumes() {
		if x.Result == "ok" {
			continue
		}
		refused++
		if renewed == 0 {
			r.violate("a RESUME was refused: %+v", x)
		}
	}
	r.result.identifies = len(ids)
	r.result.resumes = len(l.Resumes())
	over := refused + len(r.books.endings())
	most := r.o.shards*(1+len(r.restorations())) + over
	notOnePerShard := renewed == 0 && len(ids) != r.o.shards
	// Each fault may cost one more IDENTIFY: if a node dies between a new session's first event and its entry in the
	// log, the next owner begins yet another session.
	tooMany := renewed > 0 && len(ids) > most+len(r.records)
	if notOnePerShard || tooMany {
		r.violate("%d IDENTIFYs for %d shards and %d sessions that Discord ended: %+v", len(ids), r.o.shards, over, ids)
	}
	lost := map[string]bool{}
	for _, o := range r.books.orphans(l) {
		lost[o.sid] = true
		if !o.dropped && !r.troubled(o.begun) {
			r.violate("a session of shard %d was begun at %.1fs and forgotten, with no trouble there: %+v",
				o.shard, r.since(o.begun), o)
		}
	}
	// A healthy cluster still moves shards to a node that has come back, and a session has no connection for a moment
	// of such a move.
	if err := wait.Try(moveLimit, func() error { return r.allConnected(lost) }); err != nil {
		r.violate("%v", err)
	}
	if live := r.cluster.Sim.LiveSessions(); renewed == 0 && len(live) != r.o.shards {
		r.violate("%d live sessions for %d shards", len(live), r.o.shards)
	}
}

// allConnected returns an error if a live session has no connection, and isn't among the lost ones.
func (r *run) allConnected(lost map[string]bool) error {
	for _, s := range r.cluster.Sim.LiveSessions() {
		if !s.Connected && !lost[s.ID] {
			return fmt.Errorf("the session of shard %d has no connection", s.Shard[0])
		}
	}
	return nil
}

// gaps checks the gaps that the nodes have recorded. There must be a gap if Discord has withheld messages. There may be
// none if no session was lost, unless the simulator skips sequence numbers in this run.
func (r *run) gaps(ctx context.Context) {
	w := r.o.discordOptions().Switches
	renewed := r.renewals() > 0
	skips := w.SeqHoles > 0 || w.ResumedNotBuffered
	for _, n := range r.cluster.nodes {
		st, err := n.client.Status(ctx, false)
		if err != nil || len(st.Bots) != 1 {
			r.violate("%s: %d bots, %v", n.ID, len(st.Bots), err)
			continue
		}
		g := st.Bots[0].Gaps
		hasNeedlessGap := g > 0 && !renewed && !skips
		lacksGap := g == 0 && r.result.withheld > 0
		if hasNeedlessGap || lacksGap {
			r.violate("%s has recorded %d gaps: %d messages were withheld, sessions refused: %v, numbers skip: %v",
				n.ID, g, r.result.withheld, renewed, skips)
		}
	}
}

// troubled reports whether a fault of nodes, or of the network between them, was going on at the given time or began
// within two seconds after it.
func (r *run) troubled(at time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.ContainsFunc(r.records, func(x record) bool {
		group, _, _ := strings.Cut(x.kind.name, "-")
		return slices.Contains(silent, group) && x.begun.Before(at.Add(2*time.Second)) && x.end.After(at)
	})
}

// renewals counts the faults that ended a session, and the restores.
func (r *run) renewals() (n int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, x := range r.records {
		if x.kind.renews {
			n++
		}
	}
	return n + len(r.restores)
}

// longSilence is the length above which a silence is logged. An ordinary take-over is shorter.
const longSilence = 5 * time.Second

// silent has the groups of faults after which another node takes shards over, so that these are silent for a while.
var silent = []string{"kill", "stop", "term", "disk", "net", "clock", "op", "member", "sick"}

// count fills in the rest of the result's figures.
func (r *run) count() {
	res := &r.result
	res.seed = r.o.seed
	res.length = r.o.length
	res.faults = map[string]int{}
	res.silences = map[string][]time.Duration{}
	posted := r.cluster.Sim.Ledger().Posted()
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, x := range r.records {
		group, _, _ := strings.Cut(x.kind.name, "-")
		res.faults[group]++
		causesTakeover := slices.Contains(silent, group) && !x.kind.renews
		isOnlyCause := causesTakeover && r.alone(x)
		if x.again || isOnlyCause {
			d := r.books.silence(posted, x.begun, x.end)
			name := x.kind.name
			if x.again {
				name += " again"
			}
			res.silences[name] = append(res.silences[name], d)
			if d > longSilence {
				r.o.logf("LONG SILENCE of %v around %s: %s", d.Round(time.Millisecond), x.fault, x.what)
			}
		}
	}
	res.skipped = r.skipped
	res.actions = r.actions
	r.seen.mu.Lock()
	defer r.seen.mu.Unlock()
	res.digests = r.seen.answers
	res.compared = r.seen.compared
	res.epochs = len(r.seen.owners)
	if r.net != nil {
		res.packets = r.net.Lost()
	}
}

// alone reports whether no other fault overlapped x, or ended within a second before x began. Then x is the cause of
// any silence during x.
func (r *run) alone(x record) bool {
	return !slices.ContainsFunc(r.records, func(o record) bool {
		return o.n != x.n && o.begun.Before(x.end) && x.begun.Before(o.end.Add(time.Second))
	})
}

// String returns the figures as one line.
func (res *result) String() string {
	return fmt.Sprintf("%v: faults %v, %d left out; actions %v; %d messages, %d withheld by Discord, "+
		"%d undone by restores, answers hidden by their nonce %d, retried dead letters %d; "+
		"%d orders with %d paid calls; %d tickets; %d commands, %d expired; "+
		"%d processes of the worker with %d runs of listeners; "+
		"%d runs interrupted for good, %d jobs lost before they began, %d notices; "+
		"IDENTIFYs %d, RESUMEs %d; digests %d, compared at %d indexes; owners of %d epochs; "+
		"%d requests to the store, %d of unknown outcome; "+
		"%d packets lost; silent with a majority for %v at most; healed in %v; %d violations",
		res.length, res.faults, res.skipped, res.actions, res.messages, res.withheld,
		res.undone, res.hidden, res.blamed,
		res.orders, res.calls, res.tickets, res.commands, res.expired, res.processes, res.listeners,
		res.interrupted, res.neverBegun, res.notices,
		res.identifies, res.resumes, res.digests, res.compared, res.epochs, res.ops, res.unknown, res.packets,
		res.silent.Round(time.Millisecond), res.heal.Round(time.Millisecond), len(res.violations))
}
