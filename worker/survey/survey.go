// Package survey (not public API) looks at the folder in which a node's worker runs. It reports a hash of code that was
// copied there by hand, and the state files that nothing replicates. It changes nothing there, and its findings are
// good guesses, not proof (docs/design/releases.md).
package survey

import (
	"context"
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/pause"
	"github.com/botnode/botnode/worker"
	"github.com/botnode/botnode/worker/link"
)

const (
	// tick is how often the state is read. After a change of the worker, the wait between two looks at the folder
	// doubles from tick to usualWait.
	tick, usualWait = time.Second, 10 * time.Second
	// A large folder waits restFactor times as long as a look takes, up to longestWait.
	restFactor, longestWait = 1000, 5 * time.Minute
	// reportTimeout bounds one proposal.
	reportTimeout = 5 * time.Second
)

// Options configure a Survey.
type Options struct {
	Cluster  worker.Cluster
	Settings link.Settings
	// Home is the node's working directory.
	Home string
	// DataDir and BackupDir are the node's, or "". The survey remembers its findings in the first.
	DataDir, BackupDir string
	// InstalledAt returns when the install in a release's folder has ended.
	InstalledAt func(dir string) (time.Time, error)
	// Served returns the folders of the releases whose state files count, wherever the worker runs now.
	Served func() []string
	Logger *zap.Logger
}

// Survey is the keeper that learns where copies run, and the loop that looks there.
type Survey struct {
	o    Options
	asks chan chan []string // for the state files

	// These belong to Run.
	hashes hashes
	proven proven
	logged map[string]bool // by full path

	mu   sync.Mutex // guards runs, and their ended
	runs []*run     // the oldest first; those that have ended stay until the next start
}

var _ worker.Keeper = (*Survey)(nil)

// New returns a survey, which does nothing until Run.
func New(o Options) *Survey {
	return &Survey{o: o, asks: make(chan chan []string), logged: make(map[string]bool)}
}

// StateFiles has Run look now, and returns the state files; none if ctx ends.
func (s *Survey) StateFiles(ctx context.Context) []string {
	answer := make(chan []string, 1)
	select {
	case s.asks <- answer:
		return <-answer
	case <-ctx.Done():
		return nil
	}
}

// Run looks and reports until ctx ends.
func (s *Survey) Run(ctx context.Context) {
	s.proven.load(s.o.DataDir)
	ticker := pause.NewTicker(tick)
	defer ticker.Stop()
	var found fsm.Folder
	var when schedule
	for {
		select {
		case <-ctx.Done():
			return
		case answer := <-s.asks:
			now, _ := s.view()
			found = s.look(now)
			answer <- found.StateFiles
		case <-ticker.C:
			now, recorded := s.view()
			if !now.known {
				continue
			}
			if began := time.Now(); when.due(now, began) {
				found = s.look(now)
				when.looked(began, time.Since(began))
			}
			s.report(ctx, found, recorded)
		}
	}
}

// situation is what the state says of the worker. Any change is a reason to look.
type situation struct {
	known            bool // the node has a record, so the rules in force allow reports
	release, version uint64
	active           uint64 // the copy's ID
	stateFile        string // one that an add-on has seen in this node's copies of the release
}

func (s *Survey) view() (now situation, recorded fsm.Folder) {
	self := s.o.Cluster.Self()
	s.o.Cluster.View(func(state *fsm.State) {
		b := state.Bot(s.o.Settings.Bot)
		if b == nil {
			return
		}
		n, known := b.WorkerNode(self)
		c, _ := b.Consumer(fsm.WorkerConsumer)
		active, _ := c.Active()
		now = situation{known: known, release: b.Releases.Current, version: c.Version, active: active.ID}
		recorded = n.Folder
		for _, cp := range c.Copies {
			own := cp.Node == self && cp.Supervisor == n.Supervisor
			if own && cp.Release == now.release && now.stateFile == "" {
				now.stateFile = cp.Findings.StateFile
			}
		}
	})
	return now, recorded
}

func (s *Survey) report(ctx context.Context, found, recorded fsm.Folder) {
	found.StateFiles = found.StateFiles[:min(len(found.StateFiles), fsm.MaxStateFiles)]
	if found.Code == recorded.Code && slices.Equal(found.StateFiles, recorded.StateFiles) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	cmd := &fsm.ReportFolder{Bot: s.o.Settings.Bot, Node: s.o.Cluster.Self(), Folder: found}
	_, _ = s.o.Cluster.Apply(ctx, func(*fsm.State) fsm.Command { return cmd }) // the next tick sees if it has failed
}

// schedule says when to look.
type schedule struct {
	seen       situation
	wait, took time.Duration
	next       time.Time
}

func (s *schedule) due(now situation, at time.Time) bool {
	if now != s.seen {
		*s = schedule{seen: now}
	}
	return !at.Before(s.next)
}

// looked goes by the faster of two looks, since a busy machine slows any one.
func (s *schedule) looked(at time.Time, took time.Duration) {
	s.wait = min(max(2*s.wait, tick), usualWait)
	s.next = at.Add(min(max(s.wait, restFactor*min(took, s.took)), longestWait))
	s.took = took
}
