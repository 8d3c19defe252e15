//go:build unix

package chaos

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/botnode/botnode/internal/testkit/disklab"
	"github.com/botnode/botnode/internal/testkit/netlab"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/testproc"
)

var (
	seedFlag  = flag.Uint64("seed", 0, "the one seed to run; 0 is as many as -chaos.seeds says, from -chaos.first on")
	firstFlag = flag.Uint64("chaos.first", 1, "the first of the seeds")
	seedsFlag = flag.Int("chaos.seeds", 0, "how many seeds run (0: a few fixed ones)")
	timeFlag  = flag.Duration("chaos.time", 0, "how long faults happen: in all, or in TestSearch for each seed")
	nodesFlag = flag.Int("chaos.nodes", 0, "3 or 5 nodes; 0 is 3, and 5 for every fourth seed")
	rateFlag  = flag.Int("chaos.rate", 0, "messages a second (0: 60, and 6 on the virtual clock)")
	kindsFlag = flag.String("chaos.kinds", "",
		"beginnings of the names of the kinds of fault that are wanted, as in kill,net-slow")
	netFlag = flag.String("chaos.net", "auto",
		"lab: nodes in namespaces, with a network that breaks; loopback: without; auto: lab where it can be had")
	diskFlag = flag.String("chaos.disks", "auto", "lab: each node has a disk that fails; none: the machine's; auto: "+
		"the lab's where it can be had, and in long runs")
	listFlag = flag.Bool("chaos.list", false, "print the schedules and run nothing")
	overFlag = flag.Int("chaos.overlap", 4,
		"how many of ten faults begin while another lasts; with 0 silences are those of one fault")
	keepFlag  = flag.Bool("chaos.keep", false, "keep the logs of runs that don't fail, too")
	againFlag = flag.String("chaos.again", "", "a schedule of pairs of kinds, as in net-leader+net-owner")

	spreadFlag = flag.Bool("chaos.spread", false, "on the virtual clock, each seed has a worker with a spread manager")
)

func TestMain(m *testing.M) { os.Exit(testcluster.Main(m)) }

// network reports whether nodes are to be on a network that breaks.
func network(t *testing.T) bool {
	t.Helper()
	if *netFlag == "loopback" {
		return false
	}
	lab, err := netlab.New(1, 1)
	if err == nil {
		lab.Close()
		return true
	}
	if !errors.Is(err, netlab.ErrUnavailable) || *netFlag == "lab" {
		t.Fatal(err)
	}
	t.Logf("nodes are on loopback, no fault of the network happens: %v", err)
	return false
}

// disks reports whether each node is to have a disk that fails.
func disks(t *testing.T, wanted bool) bool {
	t.Helper()
	if *diskFlag == "none" || *diskFlag == "auto" && !wanted {
		return false
	}
	d, err := disklab.New(filepath.Join(t.TempDir(), "disk"), 0)
	if err == nil {
		if err := d.Close(); err != nil {
			t.Fatal(err)
		}
		return true
	}
	if !errors.Is(err, disklab.ErrUnavailable) || *diskFlag == "lab" {
		t.Fatal(err)
	}
	t.Logf("nodes are on the machine's disk, which doesn't fail: %v", err)
	return false
}

// virtualOptions are those of a run on the virtual clock.
func virtualOptions(t *testing.T, seed uint64, length time.Duration) options {
	o := options{
		seed: seed, length: length, nodes: cmp.Or(*nodesFlag, 3), shards: 3, rate: cmp.Or(*rateFlag, 6),
		kinds: *kindsFlag, virtual: true, network: true, logf: t.Logf,
	}
	if *nodesFlag == 0 && seed%4 == 0 {
		o.nodes = 5
	}
	o.spread = seed%13 == 7 || seed%13 == 8 || *spreadFlag
	o.parts = seed%13 >= 10 || o.spread
	o.worker = seed%3 == 0 || o.parts
	o.reruns = o.worker && seed%7 < 2
	o.replaysAll = o.worker && seed%17 >= 12
	o.follows = o.worker && seed%2 == 0
	o.http2 = seed%5 < 2
	return o
}

// realOptions are those of a run of real processes in the long form.
func realOptions(t *testing.T, seed uint64, length time.Duration) options {
	t.Helper()
	if testing.Short() {
		t.Skip("long form: real processes for a quarter of a minute or more")
	}
	o := virtualOptions(t, seed, length)
	o.virtual = false
	o.rate = cmp.Or(*rateFlag, 60)
	o.network = network(t)
	o.disks = disks(t, false)
	o.worker = false
	o.parts = false
	o.spread = false
	o.reruns = false
	o.replaysAll = false
	o.follows = false
	var err error
	if o.bin, err = built(); err != nil {
		t.Fatal(err)
	}
	return o
}

