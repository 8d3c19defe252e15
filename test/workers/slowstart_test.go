//go:build workers && linux

package workers

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// Discord allows three seconds for a deferral, so no other test runs beside this one.
func TestSlowStartFailsNoCommand(t *testing.T) {
	inEachLibrary(t, func(t *testing.T, command []string) {
		underEachPolicyAndReplay(t, func(t *testing.T, flags []string) { testSlowStart(t, command, flags) })
	})
}

func testSlowStart(t *testing.T, command, flags []string) {
	start, stops := 10*time.Second, []stop{deployNow, killWorker, killNode, cutNode}
	if testing.Short() {
		start, stops = 4*time.Second, []stop{killWorker}
	}
	s := newSite(t, 8) // enough channels that none forgets a message
	env := []string{fmt.Sprint("START_SECONDS=", start.Seconds())}
	c := newCluster(s, setup{command: withProgram(command, "slow"), flags: flags, env: env})
	c.serving()
	g := s.commandsAndClicks()
	var outages []outage
	defer func() { g.judge(outages, start, c) }() // also if a wait fails
	g.disturb(c, start, stops, func(o outage) { outages = append(outages, o) })
	g.stop()
	wait.For(t, "no message waits for its answer", func() error {
		left := slices.DeleteFunc(s.postings(s.channels...), func(p posting) bool { return !p.provisional() })
		return wait.That(len(left) == 0, "%d are left: %+v", len(left), left[:min(5, len(left))])
	})
	wait.For(t, "the worker is idle", func() error {
		w, err := c.worker()
		return errors.Join(err, wait.That(w.Unfinished == 0, "%d events are unfinished", w.Unfinished))
	})
}

// disturb is cluster.disturb, and after each stop tries the collectors of the late answers.
func (g *usage) disturb(c *cluster, start time.Duration, stops []stop, made func(outage)) {
	settled := g.settle()
	for _, s := range chosen(stops...) {
		o := c.interrupt(g.load, s)
		if g.clickCollected(c.calls, g.between(o.from, o.to), o.from.Add(start)) == 0 {
			g.T.Errorf("%s: no command was answered late", s.name)
		}
		// A collector ends with its process, so the next stop must not come before its answer.
		wait.For(g.T, "the collectors have answered", func() error {
			left := slices.DeleteFunc(g.between(o.to, time.Now()), func(u use) bool {
				return u.command == nil || len(u.answers) > 0
			})
			return wait.That(len(left) == 0, "no answer to %v", left)
		})
		o.firstAsked, o.lastAsked = settled, g.settle()
		settled = o.lastAsked
		made(o)
	}
}

// tally is what became of the uses during one kind of stop.
type tally struct {
	asked, late, shardless, doubled int
	expired                         int           // the clicks that no process could answer in time
	notified                        int           // the uses that have the notice instead of an answer
	slowest                         time.Duration // to the first answer or the deferral
	faults                          []error
}

// evidence is what Discord knows at the end.
type evidence struct {
	records   map[sim.ID]sim.InteractionRecord
	exists    map[sim.ID]bool // by message
	resumes   []sim.Resume
	outages   []outage
	start     time.Duration // of the bot
	hasReruns bool
	notices   map[sim.ID]int // by interaction
	// Without replaysAll, a click fails if it has expired before the next of the logins.
	replaysAll bool
	logins     []call
}

