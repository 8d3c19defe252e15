//go:build unix

package chaos

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/netlab"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// options describe one run.
type options struct {
	seed          uint64
	length        time.Duration
	nodes, shards int
	rate          int    // messages a second, each of which is answered
	flood         int    // more messages a second, which are only counted; 0 for none
	overloaded    bool   // the flood is more than the cluster can carry, so silences aren't judged
	kinds         string // beginnings of names, "" for all
	virtual       bool   // on the virtual clock, and not as real processes
	network       bool   // the network can break
	disks         bool   // each node has a disk that fails
	bin           string // a program of real processes whose clock can jump; "" for the test's own
	untimed       bool   // the machine may be starved, so silences aren't judged
	logf          func(format string, args ...any)
	soak          bool
	beat          time.Duration // Discord's interval of heartbeats; 5 s where zero
	worker        bool          // the nodes run a scripted worker beside their handlers; it needs the virtual clock
	parts         bool          // the worker runs as parts, and has no replicated files
	spread        bool          // it begins with worker_parts=manager
	reruns        bool          // the worker has --worker-reruns crash, and not the default
	replaysAll    bool          // the worker has worker_replay=all, and not the default
	follows       bool          // shards and leadership follow the worker, which has a home node unless it has parts
	http2         bool          // Discord speaks HTTP/2 over TLS, and compresses its answers
	idleTime      time.Duration // of the schedule, which comes on top of length
	sicknesses    []fault       // they come before the schedule, and on top of length
	nonceOff      bool          // Discord forgets nonces: a planted fault that must be found
}

// every returns the time between two of the run's own requests. d is that time for real processes. On the virtual clock
// the requests are rarer, since they would take most of a seed's CPU time.
func (o options) every(d time.Duration) time.Duration {
	if o.virtual {
		return 10 * d
	}
	return d
}

// runsListenersOnce reports whether the run has a worker whose interrupted listeners aren't called again.
func (o options) runsListenersOnce() bool { return o.worker && !o.reruns }

// record is a fault that was done.
type record struct {
	fault
	what       string
	begun, end time.Time
}

// run is one run of a schedule of faults on a cluster, with all that is recorded about it.
type run struct {
	o        options
	net      *netlab.Lab // nil without namespaces
	cluster  *cluster
	books    *books
	seen     *seen
	history  *history
	commands *commands
	polls    []poll // only runPolls writes it, and the judge reads it afterwards
	payments *payments
	worker   *workerBooks // nil without a worker
	soak     *soak
	flood    *flood
	started  time.Time
	done     chan struct{} // closed when the faults are over
	result   result
	clocks   hold // held while a clock is wrong
	members  hold // held while the voters change, may have to, or must not
	backups  hold // held from a backup to its restore
	// scheduleBegan is when the sicknesses were over.
	scheduleBegan time.Time
	// communities is empty without a worker.
	communities []*community
	// generation counts the restores that have happened, including a restore whose outcome isn't known yet.
	generation atomic.Int64
	// restoring is set while a node may have a restored state that no majority has.
	restoring atomic.Bool
	// brokenFolder is the name of a working directory in which the worker fails at its start.
	brokenFolder atomic.Pointer[string]
	// idlers counts the faults during which nobody uses the cluster.
	idlers atomic.Int32

	mu         sync.Mutex // guards what follows
	violations []string
	records    []record
	restores   []*restoration
	actions    map[string]int
	skipped    int
	noMajority []span
	idleTimes  []span
	sickTimes  []sickTime
	ended      time.Time // when the users stopped writing
}

// maxViolations is how many violations are written down.
const maxViolations = 50

// violate notes that something happened that must not.
func (r *run) violate(format string, args ...any) {
	if r.cluster != nil && r.cluster.closed.Load() {
		return // the run is over, and this is only a consequence
	}
	text := fmt.Sprintf(format, args...)
	r.mu.Lock()
	r.violations = append(r.violations, text)
	n := len(r.violations)
	r.mu.Unlock()
	if n <= maxViolations {
		r.o.logf("%7.1fs  VIOLATION  %s", r.since(time.Now()), text)
	}
}

// did counts an operator's action that has had its effect.
func (r *run) did(action string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.actions[action]++
}

func (r *run) since(t time.Time) float64 { return t.Sub(r.started).Seconds() }

func (r *run) inject(f sim.Fault) {
	if err := r.cluster.Sim.Inject(f); err != nil {
		r.violate("the simulator: %v", err)
	}
}

// sleep waits for d, or until the faults are over.
func (r *run) sleep(d time.Duration) { sleep(r.done, d) }

// sleep waits, and returns false as soon as done is closed.
func sleep(done <-chan struct{}, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-done:
		return false
	}
}

