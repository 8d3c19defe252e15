//go:build unix

package chaos

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/testworker"
)

// This file has the checks that only a worker with parts needs.

// describePart returns the words that follow "process" in the test's log.
func describePart(p *testworker.Process) string {
	switch {
	case p.Shards.IsZero():
		return ""
	case p.Parent != nil:
		return fmt.Sprintf(" as the child %v/%d", p.Shards, p.Shards.Total)
	}
	return fmt.Sprintf(" as the part %v/%d", p.Shards, p.Shards.Total)
}

func (s *workerStart) isOfPart(shards fsm.ShardList) bool {
	return fsm.PartConsumer(s.Shards) == fsm.PartConsumer(shards)
}

// guildOf returns an event's guild, and checks that the guild is one of the process's own.
func (w *workerBooks) guildOf(p *workerProgram, e *testworker.Event) discord.Snowflake {
	var event struct {
		Guild discord.Snowflake `json:"guild_id"`
	}
	if err := json.Unmarshal(e.Data, &event); err != nil {
		w.r.violate("the worker can't read an event's guild: %v", err)
	}
	if !p.Shards.HasGuild(event.Guild) {
		w.r.violate("the worker's process%s runs an event of another shard", describePart(p.Process))
	}
	return event.Guild
}

// alive returns the processes that have loaded, and haven't ended.
func (w *workerBooks) alive() []*workerStart {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(w.starts), func(s *workerStart) bool { return !s.Alive() })
}

// partsSettled returns nil once all processes run the current release, and are those that the setting asks for.
func (w *workerBooks) partsSettled(ctx context.Context, status api.Worker, release uint64) error {
	config, _, err := w.r.cluster.nodes[0].config(ctx)
	if err != nil {
		return err
	}
	var supervised []fsm.ShardList
	for _, s := range w.alive() {
		if s.Release != release {
			return fmt.Errorf("the worker's process%s runs release %d, and %d is current",
				describePart(s.Process), s.Release, release)
		}
		if s.Parent == nil {
			supervised = append(supervised, s.Shards)
		}
	}
	if status.Restart != nil || status.Unserved != "" {
		return fmt.Errorf("the worker is restarting, or leaves out shards: %+v, %+v", status.Restart, status)
	}
	if status.Lost > 0 && len(w.r.restorations()) == 0 { // a restore gives up the events that wait in its backup
		return fmt.Errorf("the worker has lost %d events", status.Lost)
	}
	wanted, err := fsm.ParseRanges(config.WorkerParts)
	if err != nil {
		return err
	}
	if config.WorkerParts == fsm.PartsOfManager {
		wanted = w.spreadParts()
	}
	if !config.HasRanges() {
		wanted = append(wanted, fsm.ShardList{})
	}
	if !slices.Equal(partNames(supervised), partNames(wanted)) {
		return fmt.Errorf("worker_parts is %q, and the nodes run %q", config.WorkerParts, partNames(supervised))
	}
	if config.WorkerParts != "" {
		return w.balanced(status)
	}
	return nil
}

func partNames(parts []fsm.ShardList) (names []string) {
	for _, shards := range parts {
		names = append(names, fsm.PartConsumer(shards))
	}
	slices.Sort(names)
	return names
}

// balanced returns nil if no node has two parts more than another. A node at which two processes have failed may have
// too few, since no part is moved there.
func (w *workerBooks) balanced(status api.Worker) error {
	if len(status.Parts) == 0 {
		return errors.New("the status has none of the worker's parts")
	}
	parts := map[string]int{}
	for _, part := range status.Parts {
		parts[part.Node]++
	}
	most := slices.Max(slices.Collect(maps.Values(parts)))
	for _, n := range w.r.cluster.nodes {
		if most-parts[n.ID] > 1 && w.failuresAt(n) < 2 {
			return fmt.Errorf("the worker's parts aren't balanced: %s has too few of %v", n.ID, parts)
		}
	}
	return nil
}

// failuresAt counts a node's processes that were killed, or whose release doesn't work.
func (w *workerBooks) failuresAt(n *node) (failures int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, s := range w.starts {
		if s.mayHaveCrashed() && strings.Contains(s.Dir, filepath.Base(n.Home)) {
			failures++
		}
	}
	return failures
}

// effectsInDatabase returns under how many keys each job was saved. A restore doesn't reach the worker's database, and
// an event that Discord sends again after a restore has a new key. So such a key isn't counted.
func (w *workerBooks) effectsInDatabase() map[string]int {
	w.mu.Lock()
	defer w.mu.Unlock()
	effects := map[string]int{}
	for job, runs := range w.runs {
		saved := slices.DeleteFunc(slices.Clone(runs), func(run *listenerRun) bool { return run.saved.IsZero() })
		for i, run := range saved {
			if i == 0 || (run.key != saved[i-1].key && !w.r.restoredBetween(saved[i-1], run)) {
				effects[job]++
			}
		}
	}
	return effects
}

