//go:build unix

package chaos

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"syscall"
	"time"
)

// kind is a kind of fault.
type kind struct {
	name   string
	weight int // how often it is drawn, relative to others
	// least and most bound the fault's length. For a fault that ends a process at once, the length is the time until
	// the process is started again.
	least, most time.Duration
	network     bool // it needs a network that breaks
	disk        bool // it needs disks that fail
	clock       bool // it needs clocks that jump
	pauses      bool // it needs processes that can be stopped
	alsoKills   bool // it ends a process, although it is a fault of the network
	nodes       int  // it needs at least this many nodes
	renews      bool // Discord ends a session
	ofWorker    bool // it needs a worker, and touches nothing else
	needsWorker bool // it needs a worker, and touches something else
	ofParts     bool // it needs a worker with parts
	ofWhole     bool // it needs a worker without parts
	ofHome      bool // it needs a worker with a home node
	ofEvenSeeds bool // it excuses the silences of most of its run, so half of the seeds go without it
	ofFewSeeds  bool // only every fifth seed has it, and then often, so that it meets the other faults
	idles       bool // nobody uses the cluster meanwhile
	lasts       bool // it goes on beside the faults that follow it, at most until the run's end
	// sick is set for the kinds in sicknesses.
	sick *sickness
	// then lists groups of kinds. One fault of each group follows this fault within moments. A random schedule would
	// hardly ever put them so close together.
	then []string
	// begin starts the fault. It returns a description of what was done to which node, and a function that ends the
	// fault. An error means that the fault isn't possible in the cluster's present state, which is no failure of the
	// test.
	begin func(*run, fault) (what string, end func(), err error)
}

const second = time.Second

