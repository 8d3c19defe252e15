package demo

import (
	"fmt"
	"runtime"
	"strings"
	"time"

	"github.com/botnode/botnode/discord/sim"
)

// incident is something that was done to the cluster under load.
type incident struct {
	node   string // the node that was killed, or that a shard moved to
	from   string // the node that a shard moved from
	shards []int  // the affected shards
	window span   // the time in which the incident can affect answers

	silence time.Duration // longest time without any answer
	own     time.Duration // longest silence of any one affected shard
	resumes int
	replays int // events that Discord sent again on RESUME
}

// measure reads the incident's effect from the ledger.
func (x *incident) measure(list []answer, load span, resumes []sim.Resume) {
	x.silence = silence(list, load, x.window, nil)
	x.own = worstSilence(list, load, x.window, x.shards)
	in := resumes[:0:0]
	for _, r := range resumes {
		if r.At.Before(x.window.to) {
			in = append(in, r)
		}
	}
	x.resumes, x.replays = replayed(in, x.window.from, x.shards)
}

// result is what the demo found out.
type result struct {
	load       span
	kill, move incident
	sum        sim.Summary
	took       time.Duration
	cpus       int
	// interrupted counts a worker's pings that a kill has cut short. sum doesn't list them as unanswered.
	interrupted int
}

// verdict prints the ledger, and returns ErrLedger if the ledger shows a fault.
func (s *show) verdict() error {
	led := s.srv.Ledger()
	list := s.answers()
	resumes := led.Resumes()
	s.res.sum = led.Summary()
	s.res.kill.measure(list, s.res.load, resumes)
	s.res.move.measure(list, s.res.load, resumes)
	s.res.took = time.Since(s.screen.began)
	s.res.cpus = runtime.NumCPU()
	p := s.screen.p
	s.screen.print("")
	s.screen.print(s.sparkline()...)
	s.screen.print("")
	s.screen.print(s.closeUp()...)
	s.screen.print(busyNote(p, &s.res)...)
	s.screen.print("")
	s.screen.print(ledgerLines(p, &s.res)...)
	s.screen.print("")
	s.screen.print(nostrumLines(p, &s.res)...)
	s.screen.print("")
	return s.judge()
}

// judge prints the verdict, and returns ErrLedger unless the ledger is clean.
func (s *show) judge() error {
	s.screen.print(judgement(s.screen.p, &s.res)...)
	if bad := s.res.problems(); len(bad) > 0 {
		return fmt.Errorf("%w: %s", ErrLedger, strings.Join(bad, "; "))
	}
	return nil
}

// problems describes each fault that the ledger shows. It returns nothing after a clean run.
func (r *result) problems() []string {
	var out []string
	add := func(bad bool, format string, args ...any) {
		if bad {
			out = append(out, fmt.Sprintf(format, args...))
		}
	}
	sum := &r.sum
	add(sum.Sent == 0, "no ping was sent")
	add(len(sum.Unanswered) > 0, "%s lost (%s)", count(len(sum.Unanswered), "ping"), some(sum.Unanswered))
	add(len(sum.Duplicated) > 0, "%s answered more than once (%s)",
		count(len(sum.Duplicated), "ping"), some(sum.Duplicated))
	add(sum.Undeliverable > 0, "%s sent while the bot had no gateway session", count(sum.Undeliverable, "ping"))
	add(sum.Strays > 0, "%s to pings that were never sent", count(sum.Strays, "answer"))
	add(sum.Identifies > shards, "%d IDENTIFYs for %d shards: a session was lost", sum.Identifies, shards)
	return out
}

// some formats the first few numbers of a list.
func some(list []int) string {
	const most = 8
	text := make([]string, 0, most)
	for _, n := range list[:min(most, len(list))] {
		text = append(text, fmt.Sprint(n))
	}
	if len(list) > most {
		text = append(text, "...")
	}
	return strings.Join(text, ", ")
}

// intro returns the lines that introduce the demo.
func intro(p palette) []string {
	return []string{
		p.bold("botnode demo") + ": one bot on three nodes, and the leader is killed under load.",
		p.dim("The nodes are real processes; Discord is simulated, with a realistic 100 ms per request."),
		p.dim("No internet, no token, about 12 seconds."),
		"",
	}
}

