//go:build workers && linux

package workers

import (
	"flag"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/botnode/botnode/internal/testkit/goal"
	"github.com/botnode/botnode/internal/testkit/netlab"
	"github.com/botnode/botnode/internal/testkit/wait"
)

var only = flag.String("stops", "", "the kinds of stop, fault or deploy to make, separated by commas; default all")

// stop is a way in which a worker's process ends.
type stop struct {
	name string
	// planned means that botnode begins it, so that no listener may be interrupted or called twice.
	planned bool
	// do ends the worker. It leaves all nodes running.
	do func(c *cluster, w worker, l *load)
}

var (
	killWorker = stop{"kill-worker", false, func(c *cluster, w worker, _ *load) {
		c.Must(syscall.Kill(w.pid, syscall.SIGKILL))
	}}
	termWorker = stop{"term-worker", false, func(c *cluster, w worker, _ *load) {
		c.Must(syscall.Kill(w.pid, syscall.SIGTERM))
	}}
	deploy = stop{"restart", true, func(c *cluster, _ worker, _ *load) {
		c.OK("joe", "worker", "restart")
	}}
	// deployNow is for a bot whose menus are always in use, so that no quiet moment comes.
	deployNow = stop{deploy.name, true, func(c *cluster, _ worker, _ *load) {
		c.OK("joe", "worker", "restart", "--now")
	}}
	killNode = stop{"kill-node", false, func(c *cluster, w worker, l *load) {
		c.end(syscall.SIGKILL, w.node)
		wait.For(c.T, "the worker has ended with its node", func() error { return ended(w.pid) })
		l.served(0)
		c.launch(w.node)
	}}
	// The node still reaches Discord, so that only botnode keeps its worker from answering.
	cutNode = stop{"cut-node", false, func(c *cluster, w worker, l *load) {
		one, all := []int{c.Nodes[w.node].Machine}, []int{1, 2, 3}
		defer c.System.Break(netlab.Fault{From: one, To: all, Link: netlab.Link{Cut: true}})()
		defer c.System.Break(netlab.Fault{From: all, To: one, Link: netlab.Link{Cut: true}})()
		l.served(time.Second)
	}}
	termAll = stop{"term-all", true, func(c *cluster, _ worker, _ *load) { c.restart(syscall.SIGTERM, nodes...) }}
	killAll = stop{"kill-all", false, func(c *cluster, _ worker, _ *load) { c.restart(syscall.SIGKILL, nodes...) }}
	rolling = stop{"rolling", true, func(c *cluster, _ worker, _ *load) {
		for _, id := range nodes {
			c.restart(syscall.SIGTERM, id)
			wait.For(c.T, "the cluster is well", c.well)
		}
	}}

	allStops = []stop{killWorker, termWorker, deploy, killNode, cutNode, termAll, killAll, rolling}
)

// losesNode reports whether the worker's node goes, and with it Discord's answers to the requests in flight.
func (s stop) losesNode() bool {
	return s.name == killNode.name || s.name == cutNode.name || s.name == killAll.name
}

func (c *cluster) restart(signal syscall.Signal, ids ...string) {
	c.T.Helper()
	c.end(signal, ids...)
	c.launch(ids...)
}

// outage is a stop that was made, up to the time at which everything was well again.
type outage struct {
	stop
	from, to time.Time
	// The questions between these two may have been open during the outage. The earlier ones were answered before it,
	// and the later ones belong to the next.
	firstAsked, lastAsked time.Time
	// interrupted is how many more events the status counted as interrupted afterwards.
	interrupted int
}

func (o outage) covers(t time.Time) bool { return !t.Before(o.from) && t.Before(o.to) }

func (o outage) hits(q question) bool { return !q.at.Before(o.firstAsked) && q.at.Before(o.lastAsked) }

// meets returns a test for outages of some kinds that may have hit the question.
func (q question) meets(kind func(stop) bool) func(outage) bool {
	return func(o outage) bool { return kind(o.stop) && o.hits(q) }
}

// disturb makes each stop as often as -times says.
func (c *cluster) disturb(l *load, stops ...stop) (outages []outage) {
	c.T.Helper()
	settled := l.settle()
	for _, s := range chosen(stops...) {
		o := c.interrupt(l, s)
		o.firstAsked, settled = settled, o.lastAsked
		outages = append(outages, o)
	}
	return outages
}

// chosen applies -times and -stops.
func chosen(stops ...stop) []stop {
	return slices.DeleteFunc(slices.Repeat(stops, *times), func(s stop) bool { return !isChosen(s.name) })
}

func isChosen(name string) bool {
	return *only == "" || slices.Contains(strings.Split(*only, ","), name)
}

// interrupt makes a stop, and waits until another process answers and the cluster is well.
func (c *cluster) interrupt(l *load, s stop) outage {
	c.T.Helper()
	before := c.interrupted()
	w, from := c.active(), time.Now()
	c.T.Logf("%s %s: process %d on %s", from.Format(time.StampMilli), s.name, w.pid, w.node)
	s.do(c, w, l)
	wait.For(c.T, "the old process has ended", func() error { return ended(w.pid) })
	wait.For(c.T, "the cluster is well", c.well)
	l.served(0)
	c.awaitStandby()
	settled := l.settle()
	return outage{stop: s, from: from, to: time.Now(), lastAsked: settled, interrupted: c.interrupted() - before}
}

// settle returns the time of its call, once the bot has worked off what was asked until then.
func (l *load) settle() time.Time {
	l.T.Helper()
	now := time.Now()
	l.served(time.Second)
	return now
}

// byStop groups outages by their kind.
func byStop(outages []outage) (groups [][]outage) {
	for _, o := range outages {
		if i := slices.IndexFunc(groups, func(g []outage) bool { return g[0].name == o.name }); i >= 0 {
			groups[i] = append(groups[i], o)
		} else {
			groups = append(groups, []outage{o})
		}
	}
	return groups
}

func interruptedBy(outages []outage) (events int) {
	for _, o := range outages {
		events += o.interrupted
	}
	return events
}

// silence returns the longest time of an outage without one of the moments, which are sorted.
func (o outage) silence(moments []time.Time) (longest time.Duration) {
	for i := 1; i < len(moments); i++ {
		if o.covers(moments[i]) {
			longest = max(longest, moments[i].Sub(moments[i-1]))
		}
	}
	return longest
}

// silences returns the median and the longest silence of outages.
func silences(outages []outage, moments []time.Time) (typical, longest time.Duration) {
	slices.SortFunc(moments, time.Time.Compare)
	var all []time.Duration
	for _, o := range outages {
		all = append(all, o.silence(moments).Round(time.Millisecond))
	}
	return goal.Median(all), slices.Max(all)
}
