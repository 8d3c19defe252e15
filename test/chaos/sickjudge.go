//go:build unix

package chaos

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

const (
	// recoveryTime is how long a cluster is watched after a sickness, while its work returns to the machine.
	recoveryTime = 10 * second
	// latePercent is the share of answers that may be late once a sickness has settled.
	latePercent = 5
	// mostTerms is how many terms may begin while a machine is sick, and again while it recovers: one for the
	// leadership to leave, one for an election that fails, and one to follow a worker that has moved.
	mostTerms = 3
	// mostShardMoves is the same for the owners of one shard: it fails over, and then follows the worker.
	mostShardMoves = 2
)

// sickTime is a sickness that was done, with the counts at its beginning, at its end, and recoveryTime later.
type sickTime struct {
	fault
	before, healed, recovered moves
	// hitsWorker means that the machine had a process of the worker.
	hitsWorker bool
}

// moves counts what has moved from the run's beginning until a time.
type moves struct {
	at     time.Time
	term   uint64
	shards []int // how often each shard has got another owner
	// launches counts the worker's processes, and processes those that are alive.
	launches, processes int
}

func (m moves) equals(other moves) bool {
	return m.term == other.term && m.launches == other.launches && slices.Equal(m.shards, other.shards)
}

func (r *run) countMoves() moves {
	m := moves{at: time.Now()}
	m.term, m.shards = r.seen.moves()
	if w := r.worker; w != nil {
		m.launches = int(w.launches.Load())
		w.mu.Lock()
		defer w.mu.Unlock()
		for _, start := range w.starts {
			if start.Alive() {
				m.processes++
			}
		}
	}
	return m
}

// moves returns the newest term, and how often each shard has got another owner. No restore may have happened.
func (s *seen) moves() (term uint64, shards []int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, v := range s.views {
		term = max(term, v.term)
	}
	shards = make([]int, s.r.o.shards)
	last := map[int]string{}
	byEpoch := func(a, b shardEpoch) int { return int(a.epoch) - int(b.epoch) }
	for _, at := range slices.SortedFunc(maps.Keys(s.owners), byEpoch) {
		owner := s.owners[at].what
		if last[at.shard] != owner {
			shards[at.shard]++
		}
		last[at.shard] = owner
	}
	return term, shards
}

// judgeSickTimes checks that one sick machine has cost few late answers and no needless restart, and has begun no loop.
func (r *run) judgeSickTimes() {
	for _, x := range r.sickTimes {
		problems := slices.Concat(
			x.problemsOfMoves(x.before, x.healed, "while the machine was sick"),
			x.problemsOfMoves(x.healed, x.recovered, "while it recovered"),
		)
		// The two times are judged apart, or the answers of a long recovery would hide those of the sickness.
		settled := x.before.at.Add(x.kind.sick.settlesIn)
		var late, asked int
		for _, during := range []span{{settled, x.healed.at}, {x.healed.at, x.recovered.at}} {
			for what, l := range r.lateAnswers(during, settled) {
				late += len(l.late)
				asked += l.asked
				if 100*len(l.late) > latePercent*l.asked && !r.o.untimed {
					problems = append(problems, fmt.Sprintf("%d of %d %s were answered late: %.200s",
						len(l.late), l.asked, what, strings.Join(l.late, ", ")))
				}
			}
		}
		r.o.logf("FIGURE %s at %.1fs: %d of %d answers late; %d starts of the worker, %d terms, owners %v to %v",
			x.kind.name, r.since(x.before.at), late, asked, x.recovered.launches-x.before.launches,
			x.recovered.term-x.before.term, x.before.shards, x.recovered.shards)
		for _, problem := range problems {
			r.violate("%s from %.1fs to %.1fs: %s", x.kind.name, r.since(x.before.at), r.since(x.healed.at), problem)
		}
	}
}

func (x *sickTime) problemsOfMoves(from, to moves, when string) (problems []string) {
	mostStarts := 0
	if x.kind.sick.movesWorker && x.hitsWorker {
		mostStarts = x.before.processes
	}
	if starts := to.launches - from.launches; starts > mostStarts {
		problems = append(problems, fmt.Sprintf("the worker was restarted %d times %s", starts, when))
	}
	if terms := int(to.term) - int(from.term); terms > mostTerms {
		problems = append(problems, fmt.Sprintf("the leadership has changed %d times %s", terms, when))
	}
	for shard := range to.shards {
		if n := to.shards[shard] - from.shards[shard]; n > mostShardMoves {
			problems = append(problems, fmt.Sprintf("shard %d has moved %d times %s", shard, n, when))
		}
	}
	return problems
}

// lateness counts the answers of one kind that users have asked for, and names those that were late.
type lateness struct {
	asked int
	late  []string
}

// lateAnswers returns the lateness in a span of time by kind of answer, so that many messages can't hide the commands.
// A command is late if Discord has no first answer in time, and a message if its answer takes as long as that. A
// worker has until answerLimit: its answer waits for three commits, and its pace keeps the lag of a pause for a while.
// What was asked before settled doesn't count.
func (r *run) lateAnswers(s span, settled time.Time) map[string]lateness {
	all := map[string]lateness{}
	counts := func(m said) bool { return m.at.After(settled) && s.meets(span{m.at, m.at}) }
	count := func(m said, what string, isInTime bool) {
		if !counts(m) {
			return
		}
		l := all[what]
		l.asked++
		if !isInTime {
			l.late = append(l.late, fmt.Sprintf("%d of %.1fs", m.n, r.since(m.at)))
		}
		all[what] = l
	}
	acknowledged := r.commands.acknowledged()
	for _, x := range r.commands.all {
		count(x.said, "commands", acknowledged[x.id])
		if !acknowledged[x.id] && counts(x.said) {
			r.o.logf("%7.1fs  /%s %d wasn't acknowledged in time", r.since(x.at), x.name, x.n)
			r.worker.logRuns(commandJob(x.n))
			r.commands.logRequests(x)
		}
	}
	shown := r.posts()
	r.books.mu.Lock()
	defer r.books.mu.Unlock()
	for _, m := range r.books.said {
		count(m, "messages", shown.before("count", m.n, m.at.Add(answerWindow)))
		if r.worker != nil && isForWorker(m.n) {
			count(m, "messages to the worker", shown.before("worker", m.n, m.at.Add(answerLimit)))
		}
	}
	return all
}

// runsWorker reports whether a node has a process of the worker.
func (r *run) runsWorker(n *node) bool {
	w := r.worker
	if w == nil {
		return false
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.ContainsFunc(w.starts, func(start *workerStart) bool {
		return start.Alive() && strings.Contains(start.Dir, "/"+n.ID+"-home-")
	})
}