func (r *run) restoredBetween(earlier, later *listenerRun) bool {
	return slices.ContainsFunc(r.restorations(), func(x *restoration) bool {
		return x.saved.from.Before(later.began) && x.restored.to.After(earlier.began)
	})
}

// judgeOverlaps checks that no process begins a listener while another process has one running for the same guild. Only
// a fault excuses that, since a process that was cut off may yet end its listeners. The caller holds w.mu.
func (w *workerBooks) judgeOverlaps() {
	all := slices.Concat(slices.Collect(maps.Values(w.runs))...)
	for _, earlier := range all {
		for _, later := range all {
			isOfOtherProcess := later.guild == earlier.guild && later.start != earlier.start
			overlaps := later.began.After(earlier.began) && later.began.Before(earlier.ended)
			if isOfOtherProcess && overlaps && !w.r.mayInterruptWorker(span{earlier.began, later.began}) {
				w.r.violate("two processes of the worker run events of guild %v at %.1fs",
					later.guild, w.r.since(later.began))
			}
		}
	}
}

// judgeCanaries checks that a supervisor starts a release for a second part only when one part has run it for the
// canary's time. The caller holds w.mu.
func (w *workerBooks) judgeCanaries() {
	earlier := map[uint64][]*workerStart{} // by deploy
	isJudged := map[uint64]bool{}
	for _, s := range w.starts {
		if s.Shards.IsZero() || s.Parent != nil || isJudged[s.deploy] {
			continue
		}
		canaries := earlier[s.deploy]
		if len(canaries) == 0 || s.isOfPart(canaries[0].Shards) {
			earlier[s.deploy] = append(canaries, s)
			continue
		}
		isJudged[s.deploy] = true
		hasPassed := func(canary *workerStart) bool {
			due := canary.at.Add(canaryTime)
			return due.Before(s.at) && (canary.endedAt.IsZero() || canary.endedAt.After(due))
		}
		if slices.ContainsFunc(canaries, hasPassed) {
			w.r.did("canary")
		} else if w.needsCanary(canaries[0], s) {
			w.r.violate("release %d reaches a second part at %.1fs, though its canary of %.1fs hasn't passed",
				s.Release, w.r.since(s.at), w.r.since(canaries[0].at))
		}
	}
}

// needsCanary reports whether the release of two processes had to be tried in the first. It hadn't if it has a
// migration, or came while the worker was stopped or no part ran. A lost node or a new setting may end a canary too,
// and a part that has crashed twice meanwhile doesn't wait for it.
func (w *workerBooks) needsCanary(first, next *workerStart) bool {
	d := w.deploymentOf(first.deploy)
	switching, trying := span{d.at, first.launched}, span{d.at, next.at}
	if d.at.IsZero() || d.code == codeMigrates || w.r.mayLoseNode(trying) {
		return false
	}
	var lives []span
	crashes := 0
	for _, s := range w.starts {
		if !s.Shards.IsZero() {
			lives = append(lives, span{s.at, cmp.Or(s.endedAt, time.Now())})
		}
		if s.isOfPart(next.Shards) && s.mayHaveCrashed() && trying.meets(span{s.endedAt, s.endedAt}) {
			crashes++
		}
	}
	if w.mayHaveBeenStopped(switching) || crashes >= 2 || len(uncovered(switching, lives)) > 0 {
		return false
	}
	w.r.mu.Lock()
	defer w.r.mu.Unlock()
	return !slices.ContainsFunc(w.r.records, func(x record) bool {
		return x.kind.name == "worker-parts" && trying.meets(span{x.begun, x.end.Add(commitTime)})
	})
}

// crashLimit is the number of crashes after which an event that was running in all of them is given up.
const crashLimit = 3

// excuseDeadLetter reports whether kills of parts explain why the event at a position was given up. If so, its job is
// no longer owed. A bad release alone explains nothing, since it has to be rolled back in time. w may be nil.
func (w *workerBooks) excuseDeadLetter(position uint64) bool {
	if w == nil {
		return false
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for job, runs := range w.runs {
		last := runs[len(runs)-1]
		wasKilled := slices.ContainsFunc(runs, func(run *listenerRun) bool { return run.start.killed })
		if last.position == position && len(runs) >= crashLimit && wasKilled && last.start.mayHaveCrashed() {
			w.deadJobs[job] = true
			return true
		}
	}
	return false
}

func (w *workerBooks) isDead(job string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.deadJobs[job]
}
