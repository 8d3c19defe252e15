//go:build unix

package chaos

import (
	"fmt"
	"math/bits"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/internal/network/memnet"
)

const (
	// answerLimit is how long a shard may be silent while a majority that has the log can talk.
	answerLimit = 10 * time.Second
	// discordRest is how long a fault of Discord excuses silence after its end: reconnects and retries back off.
	discordRest = 20 * time.Second
	// restoreRest is how long no session may begin after a restore, since an earlier IDENTIFY could be in flight.
	restoreRest = 7 * time.Second
	// deadConnectionsLast is how long package transport keeps a silent connection, before it dials again.
	deadConnectionsLast = 5 * time.Second
	// majorityEvery is how often the run checks whether there is such a majority.
	majorityEvery = 20 * time.Millisecond
)

// span is a stretch of time.
type span struct{ from, to time.Time }

func (s span) meets(other span) bool { return !s.from.After(other.to) && !other.from.After(s.to) }

// watchMajority notes the times at which no majority of the nodes can talk, until the faults are over. It asks no node,
// since the run knows what it has broken.
func (r *run) watchMajority() {
	for last := time.Now(); sleep(r.done, majorityEvery); last = time.Now() {
		if !r.majorityTalks() {
			r.mu.Lock()
			r.noMajority = append(r.noMajority, span{last, time.Now()})
			r.mu.Unlock()
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ended = time.Now()
}

// majorityTalks reports whether a majority of the nodes is free of faults, and has usable links to each other.
func (r *run) majorityTalks() bool {
	nodes := r.cluster.nodes
	for set := range uint(1) << len(nodes) {
		ok := bits.OnesCount(set) > len(nodes)/2
		for i, a := range nodes {
			for k, b := range nodes {
				if (set>>i)&(set>>k)&1 == 1 {
					ok = ok && !a.faulty() && usable(r.cluster.System.Link(a.Machine, b.Machine))
				}
			}
		}
		if ok {
			return true
		}
	}
	return false
}

func (n *node) faulty() bool {
	dropped := n.droppedAt.Load()
	hasDeadConnections := dropped != nil && time.Since(*dropped) < deadConnectionsLast
	return n.hold.Held() || n.joining.Load() || !n.proc().Alive() || hasDeadConnections
}

// usable reports whether a link is good enough for the default timeouts.
func usable(l memnet.Link) bool {
	return !l.Cut && l.Delay+l.Jitter <= 60*time.Millisecond && l.Loss < 0.055
}

// excusedSilences returns the times in which the bot needn't answer.
func (r *run) excusedSilences() []span {
	r.mu.Lock()
	defer r.mu.Unlock()
	excuses := slices.Concat(r.noMajority, r.idleTimes)
	for _, x := range r.records {
		if x.kind.ofDiscord() {
			excuses = append(excuses, span{x.begun, x.end.Add(discordRest)})
		}
	}
	for _, x := range r.restores {
		excuses = append(excuses, span{x.restored.from, x.restored.to.Add(restoreRest)})
	}
	return excuses
}

// liveness checks that no shard, nor the worker, was silent for answerLimit at a time when no fault excuses it.
func (r *run) liveness() {
	excuses := r.excusedSilences()
	whole := span{r.started, r.ended}
	byShard := make([][]span, r.o.shards)
	for _, p := range r.cluster.Sim.Ledger().Posted() {
		if _, ok := counted(p); ok {
			shard := r.books.of[p.Channel]
			byShard[shard] = append(byShard[shard], span{p.At, p.At})
		}
	}
	for shard, answers := range byShard {
		r.judgeSilence(fmt.Sprint("shard ", shard), uncovered(whole, slices.Concat(answers, excuses)))
	}
	if r.worker != nil {
		r.judgeSilence("the worker", uncovered(whole, slices.Concat(r.worker.signsOfLife(), excuses)))
	}
}

func (r *run) judgeSilence(who string, silences []span) {
	for _, s := range silences {
		d := s.to.Sub(s.from)
		r.result.silent = max(r.result.silent, d)
		if d > answerLimit && !r.o.untimed && !r.o.overloaded {
			r.violate("%s was silent from %.1fs to %.1fs, though a majority could talk",
				who, r.since(s.from), r.since(s.to))
		}
	}
}

// ofDiscord reports whether a kind of fault disturbs the bot's contact with Discord.
func (k *kind) ofDiscord() bool {
	isOfSimulator := strings.HasPrefix(k.name, "dc-") || strings.HasPrefix(k.name, "rest-")
	return k.renews || isOfSimulator || strings.HasSuffix(k.name, "-discord")
}

// majorityTalkedBetween returns for how long a majority could talk between two times.
func (r *run) majorityTalkedBetween(from, to time.Time) (total time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, s := range uncovered(span{from, to}, slices.Clone(r.noMajority)) {
		total += s.to.Sub(s.from)
	}
	return total
}

// uncovered returns the parts of whole that lie in none of the spans.
func uncovered(whole span, spans []span) (gaps []span) {
	slices.SortFunc(spans, func(a, b span) int { return a.from.Compare(b.from) })
	at := whole.from
	for _, s := range spans {
		if s.from.After(whole.to) {
			break
		}
		if s.from.After(at) {
			gaps = append(gaps, span{at, s.from})
		}
		if s.to.After(at) {
			at = s.to
		}
	}
	if whole.to.After(at) {
		gaps = append(gaps, span{at, whole.to})
	}
	return gaps
}