// built builds the bot whose clock can jump, once.
var built = sync.OnceValues(func() (string, error) {
	return testproc.Build(context.Background(), "../..", "./test/testbot", filepath.Dir(testcluster.Self),
		"-tags=clockshift", "-ldflags=-w -checklinkname=0")
})

// try does one run of a schedule, or prints it if that is all that is wanted.
func try(t *testing.T, o options, faults []fault) *result {
	t.Helper()
	o.sicknesses = sickPlan(o)
	if *listFlag {
		t.Logf("%d nodes, worker: %v, parts: %v, spread: %v, reruns: %v, full replay: %v, HTTP/2: %v",
			o.nodes, o.worker, o.parts, o.spread, o.reruns, o.replaysAll, o.http2)
		for _, f := range slices.Concat(o.sicknesses, faults) {
			t.Log(f)
		}
		return &result{}
	}
	r := begin(t, o.withIdleTimes(faults))
	r.execute(t.Context(), faults)
	return verdict(t, r)
}

// verdict ends a run, and fails the test if it has violations.
func verdict(t *testing.T, r *run) *result {
	t.Helper()
	r.cluster.stop()
	r.result.violations = r.failures()
	t.Logf("FIGURE seed %d, %s", r.result.seed, &r.result)
	if n := len(r.result.violations); n > 0 {
		t.Errorf("seed %d: %d violations; again: %s", r.o.seed, n, again(t, r.o))
	}
	if t.Failed() || *keepFlag {
		logs := cmp.Or(os.Getenv("BOTNODE_LOGS"), os.TempDir())
		r.cluster.Must(os.MkdirAll(logs, 0o700))
		dir, err := os.MkdirTemp(logs, fmt.Sprintf("seed-%d-", r.o.seed))
		r.cluster.Must(err)
		r.cluster.Must(r.cluster.keep(dir))
		t.Logf("logs in %s", dir)
	}
	res := r.result // a pointer into the run would keep all its nodes in memory until the last seed ends
	return &res
}

// again is the command that does a run once more.
func again(t *testing.T, o options) string {
	name, _, _ := strings.Cut(t.Name(), "/")
	length := o.length
	if o.flood > 0 { // TestLoad derives the lengths of its runs from the flag
		length = *timeFlag
	}
	command := fmt.Sprintf("go test ./test/chaos -v -run '%s$' -seed %d -chaos.time %v -chaos.kinds '%s'",
		name, o.seed, length, o.kinds)
	for _, f := range []string{"nodes", "rate", "overlap", "again", "net", "disks", "spread"} {
		if f := flag.Lookup("chaos." + f); f.Value.String() != f.DefValue {
			command += fmt.Sprintf(" -%s=%s", f.Name, f.Value)
		}
	}
	return command
}

// seeds are those that the flags ask for, or else the fixed ones.
func seeds(fixed ...uint64) (out []uint64) {
	if *seedFlag != 0 {
		return []uint64{*seedFlag}
	}
	for i := range uint64(*seedsFlag) {
		out = append(out, *firstFlag+i)
	}
	if out == nil {
		return fixed
	}
	return out
}

// schedule is that of a run's seed.
func schedule(t *testing.T, o options) []fault {
	t.Helper()
	if *againFlag != "" {
		const longestGap = 3 * time.Second // between the two faults of a pair
		return pairs(o.seed, o.length, longestGap, *againFlag)
	}
	if len(chosen(o)) == 0 {
		if len(sickPlan(o)) > 0 {
			return nil
		}
		withWorker := o
		withWorker.worker = true
		withWorker.parts = false
		withParts := withWorker
		withParts.parts = true
		if len(chosen(withWorker))+len(chosen(withParts)) > 0 {
			t.Skipf("seed %d has no worker for %q: docs/testing.md says which seeds have one", o.seed, o.kinds)
		}
		t.Fatalf("no kind of fault begins with one of %q here", o.kinds)
	}
	return plan(o.seed, o.length, chosen(o), *overFlag)
}

