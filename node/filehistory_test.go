package node_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/testkit/labtest"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/lab"
)

// fileWriter commits files in a worker's place: a database of pages, and a JSON file.
type fileWriter struct {
	*testing.T
	ctx     context.Context
	lab     *lab.Lab
	random  *rand.Rand
	pages   [][]byte
	commits []fileCommit
}

// fileCommit is a set of files that has reached the log between two times.
type fileCommit struct {
	from, until time.Time
	sum         fileset.Sum
}

func newFileWriter(t *testing.T, seed uint64, tune func(string, *node.Options), ids ...string) *fileWriter {
	w := &fileWriter{T: t, random: rand.New(rand.NewPCG(seed, 0))}
	w.lab, _ = tuned(t, "", tune, ids...)
	w.ctx = t.Context()
	_, n := labtest.Leader(w.ctx, t, w.lab)
	setup := fsm.WorkerSetup{Node: n.Self(), Supervisor: 1, Paths: []string{"data"}}
	worker := fsm.ConsumerRef{Bot: "default", Consumer: fsm.WorkerConsumer}
	w.command(&fsm.SetUpWorker{Bot: "default", WorkerSetup: setup})
	w.command(&fsm.Offer{ConsumerRef: worker, Copy: fsm.Copy{ID: 1, Node: n.Self(), Supervisor: 1}})
	w.command(&fsm.ClaimFiles{Bot: "default", Node: n.Self(), Rev: w.files().Rev, Claim: 1})
	return w
}

func (w *fileWriter) command(cmd fsm.Command) {
	w.Helper()
	_, n := labtest.Leader(w.ctx, w.T, w.lab)
	_, err := n.Command(w.ctx, cmd)
	must(w.T, err)
}

func (w *fileWriter) files() (f fsm.Files) {
	_, n := labtest.Leader(w.ctx, w.T, w.lab)
	must(w.T, n.Sync(w.ctx))
	n.View(func(s *fsm.State) { f = s.Bot("default").Files })
	return f
}

// write changes a page, and adds one.
func (w *fileWriter) write() {
	page := make([]byte, 4096)
	for i := range page {
		page[i] = byte(w.random.Uint32())
	}
	w.pages = append(w.pages, page)
	w.pages[w.random.IntN(len(w.pages))][w.random.IntN(len(page))]++
	w.commit()
}

// vacuum moves all pages and drops some, as SQLite's VACUUM does.
func (w *fileWriter) vacuum() {
	w.random.Shuffle(len(w.pages), func(i, j int) { w.pages[i], w.pages[j] = w.pages[j], w.pages[i] })
	w.pages = w.pages[:len(w.pages)*3/4]
	w.commit()
}

func (w *fileWriter) commit() {
	next := fileset.Changes{}
	json := fmt.Sprintf("data/%d.json", len(w.commits)%3)
	for path, content := range map[string][]byte{
		"data/bot.db": slices.Concat(w.pages...), json: fmt.Append(nil, len(w.commits)),
	} {
		next[path] = &fileset.File{Path: path, Contents: fileset.Of(content)}
	}
	set := fileset.Set{}.With(next)
	f := w.files()
	head := fsm.WriteFiles{Bot: "default", To: fsm.ToFiles, Rev: f.Rev, ID: f.Rev, Claim: 1, Paths: []string{"data"}}
	from := time.Now()
	for cmd := range head.Commands(f.Set, set) {
		w.command(cmd)
	}
	w.commits = append(w.commits, fileCommit{from, time.Now(), set.Sum()})
}

func (w *fileWriter) filesAt(id string, at time.Time) (fileset.Sum, error) {
	v, err := w.lab.Node(id).Admin().FileHistory.FilesAt(w.ctx, "default", api.FileMoment{Time: at})
	return v.Set.Sum(), err
}

// checkSecond compares the history with the last commit of a second.
func (w *fileWriter) checkSecond(id string, at time.Time) {
	w.Helper()
	end := at.Truncate(time.Second).Add(time.Second)
	var possible []fileset.Sum // two, if a commit was under way at the end of the second
	for _, c := range w.commits {
		if c.until.Before(end) {
			possible = nil
		}
		if c.from.Before(end) {
			possible = append(possible, c.sum)
		}
	}
	if sum, err := w.filesAt(id, at); err != nil || !slices.Contains(possible, sum) {
		w.Errorf("%s has %v for %v, want %v: %v", id, sum, at, possible, err)
	}
}

