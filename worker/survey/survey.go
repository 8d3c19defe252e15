// Package survey (not public API) looks at the folder in which a node's worker runs, and reports three things to the
// cluster. The first is a hash of the code, if that was copied there by hand, so that the status can warn when nodes
// have different code. The second are the state files: files that the bot writes and that nothing replicates, in its
// folder or outside, so that they would be lost with this machine. The third is whether the folder's disk is full.
//
// The survey changes nothing in the folder. Its findings are good guesses, not proof (docs/design/releases.md).
package survey

import (
	"context"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker"
	"github.com/botnode/botnode/worker/link"
)

const (
	// Interval is how often IsDue and Report are to be called.
	Interval = time.Second
	// usualWait is the time between two looks at the folder. After a change of the worker, the wait begins at Interval
	// and doubles up to usualWait.
	usualWait = 10 * time.Second
	// For a large folder the wait is restFactor times as long as a look takes, but at most longestWait.
	restFactor  = 1000
	longestWait = 5 * time.Minute
	// reportTimeout bounds one proposal.
	reportTimeout = 5 * time.Second
)

// Options configure a Survey.
type Options struct {
	Cluster  worker.Cluster
	Settings link.Settings
	// Home is the node's working directory.
	Home string
	// DataDir and BackupDir are the node's own folders, or "". The survey doesn't search them, and remembers its
	// findings in DataDir.
	DataDir, BackupDir string
	Logger             *zap.Logger
	// MajorityStops, unless it is nil, reports whether the nodes that the majority needs have said that they stop.
	MajorityStops func(*fsm.State) bool
}

// Survey looks at the worker's folder from time to time. Calls of IsDue, Look, Report and Replicable
// must take turns.
type Survey struct {
	o Options

	outside []string // by the last look
	when    schedule
	found   fsm.Folder // by the last look
	home    *os.File   // is open, so that other nodes see that this one has the folder; nil if it can't be opened
	// isShared means that another node has had the same working directory. It stays true, since that node may return.
	isShared bool

	looking sync.Mutex // is held during a look, and guards the next four fields
	written []string   // the state files of the last look, in order, and each by its own name
	hashes  hashes
	proven  proven
	logged  map[string]bool // the state files that were logged, by full path

	mu       sync.Mutex // guards what follows, and the field ended of each run
	runs     []*run     // the oldest first; those that have ended stay until the next start
	reported []string   // by NoteWritten, the oldest first
}

// New returns a survey, which hasn't looked yet.
func New(o Options) *Survey {
	s := &Survey{o: o, logged: make(map[string]bool)}
	s.proven.load(o.DataDir)
	s.home, _ = os.Open(resolve(o.Home)) // the worker's start reports the error
	s.noteOtherNodes()
	return s
}

// Close releases the working directory.
func (s *Survey) Close() {
	_ = s.home.Close() // it was only read
}

func (s *Survey) noteOtherNodes() { s.isShared = s.isShared || (s.home != nil && hasOtherNode(s.home)) }

// SeenWriting returns the files in the node's working directory that the bot has surely written while it ran there.
func (s *Survey) SeenWriting() []string {
	s.looking.Lock()
	defer s.looking.Unlock()
	return s.proven.files
}

// IsDue reports whether it is time for a Look. It always is at the end of a program.
func (s *Survey) IsDue(atAnEnd bool) bool {
	now := s.view()
	return now.known && (s.when.due(now, time.Now()) || atAnEnd)
}

// Look looks at the folder, after IsDue has said so. written are the files that the bot has written in releases on this
// node. The time that it took to find those counts as part of the look.
func (s *Survey) Look(written []string) {
	s.noteOtherNodes()
	s.found = s.look(s.when.seen, written)
	s.outside = s.outsideFiles()
	s.when.looked(time.Since(s.when.asked))
}

// Report proposes what the last look has found, and whether the disk is full, unless the replicated state has that.
func (s *Survey) Report(ctx context.Context) {
	now := s.view()
	isOutdated := now.settled != s.when.seen.settled || now.outside != s.when.seen.outside
	if !now.known || isOutdated || s.when.next.IsZero() {
		return
	}
	isNews := false
	report := &fsm.ReportFolder{Bot: s.o.Settings.Bot, Node: s.o.Cluster.Self(), Folder: s.found}
	s.o.Cluster.View(func(state *fsm.State) {
		report.IsShared = s.isShared && state.Allows(new(fsm.ChangeFoundPaths))
		isNews = state.LacksReport(report)
	})
	if isNews && !s.propose(ctx, report) {
		s.remember()
	} else {
		s.reportTies(ctx)
	}
	s.checkDisk(ctx)
}

