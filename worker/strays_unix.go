//go:build unix

package worker

import (
	"os"
	"sync"
	"syscall"

	"github.com/botnode/botnode/internal/proctable"
)

// markVariable has another value in each copy. It tells whose an orphan is.
const markVariable = "BOTNODE_WORKER_MARK"

// strays are the processes of a copy that have left its group, as pm2's programs do, and those that are spawned with
// `detached: true`. They are found only on Linux.
type strays struct {
	first int    // the copy's first process, which leads its group and its session
	mark  string // markVariable=value

	mu    sync.Mutex     // guards what follows
	known map[int]uint64 // the start times, by PID, of those found last. Their parents may have ended since
	armed map[int]func() // the results of killAtExit, by group; nil after release
}

// find returns those that run.
func (s *strays) find() (found []proctable.Process) {
	s.mu.Lock()
	defer s.mu.Unlock()
	table := proctable.Read()
	adopters := ancestors(table)
	children := make(map[int][]proctable.Process)
	var own []proctable.Process
	for _, p := range table {
		started, known := s.known[p.PID]
		// The mark counts only for an orphan: a daemon may start a process of its own with its client's variables.
		orphan := adopters[p.Parent] && p.Started >= table[os.Getpid()].Started
		if p.Session == s.first || known && started == p.Started || orphan && p.HasVariable(s.mark) {
			own = append(own, p)
		} else {
			children[p.Parent] = append(children[p.Parent], p)
		}
	}
	s.known = make(map[int]uint64)
	for len(own) > 0 {
		p := own[0]
		own = append(own[1:], children[p.PID]...)
		if p.Group != s.first && !p.Ended {
			s.known[p.PID] = p.Started
			found = append(found, p)
		}
	}
	return found
}

// ancestors returns this process and those above it. One of them inherits a copy's orphans.
func ancestors(table map[int]proctable.Process) map[int]bool {
	all := map[int]bool{1: true}
	for pid := os.Getpid(); pid != 0 && !all[pid]; pid = table[pid].Parent {
		all[pid] = true
	}
	return all
}

// signal reports whether it has reached any. One that runs as another user is out of reach.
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

// arm has a group killed when this process ends, and reports whether it will be. A paused process needs that: its
// add-on can't end it.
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

func (s *strays) release() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, disarm := range s.armed {
		disarm()
	}
	s.armed = nil
}
