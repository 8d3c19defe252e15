//go:build unix

package worker

import (
	"maps"
	"os"
	"slices"
	"sync"
	"syscall"

	"github.com/botnode/botnode/internal/system/proctable"
)

// markVariable is an environment variable that has a different value in each copy. It tells to which copy a process
// belongs whose parent has ended.
const markVariable = "BOTNODE_WORKER_MARK"

// strays finds and signals the processes of a copy (one run of the worker's program) that have left the copy's process
// group, so that a signal to the group misses them. The programs of pm2 do that, and so do children that Node.js spawns
// with `detached: true`. They are found only on Linux.
type strays struct {
	first int    // the PID of the copy's first process, which leads its group and its session
	mark  string // markVariable=value

	mu sync.Mutex // guards what follows
	// known has the start times, by PID, of the strays that were found last. Their parents may have ended since.
	known map[int]uint64
	// armed has the disarm functions of killAtExit, by process group. It is nil after release.
	armed map[int]func()
	sieve proctable.Sieve // for sampleCopy
}

// find returns the strays that are running.
func (s *strays) find() []proctable.Process {
	return slices.DeleteFunc(s.wholeCopy(), func(p proctable.Process) bool { return p.Group == s.first })
}

// lastFound returns the PIDs of the strays that were found last.
func (s *strays) lastFound() []int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Keys(s.known))
}

// wholeCopy returns the copy's running processes, in its group or not.
func (s *strays) wholeCopy() []proctable.Process {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.copyAmong(proctable.Read())
}

// sampleCopy is wholeCopy for measurements, which repeat. It reads other programs' processes only once.
func (s *strays) sampleCopy() []proctable.Process {
	s.mu.Lock()
	defer s.mu.Unlock()
	table := s.sieve.Read()
	found := s.copyAmong(table)
	watched := ancestors(table)
	for _, p := range found {
		watched[p.PID] = true
	}
	for _, p := range table {
		if !watched[p.PID] {
			s.sieve.Ignore(p)
		}
	}
	return found
}

// copyAmong returns the copy's running processes in a table. It begins with the processes that surely belong to the
// copy, and adds all their descendants. s.mu is held.
func (s *strays) copyAmong(table map[int]proctable.Process) (found []proctable.Process) {
	adopters := ancestors(table)
	children := make(map[int][]proctable.Process)
	var own []proctable.Process
	for _, p := range table {
		if s.belongsToCopy(p, table, adopters) {
			own = append(own, p)
		} else {
			children[p.Parent] = append(children[p.Parent], p)
		}
	}
	s.known = make(map[int]uint64)
	for len(own) > 0 {
		p := own[0]
		own = append(own[1:], children[p.PID]...)
		if p.Ended {
			continue
		}
		found = append(found, p)
		if p.Group != s.first {
			s.known[p.PID] = p.Started
		}
	}
	return found
}

// belongsToCopy reports whether a process belongs to the copy by evidence of its own, whatever its parent is.
func (s *strays) belongsToCopy(p proctable.Process, table map[int]proctable.Process, adopters map[int]bool) bool {
	if p.Session == s.first {
		return true
	}
	if started, known := s.known[p.PID]; known && started == p.Started { // the time rules out a reused PID
		return true
	}
	// The mark counts only for an orphan: a daemon may start a process of its own with its client's variables.
	isOrphan := adopters[p.Parent] && p.Started >= table[os.Getpid()].Started
	return isOrphan && p.HasVariable(s.mark)
}

// ancestors returns the PIDs of the supervisor's process and of all processes above it. One of them becomes the parent
// of a copy's orphans.
func ancestors(table map[int]proctable.Process) map[int]bool {
	all := map[int]bool{1: true}
	for pid := os.Getpid(); pid != 0 && !all[pid]; pid = table[pid].Parent {
		all[pid] = true
	}
	return all
}

// signal sends a signal to all strays, and reports whether it has reached any. A stray that runs as another user is out
// of reach.
func (s *strays) signal(signal syscall.Signal) (reached bool) {
	for _, p := range s.find() {
		if signal == syscall.SIGSTOP && !s.arm(p.Group) {
			continue
		}
		if syscall.Kill(p.PID, signal) == nil {
			reached = true
		}
	}
	return reached
}

// arm has a process group killed when the supervisor's process ends, and reports whether that is in force. A stray may
// only be paused after that. A running stray is ended by its add-on when the node is gone, but a paused one would stay
// for ever.
func (s *strays) arm(group int) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.armed != nil && s.armed[group] == nil {
		if disarm, err := killAtExit(group); err == nil {
			s.armed[group] = disarm
		}
	}
	return s.armed[group] != nil
}

// release kills the groups that were armed, and frees their descriptors.
func (s *strays) release() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, disarm := range s.armed {
		disarm()
	}
	s.armed = nil
}