// kinds lists all that can go wrong. The part of a name before its first hyphen is the kind's group.
var kinds = []kind{
	{name: "kill-leader", weight: 6, most: 3 * second, begin: kill(leader)},
	{name: "kill-follower", weight: 4, most: 3 * second, begin: kill(follower)},
	{name: "kill-owner", weight: 5, most: 3 * second, begin: kill(owner)},
	{name: "kill-unheard", weight: 4, least: 5 * second, most: 6 * second, network: true, begin: killUnheard},
	{name: "kill-all", weight: 2, most: 2 * second, begin: powerCut},
	{name: "stop-leader", weight: 4, least: 2 * second, most: 20 * second, pauses: true, begin: stop(leader)},
	{name: "stop-follower", weight: 3, least: 2 * second, most: 20 * second, pauses: true, begin: stop(follower)},
	{name: "stop-owner", weight: 3, least: 2 * second, most: 20 * second, pauses: true, begin: stop(owner)},
	{
		name: "stop-permit-leader", weight: 2, least: 2 * second, most: 20 * second, renews: true,
		pauses: true, begin: stopPermit(true),
	},
	{
		name: "stop-permit-owner", weight: 2, least: 2 * second, most: 20 * second, renews: true,
		pauses: true, begin: stopPermit(false),
	},
	{name: "term-any", weight: 3, most: 2 * second, begin: term},
	{name: "term-rolling", weight: 1, begin: rolling},

	{name: "op-move", weight: 2, most: 3 * second, begin: move},
	{name: "op-transfer", weight: 2, begin: transfer},
	{name: "op-drain", weight: 2, most: 5 * second, begin: drain},
	{name: "op-rotate", weight: 2, begin: rotate},
	{name: "op-to-dead", weight: 1, least: 11 * second, most: 15 * second, begin: impossible(dead)},
	{name: "op-to-paused", weight: 1, least: 11 * second, most: 15 * second, pauses: true, begin: impossible(paused)},
	{name: "op-to-lagging", weight: 1, least: 11 * second, most: 15 * second, network: true,
		begin: impossible(lagging)},
	{name: "op-forget", weight: 4, begin: forget},
	{
		name: "op-forget-slow", weight: 4, least: second, most: 3 * second, network: true,
		then: []string{"member", "kill"}, begin: forgetSlowly,
	},
	{name: "op-restore", weight: 3, most: 5 * second, begin: restore(false)},
	{name: "op-restore-cut", weight: 2, most: 5 * second, network: true, begin: restore(true)},
	{name: "op-restore-idle", weight: 3, least: 2 * second, most: 5 * second, network: true, begin: restoreWhenIdle},

	{name: "member-demote", weight: 3, least: 10 * second, most: 15 * second, begin: demote},
	{name: "member-leave", weight: 2, most: 3 * second, begin: replace(leave)},
	{name: "member-remove", weight: 2, most: 3 * second, begin: replace(remove)},
	{name: "member-wipe", weight: 2, most: 3 * second, begin: replace(wipe)},

	{name: "clock-leader", weight: 2, least: 2 * second, most: 25 * second, clock: true, begin: jump(leader)},
	{name: "clock-owner", weight: 2, least: 2 * second, most: 25 * second, clock: true, begin: jump(owner)},
	{name: "clock-all", weight: 1, least: second, most: 3 * second, clock: true, begin: jumpAll},

	{name: "disk-hang", weight: 3, least: second / 10, most: 8 * second, disk: true, begin: hangs},
	{
		name: "disk-slow", weight: 20, least: 3 * second, most: 15 * second, ofFewSeeds: true,
		begin: slowDisk(diskVictim, 900*time.Millisecond), // a truncation has five syncs, and must not count as hung
	},
	{name: "disk-error", weight: 3, most: 3 * second, disk: true, begin: diskErrors},
	{name: "disk-full", weight: 2, least: second, most: 10 * second, disk: true, begin: fills},
	{name: "disk-power", weight: 3, most: 2 * second, disk: true, begin: blackout},

	{name: "dc-cut", weight: 2, begin: atDiscord("cut")},
	{name: "dc-close", weight: 3, begin: atDiscord("close")},
	{name: "dc-reconnect", weight: 2, begin: atDiscord("reconnect")},
	{name: "dc-reconnect-first", weight: 1, begin: atDiscord("reconnect_first")},
	{name: "dc-invalid", weight: 2, begin: atDiscord("invalid")},
	{name: "dc-garbage", weight: 1, begin: atDiscord("garbage")},
	{name: "dc-delay", weight: 2, least: second, most: 8 * second, begin: atDiscord("delay")},
	{name: "dc-silence", weight: 1, least: second, most: 8 * second, begin: atDiscord("silence")},
	{name: "dc-outage", weight: 2, least: second, most: 150 * second, begin: atDiscord("outage")},
	{name: "dc-new-session", weight: 2, renews: true, begin: newSession},
	{name: "dc-close-anew", weight: 2, renews: true, begin: closeAnew},
	{ // a shorter block would move nothing
		name: "dc-block-bot", weight: 10, least: 15 * second, most: 40 * second, network: true, lasts: true,
		ofEvenSeeds: true, begin: blocked(workersNode),
	},
	{
		name: "dc-block-leader", weight: 4, least: 15 * second, most: 40 * second, network: true, lasts: true,
		ofEvenSeeds: true, begin: blocked(leader),
	},
	{name: "rest-error", weight: 3, begin: atDiscord("rest_error")},
	{name: "rest-cut", weight: 2, begin: atDiscord("rest_cut")},
	{name: "rest-429", weight: 2, begin: atDiscord("rest_429")},
	{name: "rest-delay", weight: 2, least: second, most: 8 * second, begin: atDiscord("rest_delay")},
	{ // the deferrals of the restart fail
		name: "rest-down", weight: 10, least: 3 * second, most: 8 * second, needsWorker: true,
		then: []string{"worker-slow"}, begin: failRequests,
	},

	{name: "net-leader", weight: 5, least: 2 * second, most: 15 * second, network: true, begin: isolate(leader)},
	{name: "net-owner", weight: 4, least: 2 * second, most: 15 * second, network: true, begin: isolate(owner)},
	{name: "net-all", weight: 2, least: 2 * second, most: 10 * second, network: true, begin: unplug},
	{name: "net-out", weight: 3, least: 2 * second, most: 15 * second, network: true, begin: oneWay(true)},
	{name: "net-in", weight: 3, least: 2 * second, most: 15 * second, network: true, begin: oneWay(false)},
	{name: "net-pair", weight: 3, least: 2 * second, most: 15 * second, network: true, nodes: 3, begin: pair},
	{name: "net-flap", weight: 3, least: 2 * second, most: 10 * second, network: true, begin: flap},
	{name: "net-slow", weight: 3, least: 2 * second, most: 15 * second, network: true, begin: slow},
	{name: "net-slow-one", weight: 3, least: 2 * second, most: 15 * second, network: true, begin: slowOne},
	{name: "net-discord", weight: 3, least: second, most: 40 * second, network: true, begin: offDiscord},
	{
		name: "net-thin", weight: 1, least: 11 * second, most: 15 * second, network: true, alsoKills: true,
		begin: thinLine,
	},
	{name: "net-split", weight: 3, least: 2 * second, most: 15 * second, network: true, nodes: 5, begin: split},
	{name: "net-drop-discord", weight: 4, network: true, begin: dropDiscordConnections},
	{name: "net-drop-peers", weight: 4, network: true, begin: dropPeerConnections},

	{name: "route", weight: 8, least: 2 * second, most: 60 * second, network: true, lasts: true, begin: breakRoute},

	{name: "idle", weight: 5, least: 5 * second, most: 100 * second, idles: true, begin: idle},

	{name: "kill-home", weight: 16, most: 8 * second, ofHome: true, begin: kill(home)},
	{
		name: "net-home", weight: 10, least: 2 * second, most: 15 * second, ofHome: true, network: true,
		begin: isolate(home),
	},
	{name: "kill-home-breaks", weight: 6, most: 3 * second, ofHome: true, begin: breakHome},
	{name: "worker-takeover", weight: 10, most: 8 * second, ofWorker: true, ofHome: true, begin: takeOver},
	{name: "worker-kill", weight: 16, most: 3 * second, ofWorker: true, ofWhole: true, begin: killWorker},
	{name: "worker-restart", weight: 8, most: 3 * second, ofWorker: true, begin: restartWorker},
	{name: "worker-slow", weight: 10, least: 3 * second, most: 5 * second, ofWorker: true, begin: restartSlowly},
	{name: "worker-deploy", weight: 14, most: 3 * second, ofWorker: true, begin: deploy(codeWorks)},
	{name: "worker-deploy-exits", weight: 6, most: 3 * second, ofWorker: true, begin: deploy(codeExits)},
	{name: "worker-deploy-crashes", weight: 6, most: 3 * second, ofWorker: true, begin: deploy(codeCrashes)},
	{name: "worker-deploy-migrates", weight: 6, most: 3 * second, ofWorker: true, begin: deploy(codeMigrates)},
	{name: "worker-stop", weight: 12, most: 10 * second, ofWorker: true, begin: stopWorker},
	{name: "worker-exec-beside", weight: 6, most: 3 * second, ofWorker: true, begin: execCommand(false)},
	{name: "worker-exec-stop", weight: 12, most: 3 * second, ofWorker: true, begin: execCommand(true)},
	{name: "worker-env", weight: 8, most: 3 * second, ofWorker: true, begin: changeEnv},
	{name: "worker-rollback", weight: 4, most: 3 * second, ofWorker: true, begin: rollBack},
	{name: "worker-put", weight: 6, most: 3 * second, ofWorker: true, ofWhole: true, begin: putSettings},
	{name: "worker-part-kill", weight: 16, most: 3 * second, ofWorker: true, ofParts: true, begin: killPart},
	{name: "worker-part-restart", weight: 6, most: 3 * second, ofWorker: true, ofParts: true, begin: restartPart},
	{name: "worker-parts", weight: 16, most: 3 * second, ofWorker: true, ofParts: true, begin: changeParts},
	{ // an exec or a change of a variable meets the canary
		name: "worker-canary-exec", weight: 10, most: 3 * second, ofWorker: true, ofParts: true,
		then: []string{"worker-e"}, begin: deployToCanary,
	},
	{
		name: "worker-canary-stop", weight: 5, most: 3 * second, ofWorker: true, ofParts: true,
		then: []string{"worker-stop"}, begin: deployToCanary,
	},
	{ // the guilds change their parts while one part is behind the others
		name: "worker-part-behind", weight: 12, most: 3 * second, ofWorker: true, ofParts: true,
		then: []string{"worker-parts"}, begin: killPart,
	},
}