// busy is the median answer time above which the machine or its disk must be under other load:
// three commits and a few loopback messages add less than that to the trip to Discord.
const busy = transitMS + 15.0 // ms

// transitMS is how long an answer is in flight until users see it: half of a request's latency.
const transitMS = float64(request/time.Millisecond) / 2

// busyNote explains uneven bars.
func busyNote(p palette, r *result) []string {
	if r.sum.P50MS < busy {
		return nil
	}
	return []string{"  " + p.yellow(fmt.Sprintf(
		"This machine or its disk is busy: a typical answer took %s, so the bars are uneven.", millis(r.sum.P50MS)))}
}

// ledgerRow is one line of the ledger.
func ledgerRow(p palette, name, value, note string, bad bool) string {
	v := padLeft(value, 9)
	if bad {
		v = p.red(v)
	} else {
		v = p.bold(v)
	}
	if note == "" {
		return "  " + pad(name, 19) + v
	}
	return "  " + pad(name, 19) + v + "   " + p.dim(note)
}

// countLines returns the first lines of the printed ledger, which count pings and answers. rate is in pings a second.
func countLines(p palette, r *result, rate int) []string {
	sum := &r.sum
	lost := len(sum.Unanswered) + sum.Undeliverable
	twice := len(sum.Duplicated)
	load := fmt.Sprintf("%d a second for %s", rate, short(r.load.to.Sub(r.load.from)))
	times := fmt.Sprintf("p50 %s, p99 %s, slowest %s; includes %s in transit",
		millis(sum.P50MS), millis(sum.P99MS), millis(sum.MaxMS), millis(transitMS))
	return []string{
		"  " + p.bold("ledger") + p.dim("  (recorded by the simulated Discord, not by the nodes)"),
		ledgerRow(p, "pings sent", thousands(sum.Sent+sum.Undeliverable), load, false),
		ledgerRow(p, "answered once", thousands(sum.AnsweredOnce), times, sum.AnsweredOnce+r.interrupted != sum.Sent),
		ledgerRow(p, "lost", thousands(lost), "", lost > 0),
		ledgerRow(p, "duplicated", thousands(twice), surplus(sum.Deduped), twice > 0),
		ledgerRow(p, "IDENTIFYs", thousands(sum.Identifies), identifyNote(sum), sum.Identifies > shards),
	}
}

// ledgerLines returns all lines of the printed ledger.
func ledgerLines(p palette, r *result) []string {
	kill := fmt.Sprintf("%s of %s: silent %s, %s replayed",
		shardList(r.kill.shards), r.kill.node, short(r.kill.own), count(r.kill.replays, "event"))
	move := fmt.Sprintf("%s, %s to %s: silent %s",
		shardList(r.move.shards), r.move.from, r.move.node, short(r.move.own))
	return append(countLines(p, r, rate),
		ledgerRow(p, "longest silence", millis(r.sum.LongestSilenceMS),
			"measured across all shards, with one ping every 5 ms", false),
		ledgerRow(p, "  after the kill", short(r.kill.silence), kill, false),
		ledgerRow(p, "  at the move", short(r.move.silence), move, false),
	)
}

func surplus(n int) string {
	if n == 0 {
		return ""
	}
	return fmt.Sprintf("%s sent twice, deduplicated by nonce", count(n, "answer"))
}

func identifyNote(sum *sim.Summary) string {
	if sum.Identifies > shards {
		return fmt.Sprintf("expected %d, one per shard: sessions were lost", shards)
	}
	return fmt.Sprintf("one per shard at startup; then %s, no new session", count(sum.ResumesOK, "RESUME"))
}

// judgement is the verdict in words.
func judgement(p palette, r *result) []string {
	bad := r.problems()
	if len(bad) == 0 {
		text := "Nothing lost, nothing duplicated, every session resumed."
		if r.interrupted > 0 {
			pings := count(r.interrupted, "ping")
			text = pings + " interrupted, no other lost, nothing duplicated, every session resumed."
		}
		return []string{p.green(text) + p.dim(fmt.Sprintf("  (%.1f s)", r.took.Seconds()))}
	}
	out := []string{p.red("Verification failed:")}
	for _, b := range bad {
		out = append(out, "  "+b)
	}
	return out
}