// TestSearch runs seeds on the virtual clock, on all cores.
func TestSearch(t *testing.T) {
	seeds := seeds(3, 6, 45, 83, 99, 109, 129)
	results := make([]*result, len(seeds))
	t.Cleanup(func() {
		sum := total(t, results)
		if *seedFlag != 0 || *seedsFlag != 0 || *listFlag || *kindsFlag != "" || slices.Contains(results, nil) {
			return
		}
		const actions = "restore interrupt forget leave remove wipe demote deploy idle drop parts " +
			"stop exec-stop env route call overtake own-change gather sick " +
			"mute run-while-loading late-command late-entitlement fail-command fail-click poll"
		for action := range strings.FieldsSeq(actions) {
			if sum.actions[action] == 0 {
				t.Errorf("none of the fixed seeds has the action %q: choose others with -chaos.list", action)
			}
		}
	})
	for i, seed := range seeds {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			t.Parallel()
			simtest.Run(t, func(t *testing.T) {
				o := virtualOptions(t, seed, cmp.Or(*timeFlag, 30*time.Second))
				results[i] = try(t, o, schedule(t, o))
			})
		})
	}
}

// TestChaos runs seeds on real processes.
func TestChaos(t *testing.T) {
	var results []*result
	seeds := seeds(*firstFlag)
	for _, seed := range seeds {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			o := realOptions(t, seed, cmp.Or(*timeFlag/time.Duration(len(seeds)), 12*time.Second))
			o.disks = disks(t, *timeFlag > 0)
			if *timeFlag == 0 && o.kinds == "" {
				o.kinds = "kill,stop,net,rest,dc-c,dc-r"
			}
			results = append(results, try(t, o, schedule(t, o)))
		})
	}
	total(t, results)
}

// TestDisks has disks fail in every way there is, for a short time.
func TestDisks(t *testing.T) {
	t.Parallel()
	o := realOptions(t, max(*seedFlag, 1), 16*time.Second)
	if o.disks = disks(t, true); !o.disks {
		t.Skip("a disk that fails needs Linux, root, loop devices and mkfs.ext4")
	}
	o.network = false
	var faults []fault
	for i, name := range []string{"disk-error", "disk-hang", "disk-power", "disk-full"} {
		at := calm + time.Duration(i)*o.length/4
		faults = append(faults, fault{n: i + 1, kind: kindOf(name), at: at, length: []time.Duration{second / 2, 2 * second, second / 2, 2 * second}[i], seed: o.seed + uint64(i)})
	}
	try(t, o, faults)
}

// total prints the figures of all runs.
func total(t *testing.T, all []*result) *result {
	t.Helper()
	sum := result{faults: map[string]int{}, actions: map[string]int{}, silences: map[string][]time.Duration{}}
	for _, res := range all {
		if res == nil { // it didn't begin
			continue
		}
		for action, n := range res.actions {
			sum.actions[action] += n
		}
		sum.length += res.length
		for g, n := range res.faults {
			sum.faults[g] += n
		}
		for k, d := range res.silences {
			sum.silences[k] = append(sum.silences[k], d...)
		}
		for _, x := range []struct{ to, from *int }{
			{&sum.skipped, &res.skipped}, {&sum.messages, &res.messages}, {&sum.withheld, &res.withheld}, {&sum.hidden, &res.hidden},
			{&sum.blamed, &res.blamed}, {&sum.identifies, &res.identifies}, {&sum.resumes, &res.resumes}, {&sum.digests, &res.digests},
			{&sum.undone, &res.undone}, {&sum.orders, &res.orders}, {&sum.calls, &res.calls},
			{&sum.commands, &res.commands}, {&sum.expired, &res.expired}, {&sum.tickets, &res.tickets},
			{&sum.processes, &res.processes}, {&sum.listeners, &res.listeners},
			{&sum.interrupted, &res.interrupted}, {&sum.neverBegun, &res.neverBegun}, {&sum.notices, &res.notices},
			{&sum.compared, &res.compared}, {&sum.epochs, &res.epochs}, {&sum.ops, &res.ops}, {&sum.unknown, &res.unknown}, {&sum.packets, &res.packets},
		} {
			*x.to += *x.from
		}
		sum.heal, sum.silent = max(sum.heal, res.heal), max(sum.silent, res.silent)
		sum.violations = append(sum.violations, res.violations...)
	}
	if *listFlag {
		return &sum
	}
	t.Logf("TOTAL of %d runs: %s", len(all), &sum)
	for _, name := range slices.Sorted(maps.Keys(sum.silences)) {
		d := slices.Sorted(slices.Values(sum.silences[name]))
		ms := func(percent int) int64 { return d[min(len(d)*percent/100, len(d)-1)].Milliseconds() }
		t.Logf("SILENCE %-15s %3d times: p50 %d ms, p90 %d ms, p99 %d ms, max %d ms",
			name, len(d), ms(50), ms(90), ms(99), ms(100))
	}
	return &sum
}