// chooser finds a victim.
type chooser func(*run, *rand.Rand) (*node, error)

// leader chooses the node that most nodes take for the leader.
func leader(r *run, _ *rand.Rand) (*node, error) {
	if n := r.seen.leader(); n != "" {
		return r.cluster.byID(n), nil
	}
	return nil, fmt.Errorf("%w: no leader is known", errSkipped)
}

func follower(r *run, rng *rand.Rand) (*node, error) {
	others := r.nodesBut(r.cluster.byID(r.seen.leader()))
	return others[rng.IntN(len(others))], nil
}

func (r *run) nodesBut(n *node) []*node {
	return slices.DeleteFunc(slices.Clone(r.cluster.nodes), func(x *node) bool { return x == n })
}

// owner chooses the owner of a random shard.
func owner(r *run, rng *rand.Rand) (*node, error) {
	shard := rng.IntN(r.o.shards)
	if id := r.seen.owner(shard); id != "" {
		return r.cluster.byID(id), nil
	}
	return nil, fmt.Errorf("%w: shard %d has no owner", errSkipped, shard)
}

// slowest is the node with the slowest link from the leader, or any node if there is no slow one.
func slowest(r *run, rng *rand.Rand) (*node, error) {
	lead, err := leader(r, rng)
	if err != nil {
		return nil, err
	}
	delay := func(n *node) time.Duration {
		return r.cluster.System.Link(lead.Machine, n.Machine).Delay.Truncate(time.Millisecond)
	}
	all := append([]*node{r.anyNode(rng)}, r.cluster.nodes...) // the first wins among equals
	return slices.MaxFunc(all, func(a, b *node) int { return cmp.Compare(delay(a), delay(b)) }), nil
}

