//go:build workers && linux

package workers

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/botnode/botnode/internal/testkit/goal"
)

// What --files may cost. The two times are goals.
const (
	maxHold        = 15 * time.Millisecond // with a database of smallMiB
	maxLogPerWrite = 32 << 10              // bytes, with any database
	// resolution is how far the medians of two equal clusters may be apart.
	resolution = 500 * time.Microsecond

	smallMiB, largeMiB = 10, 256
)

func TestFilesOverhead(t *testing.T) {
	skipMeasurementIfShort(t)
	if !hasBetterSQLite() {
		t.Skip(lacksSQLite)
	}
	for _, mib := range []int{smallMiB, largeMiB} {
		for _, journal := range []string{"delete", "wal"} {
			t.Run(fmt.Sprintf("%dMiB-%s", mib, journal), func(t *testing.T) { filesOverhead(t, mib, journal) })
		}
	}
}

func filesOverhead(t *testing.T, mib int, journal string) {
	plain, replicated := withDatabase(t, mib, journal), withDatabase(t, mib, journal, "--files", "data")
	before := replicated.memory()
	with, without := compareCosts(replicated, plain, "write")
	if logged := with.logPerMessage() - without.logPerMessage(); logged > maxLogPerWrite {
		t.Errorf("a write costs %.0f bytes of log, want at most %d", logged, maxLogPerWrite)
	}
	if mib == smallMiB {
		goal.AddsAtMost(t, "an answer after a write; control: no --files", maxHold, with.answers, without.answers)
	}
	with, without = compareCosts(replicated, plain, "read")
	goal.AddsAtMost(t, "an answer after a read; control: no --files", resolution, with.answers, without.answers)
	t.Logf("FIGURE MiB of memory, with the worker on %s: %v, before the load %v, without --files %v",
		replicated.active().node, replicated.memory(), before, plain.memory())
	plain.kill(nodes...)

	l := replicated.numbered(20, "write")
	l.settle()
	var outages []outage
	for range 3 {
		outages = append(outages, replicated.interrupt(l, wipeNode))
	}
	replicated.finishAfterAbsences(l)
	l.logSilences(outages)
}

// withDatabase returns a cluster whose bot has filled its database, and has warmed up.
func withDatabase(t *testing.T, mib int, journal string, flags ...string) *cluster {
	command, began := withProgram(discordJS.command(t), "database"), time.Now()
	c := newCluster(newSite(t, 4), setup{
		command: command, flags: flags, oneHost: true, homes: true, copied: command[1:],
		env: []string{fmt.Sprint("MIB=", mib), "JOURNAL=" + journal, nodePathWithSQLite()},
	})
	c.OK("joe", "config", "set", "event_delay=off") // its wait for other events would blur both medians
	c.serving()
	l := c.numbered(20, "write")
	l.served(0)
	t.Logf("FIGURE flags %q: the first answer after %.1f s and %.1f MiB of log",
		flags, time.Since(began).Seconds(), c.logBytes("joe")/(1<<20))
	l.served(5 * time.Second)
	l.finish()
	return c
}

// cost is what the messages of several rounds have taken.
type cost struct {
	answers  []time.Duration
	logBytes float64
}

func (x *cost) addRound(c *cluster, verb string) {
	before, l := c.logBytes("joe"), c.numbered(20, verb)
	l.served(2 * time.Second)
	l.finish()
	x.logBytes += c.logBytes("joe") - before
	for _, q := range l.read() {
		x.answers = append(x.answers, q.answers[0].At.Sub(q.at).Round(10*time.Microsecond))
	}
}

func (x *cost) logPerMessage() float64 { return x.logBytes / float64(len(x.answers)) }

func (x *cost) String() string {
	return fmt.Sprintf("median %v, at most %v, %.0f bytes of log",
		goal.Median(x.answers), slices.Max(x.answers), x.logPerMessage())
}

// compareCosts measures messages with --files and without. The clusters take turns, since they share a disk.
func compareCosts(replicated, plain *cluster, verb string) (with, without cost) {
	for range *times {
		with.addRound(replicated, verb)
		without.addRound(plain, verb)
	}
	plain.T.Logf("FIGURE %d times %s: %v; without --files %v", len(with.answers), verb, &with, &without)
	return with, without
}

// memory returns each node's mebibytes.
func (c *cluster) memory() map[string]int {
	mib := map[string]int{}
	for _, id := range nodes {
		mib[id] = int(c.metric(id, "botnode_memory_bytes")) >> 20
	}
	return mib
}