// remember keeps on the disk what the cluster couldn't be told, as when the bot saves a new file at its exit and the
// majority is gone. After a restart of the node, nothing else would show that the bot has written that file.
func (s *Survey) remember() {
	s.looking.Lock()
	defer s.looking.Unlock()
	s.proven.set(slices.Compact(slices.Sorted(slices.Values(slices.Concat(s.proven.files, s.written)))))
}

// settled returns the paths whose files the cluster replicates, and those that an operator doesn't want replicated.
func (s *Survey) settled() []string {
	return slices.Concat(worker.ReplicatedPaths(s.o.Cluster, &s.o.Settings), s.unnamed().Declined)
}

// awaited returns the state files for which the cluster keeps the worker on this node. They count until they are gone
// or settled, also if the running copy hasn't written them.
func (s *Survey) awaited() []string {
	if u := s.unnamed(); u.Node == s.o.Cluster.Self().ID {
		return u.Local
	}
	return nil
}

func (s *Survey) unnamed() (u fsm.Unnamed) {
	s.o.Cluster.View(func(state *fsm.State) {
		if b := state.Bot(s.o.Settings.Bot); b != nil {
			u = b.Files.Unnamed
		}
	})
	return u
}

// situation is what the replicated state says of the worker. Any change of it is a reason to look at the folder.
type situation struct {
	known     bool   // the state has a record for this node's worker, so the cluster's version accepts reports
	release   uint64 // the number of the current release; 0 without one
	version   uint64 // counts the restarts that were asked for
	active    uint64 // the ID of the active copy
	settled   string // the result of Survey.settled, as one text
	outside   string // fsm.Ties.Outside, as one text
	stateFile string // a state file that the add-on in one of this node's copies of the release has reported
}

// view returns the worker's situation.
func (s *Survey) view() (now situation) {
	self := s.o.Cluster.Self()
	s.o.Cluster.View(func(state *fsm.State) {
		b := state.Bot(s.o.Settings.Bot)
		if b == nil {
			return
		}
		n, known := b.WorkerNode(self)
		c, _ := b.WholeWorker()
		active, _ := c.Active()
		now = situation{known: known, release: b.Releases.Current, version: c.Version, active: active.ID}
		now.outside = strings.Join(b.Files.Unnamed.Ties.Outside, "\x00")
		for _, cp := range c.Copies {
			own := cp.Node == self && cp.Supervisor == n.Supervisor
			if own && cp.Release == now.release && now.stateFile == "" {
				now.stateFile = cp.Findings.StateFile
			}
		}
	})
	now.settled = strings.Join(s.settled(), "\x00")
	return now
}

// propose reports whether a command has been applied. After a failure, the next Report tries again.
func (s *Survey) propose(ctx context.Context, cmd fsm.Command) (succeeded bool) {
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	result, err := s.o.Cluster.Apply(ctx, func(*fsm.State) fsm.Command { return cmd })
	return err == nil && result.Code == fsm.OK
}

// schedule says when to look at the folder next.
type schedule struct {
	seen  situation     // at the last call of due
	asked time.Time     // the time of that call
	wait  time.Duration // between two looks, for a small folder
	took  time.Duration // how long the last look took
	next  time.Time     // zero before the first look at this situation
}

// due reports whether it is time for a look. It always is after a change of the situation.
func (s *schedule) due(now situation, at time.Time) bool {
	if now != s.seen {
		*s = schedule{seen: now}
	}
	s.asked = at
	return !at.Before(s.next)
}

// looked schedules the next look. It judges the folder's size by the faster of the last two looks, since a busy machine
// may slow any single one.
func (s *schedule) looked(took time.Duration) {
	s.wait = min(max(2*s.wait, Interval), usualWait)
	s.next = s.asked.Add(min(max(s.wait, restFactor*min(took, s.took)), longestWait))
	s.took = took
}