func anyone(r *run, rng *rand.Rand) (*node, error) { return r.anyNode(rng), nil }

func (r *run) anyNode(rng *rand.Rand) *node { return r.cluster.nodes[rng.IntN(len(r.cluster.nodes))] }

// oftenLeader returns the leader in half of the calls, if a leader is known, and otherwise a random node.
func (r *run) oftenLeader(rng *rand.Rand) *node {
	n := r.anyNode(rng)
	if lead := r.cluster.byID(r.seen.leader()); rng.IntN(2) == 0 && lead != nil {
		return lead
	}
	return n
}

// held chooses a victim and locks its hold, which the caller unlocks when the fault has ended. It fails if another
// fault is acting on the victim.
func (c chooser) held(r *run, f fault) (*node, error) {
	n, err := c(r, f.rng())
	if err != nil {
		return nil, err
	}
	if !n.hold.TryLock() {
		return nil, fmt.Errorf("%w: %s has trouble enough", errSkipped, n.ID)
	}
	return n, nil
}

func kill(who chooser) func(*run, fault) (string, func(), error) {
	return func(r *run, f fault) (string, func(), error) {
		n, err := who.held(r, f)
		if err != nil {
			return "", nil, err
		}
		r.cluster.kill(n)
		return "kill -9 " + n.ID, func() {
			defer n.hold.Unlock()
			r.cluster.start(n)
		}, nil
	}
}

// powerCut kills all nodes, and starts them again one after the other. Their disks keep all that they have written,
// even what they haven't synced. blackout is the fault that loses unsynced data.
func powerCut(r *run, f fault) (string, func(), error) {
	held := r.holdAll()
	for _, n := range held {
		r.cluster.kill(n)
	}
	return fmt.Sprintf("kill -9 of %d nodes at once", len(held)), func() { r.startAll(held, f, r.cluster.start) }, nil
}

// holdAll locks the hold of each node on which no other fault is acting, and returns these nodes.
func (r *run) holdAll() (held []*node) {
	for _, n := range r.cluster.nodes {
		if n.hold.TryLock() {
			held = append(held, n)
		}
	}
	return held
}

// startAll starts held nodes in a random order, and unlocks their holds.
func (r *run) startAll(held []*node, f fault, start func(*node)) {
	rng := f.rng()
	rng.Shuffle(len(held), func(i, k int) { held[i], held[k] = held[k], held[i] })
	for _, n := range held {
		start(n)
		n.hold.Unlock()
		r.sleep(time.Duration(rng.IntN(500)) * time.Millisecond)
	}
}

func stop(who chooser) func(*run, fault) (string, func(), error) {
	return func(r *run, f fault) (string, func(), error) {
		n, err := who.held(r, f)
		if err != nil {
			return "", nil, err
		}
		r.cluster.signal(n, syscall.SIGSTOP)
		return "SIGSTOP " + n.ID, func() {
			defer n.hold.Unlock()
			r.cluster.signal(n, syscall.SIGCONT)
		}, nil
	}
}

// term ends a node as an operator does.
func term(r *run, f fault) (string, func(), error) {
	n, err := chooser(anyone).held(r, f)
	if err != nil {
		return "", nil, err
	}
	r.cluster.term(n)
	return "SIGTERM " + n.ID, func() {
		defer n.hold.Unlock()
		r.cluster.start(n)
	}, nil
}

func rolling(r *run, _ fault) (string, func(), error) {
	for _, n := range r.cluster.nodes {
		if !n.hold.TryLock() {
			continue
		}
		r.cluster.term(n)
		r.cluster.start(n)
		n.hold.Unlock()
		r.settle(10 * second) // other faults may keep the cluster from settling
	}
	return "SIGTERM and start of every node in turn", func() {}, nil
}