// purgeLogs has the living nodes drop their logs, so that a node which returns gets a snapshot.
func (w *fileWriter) purgeLogs() {
	for _, id := range w.lab.Living() {
		must(w.T, w.lab.Node(id).Eraser().Raft.Purge(w.ctx))
	}
}

func TestEverySecondHasTheFilesOfItsLastCommit(t *testing.T) {
	seeds := uint64(20)
	if testing.Short() {
		seeds = 2
	}
	for seed := range seeds {
		simtest.Sub(t, fmt.Sprint("seed ", seed), func(t *testing.T) {
			ids := labtest.Names(3)
			w := newFileWriter(t, seed, nil, ids...)
			w.write()
			down := ""
			for range 120 {
				switch step := w.random.IntN(20); {
				case step < 3 && down != "":
					must(t, w.lab.Restart(w.ctx, down))
					down = ""
				case step == 0:
					down, _ = labtest.Leader(w.ctx, t, w.lab)
					w.lab.Kill(down)
				case step == 1:
					down, _ = labtest.Follower(w.ctx, t, w.lab)
					w.lab.Kill(down)
				case step == 2:
					down, _ = labtest.Leader(w.ctx, t, w.lab)
					must(t, w.lab.Stop(w.ctx, down))
				case step == 3:
					w.purgeLogs()
				case step == 4:
					w.vacuum()
				default:
					w.write()
				}
				time.Sleep(time.Duration(w.random.IntN(1200)) * time.Millisecond) // on the virtual clock
			}
			if down != "" {
				must(t, w.lab.Restart(w.ctx, down))
			}
			for at := w.commits[0].until; at.Before(time.Now()); at = at.Add(time.Second) {
				w.checkSecond(ids[w.random.IntN(len(ids))], at)
			}
		})
	}
}

func TestAnotherNodeFillsAGapOfTheHistory(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		w := newFileWriter(t, 1, nil, labtest.Names(3)...)
		writeSecond := func() time.Time {
			w.write()
			at := time.Now()
			time.Sleep(3 * time.Second) // on the virtual clock
			return at
		}
		before := writeSecond()
		late, _ := labtest.Follower(w.ctx, t, w.lab)
		others := labtest.Others(w.lab, late)
		w.lab.Kill(late)
		missed := writeSecond()
		writeSecond()
		w.purgeLogs()
		must(t, w.lab.Restart(w.ctx, late))
		after := writeSecond()

		w.lab.Kill(others[0])
		w.checkSecond(late, missed)
		w.lab.Kill(others[1])
		w.checkSecond(late, before)
		w.checkSecond(late, after)
		if _, err := w.filesAt(late, missed); !errors.Is(err, errs.ErrNotFound) {
			t.Errorf("a moment in the gap yields %v", err)
		}
		history := w.lab.Node(late).Admin().FileHistory.DescribeFileHistory(w.ctx, "default")
		if len(history.Spans) != 2 || len(history.Unlisted) != 2 || history.IsCurrent {
			t.Errorf("the node alone describes %+v", history)
		}
	})
}

func TestASingleNodeLosesNoSecondByAKill(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		w := newFileWriter(t, 1, nil, "joe")
		for range 5 {
			w.write()
			time.Sleep(1500 * time.Millisecond) // on the virtual clock
			w.write()
			restart(w.ctx, t, w.lab, "joe")
		}
		for at := w.commits[0].until; at.Before(time.Now()); at = at.Add(time.Second) {
			w.checkSecond("joe", at)
		}
	})
}

func TestNoHistoryWhileOlderRulesAreHeld(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		w := newFileWriter(t, 1, func(_ string, o *node.Options) { o.HoldRules = fsm.OldestRules }, "joe")
		w.write()
		if _, err := w.filesAt("joe", time.Now()); !errors.Is(err, errs.ErrNotFound) {
			t.Errorf("got %v, want ErrNotFound", err)
		}
	})
}