// discordOptions returns a simulated Discord without rate limits. The seed chooses how it behaves where Discord's
// documentation leaves that open.
func (o options) discordOptions() sim.Options {
	rng := rand.New(rand.NewPCG(o.seed, 2))
	percent := func() int {
		if rng.IntN(2) == 0 {
			return 0
		}
		return 1 + rng.IntN(5)
	}
	guilds := 20 * o.shards
	replay := 20_000
	sent := 1 << 20
	if o.virtual {
		guilds = 4 * o.shards
	}
	if o.flood > 0 {
		guilds = loadGuilds
		replay = loadReplay
		sent = 1 // the record of sent events is needed only in runs in which Discord ends a session
	}
	if o.overloaded {
		replay = -1 // Discord drops nothing, so whatever is missing was lost by the cluster
	}
	discord := sim.Options{
		Shards: o.shards, MaxConcurrency: o.shards, Guilds: guilds, ReplayBuffer: replay, Members: 20,
		GlobalLimit: -1, NoRouteLimits: true, CommandLimit: -1, HeartbeatInterval: cmp.Or(o.beat, 5*time.Second),
		SessionStarts: 10_000, KeepSent: sent, KeepHappened: o.worker,
		Switches: sim.Switches{
			SeqHoles: percent(), SeqRepeats: percent(), TrimOnHeartbeat: rng.IntN(2) == 0,
			NonceOff: o.nonceOff, ResumedNotBuffered: rng.IntN(2) == 0, ReplacedCode: []int{4000, -1}[rng.IntN(2)],
		},
	}
	if o.http2 {
		return testcluster.OverHTTP2(discord)
	}
	return discord
}

// begin makes a cluster and waits until it serves.
func begin(t *testing.T, o options) *run {
	t.Helper()
	r := &run{o: o, started: time.Now(), done: make(chan struct{}), actions: map[string]int{}}
	var system testcluster.System = testcluster.Real{}
	if o.virtual {
		virtual := testcluster.NewVirtual(t)
		if o.worker {
			r.worker = newWorkerBooks(r)
			virtual.Worker = r.worker.script
		}
		system = virtual
	} else if o.network {
		var err error
		if r.net, err = netlab.New(o.nodes+1, o.seed); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(r.net.Close)
		system = testcluster.Real{Net: r.net}
	}
	discord := o.discordOptions()
	r.cluster = &cluster{Cluster: testcluster.New(t, system, discord), r: r}
	if !o.virtual && !o.untimed {
		r.cluster.Dir = t.TempDir() // figures are those of a disk
	}
	t.Cleanup(r.cluster.close)
	r.commands = &commands{r: r}
	r.payments = newPayments(r)
	r.cluster.form()
	r.books = newBooks(r)
	r.seen = newSeen(r)
	r.history = newHistory(r)
	o.logf("seed %d: %d nodes, %d shards, %d messages/s for %v, network that breaks: %v, worker: %v, parts: %v, "+
		"reruns: %v, full replay: %v, HTTP/2: %v, Discord %+v",
		o.seed, o.nodes, o.shards, o.rate, o.length, o.network, o.worker, o.parts,
		o.reruns, o.replaysAll, o.http2, discord.Switches)
	if o.replaysAll {
		r.cluster.OK(names[0], "config", "set", "worker_replay=all")
	}
	if o.worker {
		r.communities = []*community{newCommunity(r, 0), newCommunity(r, 1)}
		r.placeWorker()
		r.deployFirst(t)
	}
	if o.soak {
		r.cluster.OK(names[0], "config", "set", fmt.Sprint("retain_bytes=", retainedInSoak(o.length)))
	}
	wait.For(t, "the bot keeps time", func() error { return r.keepsTime(t.Context()) })
	wait.For(t, "the cluster is well", func() error { return r.healthy(t.Context()) })
	// On the virtual clock this wait costs little. Without it, followers would run no handler before the first fault.
	if o.virtual && !o.follows {
		wait.For(t, "the shards are spread", func() error { return r.spread(t.Context()) })
	}
	return r
}

// spread returns nil if each shard is served by a different node.
func (r *run) spread(ctx context.Context) error {
	time.Sleep(second) // the leader waits for seconds before it moves a shard, and each question costs CPU
	st, err := r.cluster.nodes[0].status(ctx)
	if err != nil {
		return err
	}
	owners := map[string]bool{}
	for _, s := range st.Shards {
		owners[s.Owner] = true
	}
	return cmp.Or(served(st, r.o), wait.That(len(owners) == r.o.shards, "their owners are %v", owners))
}

// failures are the violations so far.
func (r *run) failures() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.violations)
}

// execute carries out a schedule of faults, and judges the outcome.
func (r *run) execute(ctx context.Context, faults []fault) {
	r.during(ctx, func(ctx context.Context) {
		for _, f := range r.o.sicknesses {
			r.sicken(ctx, f)
		}
		r.scheduleBegan = time.Now()
		var happening sync.WaitGroup
		for _, f := range faults {
			sleep(ctx.Done(), time.Until(r.scheduleBegan.Add(f.at)))
			happening.Go(func() { r.happen(ctx, f) })
		}
		if len(faults) > 0 || len(r.o.sicknesses) == 0 {
			sleep(ctx.Done(), time.Until(r.scheduleBegan.Add(r.o.length+r.o.idleTime)))
		}
		close(r.done)
		happening.Wait()
	})
}