func (g *usage) judge(outages []outage, start time.Duration, c *cluster) {
	e := evidence{
		records: map[sim.ID]sim.InteractionRecord{}, exists: map[sim.ID]bool{}, resumes: g.Sim.Ledger().Resumes(),
		outages: outages, start: start, hasReruns: c.hasReruns(), notices: map[sim.ID]int{},
		replaysAll: c.replaysAll(), logins: c.calls.ofKind("ready"),
	}
	for _, p := range g.Sim.Ledger().Posted() {
		if isNotice(p) {
			e.notices[p.Interaction]++
		}
	}
	notified := 0
	for _, r := range g.Sim.Ledger().Interactions() {
		e.records[r.ID] = r
	}
	for _, p := range g.postings(g.channels...) {
		e.exists[p.ID] = true
	}
	for _, group := range byStop(outages) {
		var n tally
		for _, o := range group {
			for _, u := range g.between(o.firstAsked, o.lastAsked) {
				if err := n.add(u, o, e); err != nil {
					n.faults = append(n.faults, g.withRequests(err, u))
				}
			}
		}
		g.T.Logf("FIGURE %-11s %d times: of %d interactions %d were answered late, %d failed while no node had their "+
			"shard, %d clicks expired, %d were in flight and are shown twice, %d got the notice, "+
			"%d went wrong otherwise; slowest acknowledgement %v", group[0].name, len(group),
			n.asked, n.late, n.shardless, n.expired, n.doubled, n.notified, len(n.faults), n.slowest)
		notified += n.notified
		if err := errors.Join(n.faults[:min(8, len(n.faults))]...); err != nil {
			g.T.Errorf("%s:\n%v", group[0].name, err)
		}
	}
	if n := interruptedBy(outages); notified > n {
		g.T.Errorf("%d users got the notice, and %d events were interrupted", notified, n)
	}
}

// withRequests adds to an error what Discord was asked about a use.
func (g *usage) withRequests(err error, u use) error {
	id := u.id.String() // the token has it too
	for _, r := range g.Sim.Ledger().Requests() {
		if strings.Contains(r.Path, id) {
			age := r.At.Sub(u.at).Round(time.Millisecond)
			err = fmt.Errorf("%w\n\tafter %v from %s: %s, %d %s", err, age, r.Remote, r.Bucket, r.Status, r.Message)
		}
	}
	if u.command != nil {
		return g.withRequests(fmt.Errorf("%w\n\tthe button is of %v", err, u.command), *u.command)
	}
	return err
}

// add counts a use, and returns an error if its user has seen what the outage doesn't excuse.
func (n *tally) add(u use, o outage, e evidence) (err error) {
	r := e.records[u.id]
	n.asked++
	switch {
	case !r.Acked && e.shardless(r, o):
		n.shardless++
		return nil
	case !r.Acked && u.clicked != 0 && e.expiresUnseen(u, o):
		n.expired++
		return nil
	case !r.Acked:
		return fmt.Errorf("%v has failed", u)
	case len(u.answers) == 0 && e.notices[u.id] == 1 && !e.hasReruns && !o.planned:
		n.notified++
	case !slices.ContainsFunc(u.answers, func(a sim.Shown) bool { return e.exists[a.Message] }):
		return fmt.Errorf("%v is left without an answer", u)
	case len(u.answers) == 2 && e.hasReruns && e.inFlight(u.answers[0]):
		n.doubled++
	case len(u.answers) > 1:
		return fmt.Errorf("%v is answered %d times", u, len(u.answers))
	case u.late():
		n.late++
	}
	n.slowest = max(n.slowest, r.Answered.Sub(r.At).Round(time.Millisecond))
	for _, a := range u.answers {
		err = errors.Join(err, u.check(postingOf(a.Data)))
	}
	return err
}

// expiresUnseen reports whether a click came while the bot was away, and too long before its return.
func (e evidence) expiresUnseen(u use, o outage) bool {
	const onItsWay = time.Second // to the process that has ended
	i := slices.IndexFunc(e.logins, func(login call) bool { return login.at.After(o.from) })
	return !e.replaysAll && i >= 0 && o.from.Sub(u.at) < onItsWay && e.logins[i].at.Sub(u.at) > deferral.After
}

// inFlight reports whether a node was lost while it sent an answer. That may be one from the previous stop's backlog.
func (e evidence) inFlight(answer sim.Shown) bool {
	return slices.ContainsFunc(e.outages, func(o outage) bool {
		return o.losesNode() && answer.At.Sub(o.from).Abs() < time.Second
	})
}

// shardless reports whether the interaction's shard was taken over too late for a deferral. The lost node stays away
// while the bot starts, so no shard moves for another reason in that time.
func (e evidence) shardless(r sim.InteractionRecord, o outage) bool {
	const lastChance = 2700 * time.Millisecond // leaves time for a commit and a request
	i := slices.IndexFunc(e.resumes, func(s sim.Resume) bool {
		return s.Shard[0] == int64(r.Guild>>22)%shards && s.At.After(o.from) && s.At.Sub(o.from) < e.start
	})
	return o.losesNode() && i >= 0 && e.resumes[i].At.Sub(r.At) > lastChance
}
