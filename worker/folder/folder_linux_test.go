package folder

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/worker"
)

func TestTheReplicationWorksOnlyWhileTheFilesAreInTheRelease(t *testing.T) {
	b := newBed(t, "bot.js=0 xp.txt=1", "xp.txt")
	b.deploy("bot.js=1")
	var commits int
	b.cluster.beforeCommit.Store(new(func() {
		commits++
		if got := describe(b.home, "xp.txt"); !strings.HasPrefix(got, "xp.txt@") {
			t.Errorf("at a commit, the working directory has %s", got)
		}
	}))
	dir, end := b.start()
	b.has(dir, "bot.js=1 xp.txt=1")
	if got := b.committed("xp.txt"); got != "1" {
		t.Errorf("the start has committed %q", got)
	}
	b.write(dir, "xp.txt=2")
	end()
	b.has(b.home, "bot.js=0 xp.txt=2")
	if got := b.committed("xp.txt"); got != "2" || commits < 2 {
		t.Errorf("%d commits have left %q", commits, got)
	}
}

// A node hides the values of the .env in its state, and the program may print one in its first line.
func TestTheNodeHasAppliedItsOwnEnvFileBeforeTheProgramStarts(t *testing.T) {
	b := newBed(t, "bot.js=0 .env=KEY=a-secret", ".env")
	var applied string
	b.cluster.onSync = func() { applied = b.committed(".env") }
	b.start()
	if applied != "KEY=a-secret" {
		t.Errorf("at the start, the node may have only this .env: %q", applied)
	}
}

func TestTheFilesStayInTheReleaseUntilTheLastCommit(t *testing.T) {
	b := newBed(t, "bot.js=0 xp.txt=1", "xp.txt")
	b.deploy("bot.js=1")
	at := b.place()
	b.endCopies()
	b.offer()
	run, err := b.folder.Open(t.Context(), at)
	b.must(err)

	// The link to the node ends during the last commit.
	link, endLink := context.WithCancel(t.Context())
	goOn := make(chan struct{})
	finishCommit := sync.OnceFunc(func() { close(goOn) })
	defer finishCommit()
	b.cluster.beforeCommit.Store(new(func() {
		endLink()
		<-goOn
	}))
	b.write(at.Dir, "xp.txt=2")
	run.Close(link, false)
	b.has(at.Dir, "xp.txt=2")
	run, err = b.folder.Open(link, &worker.Place{})
	run.Close(link, false)
	if !errors.Is(err, context.Canceled) {
		t.Errorf("a start during the commit: %v", err)
	}
	b.has(at.Dir, "xp.txt=2")

	finishCommit()
	b.rollBack(0)
	dir, _ := b.start()
	b.has(dir, "bot.js=0 xp.txt=2")
}

func TestAFailedStartIsUndone(t *testing.T) {
	// Each function breaks one step of a start, and returns what mends it.
	for says, breakStep := range map[string]func(b *bed, dir string) (mend func()){
		"the folder of release 1 is gone": func(b *bed, dir string) func() {
			b.must(os.RemoveAll(filepath.Dir(dir)))
			return func() {}
		},
		"can't give release 1 the bot's files": func(b *bed, _ string) func() {
			b.write(b.folder.installer.Dir(), "written.json=damaged")
			return func() { b.write(b.folder.installer.Dir(), "written.json={}") }
		},
		"replicated files: no leader": func(b *bed, _ string) func() {
			b.cluster.syncErr = errors.New("no leader")
			return func() { b.cluster.syncErr = nil }
		},
	} {
		t.Run(says, func(t *testing.T) {
			b := newBed(t, "bot.js=0 xp.txt=1 notes.txt=n", "xp.txt")
			b.deploy("bot.js=1")
			first, end := b.start()
			end()

			mend := breakStep(b, first)
			run, err := b.folder.Open(t.Context(), b.place())
			run.Close(t.Context(), true)
			if err == nil || !strings.Contains(err.Error(), says) {
				t.Fatalf("the start: %v", err)
			}
			b.has(b.home, "xp.txt=1 notes.txt=n")
			mend()

			for _, code := range []string{"bot.js=2", "bot.js=3"} {
				b.deploy(code)
				dir, end := b.start()
				b.has(dir, code+" xp.txt=1 notes.txt=n")
				end()
			}
			wait.Until(t, "nothing keeps the folder of release 1", func() bool {
				_, err := os.Stat(first)
				return err != nil
			})
		})
	}
}

func TestWhoWaitsForARunningCopy(t *testing.T) {
	for name, tt := range map[string]struct {
		next           worker.Place
		overlap, waits bool
	}{
		"another copy":               {next: worker.Place{Release: 1}, waits: true},
		"a copy, with an overlap":    {next: worker.Place{Release: 0}, overlap: true},
		"an exec":                    {next: worker.Place{Release: 1, IsExec: true}},
		"an exec in another release": {next: worker.Place{Release: 0, IsExec: true}, waits: true},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBed(t, "bot.js=0")
			b.settings.Overlap = tt.overlap
			b.deploy("bot.js=1")
			_, end := b.start()
			open := func(patience time.Duration) error {
				ctx, cancel := context.WithTimeout(t.Context(), patience)
				defer cancel()
				run, err := b.folder.Open(ctx, new(tt.next))
				if err != nil {
					run.Close(ctx, false)
				}
				return err
			}
			if !tt.waits {
				b.must(open(wait.Patience))
				return
			}
			if err := open(20 * time.Millisecond); !errors.Is(err, context.DeadlineExceeded) {
				t.Fatalf("beside the copy: %v", err)
			}
			opened := make(chan error)
			go func() { opened <- open(wait.Patience) }()
			end()
			b.must(<-opened)
		})
	}
}