// during runs trouble while users write, clients use the store and all nodes are watched. Then it judges the outcome.
// trouble has to close r.done, which stops the users and the clients.
func (r *run) during(ctx context.Context, trouble func(context.Context)) {
	r.started = time.Now()
	r.scheduleBegan = r.started
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var wg, load sync.WaitGroup
	for _, f := range r.seen.watchers() {
		wg.Go(func() { f(ctx) })
	}
	if r.o.soak {
		r.soak = &soak{r: r}
		wg.Go(func() { r.soak.sample(ctx) })
	}
	load.Go(func() { r.books.write(ctx) })
	load.Go(r.watchMajority)
	for _, c := range r.communities {
		wg.Go(func() { c.watch(ctx) })
		load.Go(c.live)
	}
	if r.o.hasOrders() {
		load.Go(func() { r.commands.run(ctx) })
	}
	if r.o.hasPolls() {
		load.Go(r.runPolls)
	}
	if r.o.flood > 0 {
		r.flood = &flood{r: r}
		r.flood.begin()
		load.Go(func() { r.flood.wait(ctx) })
	}
	for i := range clients {
		load.Go(func() { r.history.client(ctx, i) })
	}
	trouble(ctx)
	r.inject(sim.Fault{Kind: "clear"})
	load.Wait()
	if r.o.overloaded {
		r.flood.awaitBacklog(ctx)
	}
	r.judge(ctx)
	cancel()
	wg.Wait()
}

// happen does one fault, from its beginning to its end.
func (r *run) happen(ctx context.Context, f fault) {
	begun := time.Now()
	what, end, err := f.kind.begin(r, f)
	if err != nil {
		r.mu.Lock()
		r.skipped++
		r.mu.Unlock()
		r.o.logf("%7.1fs  %s: %v", r.since(begun), f, err)
		return
	}
	r.o.logf("%7.1fs  %s: %s", r.since(begun), f, what)
	var following sync.WaitGroup
	defer following.Wait()
	for _, next := range f.then {
		following.Go(func() {
			sleep(ctx.Done(), next.at)
			r.happen(ctx, next)
		})
	}
	sleep(ctx.Done(), f.length)
	end()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.records = append(r.records, record{f, what, begun, time.Now()})
}

// healthy returns nil if all nodes say that all is well.
func (r *run) healthy(ctx context.Context) error {
	for _, n := range r.cluster.nodes {
		st, err := n.status(ctx)
		if err == nil {
			err = served(st, r.o)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", n.ID, err)
		}
	}
	return nil
}

var errNotWell = errors.New("not well")

func served(st api.Status, o options) error {
	// The status remembers a worker's crashes for five minutes, and says which deploy has failed until the next one.
	isOnlyOfThePast := !slices.ContainsFunc(st.Problems, func(p api.Problem) bool {
		return !slices.Contains([]string{
			"worker_crashing", "worker_deploy_failed", "worker_rolled_back",
			"worker_away", "worker_home_failed", // judgePlaces sees to these
		}, p.Code)
	})
	hasOnlyPastWorkerProblems := o.worker && isOnlyOfThePast
	isWell := st.Health == "ok" || hasOnlyPastWorkerProblems
	if !isWell || st.Leader == nil || st.Stale || len(st.Nodes) != o.nodes || len(st.Shards) != o.shards {
		return fmt.Errorf("%w: health %q, leader %v, stale %v, %d nodes, %d shards, %v", errNotWell,
			st.Health, st.Leader, st.Stale, len(st.Nodes), len(st.Shards), st.Problems)
	}
	for _, n := range st.Nodes {
		if !n.Voter || !n.Fresh || !n.Alive {
			return fmt.Errorf("%w: %s: voter %v, fresh %v, alive %v", errNotWell, n.ID, n.Voter, n.Fresh, n.Alive)
		}
	}
	for _, s := range st.Shards {
		if s.State != "ready" {
			return fmt.Errorf("%w: shard %d is %s at %s", errNotWell, s.ID, s.State, s.Owner)
		}
	}
	return nil
}

// settle waits until the cluster is healthy, but no longer than limit, and not beyond the end of the faults.
func (r *run) settle(limit time.Duration) {
	end := time.Now().Add(limit)
	for r.healthy(context.Background()) != nil && time.Now().Before(end) {
		if !sleep(r.done, r.o.every(50*time.Millisecond)) {
			return
		}
	}
}

// panics are the texts that no log may contain.
var panics = []string{"panic: ", "fatal error: ", "DATA RACE", `"level":"panic"`, `"level":"fatal"`, `"level":"dpanic"`}

// logs looks for panics in all nodes' logs.
func (r *run) logs() {
	for _, n := range r.cluster.nodes {
		for line := range strings.Lines(n.proc().Log()) {
			for _, p := range panics {
				if strings.Contains(line, p) {
					r.violate("%s has in its log: %.300s", n.ID, line)
				}
			}
		}
	}
}
