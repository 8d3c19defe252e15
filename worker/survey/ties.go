package survey

import (
	"context"
	"os"
	"path/filepath"
	"slices"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/workerfiles/filekind"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// volatile are the folders whose files a plain bot would lose at a reboot too, and those of the kernel.
var volatile = []string{"/tmp", "/run", "/dev", "/proc", "/sys"}

// maxReported is as many files as one process of the bot reports.
const maxReported = 1000

// NoteWritten takes the path of a file that the program writes outside of its working directory. It may be called at
// any time.
func (s *Survey) NoteWritten(path string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if filepath.IsAbs(path) && !slices.Contains(s.reported, path) {
		s.reported = append(s.reported[max(0, len(s.reported)+1-maxReported):], filepath.Clean(path))
	}
}

func (s *Survey) reportedFiles() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.reported)
}

// outsideFiles returns the state files outside of the bot's folder that exist on this node: those that the cluster
// knows of, and those that the running copy has surely written.
func (s *Survey) outsideFiles() (files []string) {
	paths := slices.Clone(s.unnamed().Ties.Outside)
	home := resolve(s.o.Home)
	elsewhere := append([]string{home, resolve(os.TempDir())}, volatile...)
	if r, runs := s.newestRun(func(r *run) bool { return !r.isExec }); runs {
		paths = slices.Concat(paths, r.openForWriting(), s.reportedFiles())
		elsewhere = append(elsewhere, r.dir)
	}
	for _, path := range s.settled() { // a replicated path may be a link to another disk
		if !filepath.IsAbs(path) {
			path = filepath.Join(home, path)
		}
		elsewhere = append(elsewhere, resolve(path))
	}
	for _, path := range paths {
		path = withoutJournalSuffix(path)
		if fileset.Covers(elsewhere, path) || !filekind.MayBeStateOutside(path) {
			continue
		}
		if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() && !isOwnOutput(info) {
			files = append(files, path)
		}
	}
	slices.Sort(files)
	return slices.Compact(files)
}

// reportTies follows the report of the folder. That one names the files which the bot has created without a majority,
// and until then the tie is all that keeps the bot from starting without them.
func (s *Survey) reportTies(ctx context.Context) {
	isNews := false
	report := &fsm.ReportTies{Bot: s.o.Settings.Bot, Node: s.o.Cluster.Self(), Outside: s.outside}
	s.o.Cluster.View(func(state *fsm.State) {
		b := state.Bot(report.Bot)
		hasPaths := b != nil && len(b.Files.InForce) > 0 // the replication then keeps the bot here
		report.MajorityStops = !hasPaths && s.o.MajorityStops != nil && s.o.MajorityStops(state)
		isNews = report.IsNews(state)
	})
	if isNews {
		s.propose(ctx, report)
	}
}