// The cluster lets the old copy's setting decide whether its successor starts beside it.
func TestOverlapChangesWhileTheNodeRuns(t *testing.T) {
	b := newBed(t, "bot.js=0 .env=e")
	b.deploy("bot.js=1")
	dir, end := b.start()
	b.has(dir, "bot.js=1 .env=e")
	end()

	b.settings.Overlap = true
	dir, end = b.start()
	b.has(dir, "bot.js=1 .env@=e")

	b.settings.Overlap = false
	b.deploy("bot.js=2")
	dir, endSecond := b.start()
	b.has(dir, "bot.js=2 .env@=e")
	end()
	endSecond()
	dir, _ = b.start()
	b.has(dir, "bot.js=2 .env=e")
}

func TestTheFirstCopyWithAnOverlapEndsAnEarlierExec(t *testing.T) {
	b := newBed(t, "bot.js=0 .env=e")
	b.deploy("bot.js=1")
	_, end := b.start()
	at := b.place()
	at.IsExec = true
	told := make(chan error, 1)
	at.EndExec = func(why error) { told <- why }
	exec, err := b.folder.Open(b.Context(), at)
	b.must(err)
	end()
	go func() {
		<-told
		exec.Close(b.Context(), true)
	}()

	b.settings.Overlap = true
	dir, _ := b.start()
	b.has(dir, "bot.js=1 .env@=e")
}

// worker/botfiles tests a crash at each step of a move.
func TestTheNodesNextStartBringsTheFilesHome(t *testing.T) {
	for name, acceptsDeploys := range map[string]bool{"with deploys": true, "without": false} {
		t.Run(name, func(t *testing.T) {
			b := newBed(t, "bot.js=0 a.txt=a b.txt=b xp.txt=1", "xp.txt")
			b.deploy("bot.js=1")
			dir, _ := b.start()
			b.write(dir, "a.txt=a2 b.txt=b2 xp.txt=2 new.txt=n")
			// The crash comes when only one file is back.
			b.must(os.Rename(dir+"/a.txt", b.home+"/a.txt"))
			b.has(b.home, "a.txt=a2 b.txt@=b2")

			b.settings.AcceptsDeploys = acceptsDeploys
			b.restart()
			b.has(b.home, "bot.js=0 a.txt=a2 b.txt=b2 xp.txt=2 new.txt=n")
		})
	}
}

func TestWithoutDeploysTheBotRunsInTheWorkingDirectory(t *testing.T) {
	b := newBed(t, "bot.js=0 xp.txt=1", "xp.txt")
	b.settings.AcceptsDeploys = false
	b.restart()
	dir, end := b.start()
	b.write(dir, "xp.txt=2")
	b.must(b.folder.Commit(t.Context()))
	if got := b.committed("xp.txt"); got != "2" || dir != b.home {
		t.Errorf("%q is committed from %s", got, dir)
	}
	end()
	if _, err := os.Stat(filepath.Join(b.home, worker.ReleasesDir)); err == nil {
		t.Error("the node has made a folder for releases")
	}
}

func TestWrittenFilesStayThroughADeployAndARollback(t *testing.T) {
	b := newBed(t, "bot.js=0 xp.txt=1", "xp.txt")
	b.deploy("bot.js=1 warns.json=blank")
	dir, end := b.start()
	b.write(dir, "xp.txt=2 warns.json=five new.txt=n")
	wait.Until(t, "the survey reports what the mover knows", func() (reported bool) {
		b.view(func(bot *fsm.Bot) {
			n, _ := bot.WorkerNode(b.cluster.Self())
			reported = slices.Equal(n.StateFiles, []string{"new.txt", "warns.json"})
		})
		return reported
	})
	if got := b.send("bot.js=2 warns.json=other", fsm.WriteFiles{}); !strings.Contains(got.Why, `"warns.json", which`) {
		t.Errorf("a release with another warns.json: %+v", got)
	}

	b.deploy("bot.js=3 warns.json=blank")
	end()
	dir, end = b.start()
	b.has(dir, "bot.js=3 xp.txt=2 warns.json=five new.txt=n")
	b.write(dir, "xp.txt=3 warns.json=six")
	b.rollBack(1)
	end()
	dir, _ = b.start()
	b.has(dir, "bot.js=1 xp.txt=3 warns.json=six new.txt=n")
}

func TestANewDatabaseAppearsInTheWorkingDirectory(t *testing.T) {
	for name, replicated := range map[string][]string{"replicated": {"bot.db"}, "only on this node": nil} {
		t.Run(name, func(t *testing.T) {
			b := newBed(t, "bot.js=0", replicated...)
			b.deploy("bot.js=1")
			dir, end := b.start()
			b.write(dir, "bot.db=d bot.db-wal=w")
			wait.Until(t, "the WAL has a link", func() bool { return describe(b.home, "bot.db-wal") == "bot.db-wal@=w" })
			b.has(b.home, "bot.db@=d")
			end()
			b.has(b.home, "bot.db=d bot.db-wal=w")
			if got := b.committed("bot.db-wal"); (got == "w") != (replicated != nil) {
				t.Errorf("the cluster has the WAL %q", got)
			}
		})
	}
}

func TestAnEditInTheWorkingDirectoryReachesTheRunningBot(t *testing.T) {
	b := newBed(t, "bot.js=0 words.txt=old", "words.txt")
	b.deploy("bot.js=1")
	dir, _ := b.start()
	b.write(b.home, "draft=new")
	b.must(os.Rename(b.home+"/draft", b.home+"/words.txt"))
	wait.Until(t, "the release has the edit", func() bool { return describe(dir, "words.txt") == "words.txt=new" })
}
