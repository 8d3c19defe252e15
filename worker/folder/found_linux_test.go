package folder

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// noProcesses stands for a running program that has no file open.
type noProcesses struct{}

func (noProcesses) Group() int            { return -1 }
func (noProcesses) Pause()                {}
func (noProcesses) Resume()               {}
func (noProcesses) Terminated() time.Time { return time.Time{} }

// serve is start for a copy whose program has started.
func (b *bed) serve() (dir string, end func()) {
	b.Helper()
	b.endCopies()
	b.offer()
	at := b.place()
	run, err := b.folder.Open(b.Context(), at)
	b.must(err)
	run.Started(noProcesses{})
	b.cluster.Must(b, &fsm.UpdateCopy{ConsumerRef: consumer, ID: b.copies()[0].ID, State: fsm.CopyReady})
	return at.Dir, func() { run.Close(b.Context(), false) }
}

func (b *bed) files() (f fsm.Files) {
	b.view(func(bot *fsm.Bot) { f = bot.Files })
	return f
}

func TestOnlyTheBotsOwnFilesAreFound(t *testing.T) {
	b := newBed(t, "bot.js=0")
	b.deploy("bot.js=1 assets/logo.png=logo")
	dir, end := b.serve()
	b.write(dir, "guilds/1.json=g venv/pyvenv.cfg=c venv/site.py=code bot.log=l")
	want := []string{"guilds", "venv/pyvenv.cfg"}
	for i := range fsm.MaxStateFiles + 1 { // the report names their folder
		name := fmt.Sprintf("assets/%d.png", i)
		b.write(dir, name+"=card")
		want = append(want, name)
	}
	end()
	slices.Sort(want)
	if f := b.files(); !slices.Equal(f.Paths, want) || len(f.Unnamed.Local) > 0 {
		t.Errorf("%q are replicated, and %q only on this node", f.Paths, f.Unnamed.Local)
	}
	b.deploy("bot.js=2 assets/logo.png=new")
	dir, _ = b.serve()
	b.has(dir, "assets/logo.png=new assets/0.png=card guilds/1.json=g")
}

func TestADroppedPathKeepsADeployedBotOnItsNode(t *testing.T) {
	b := newBed(t, "bot.js=0 xp.txt=1", "xp.txt")
	b.deploy("bot.js=1")
	dir, end := b.serve()
	b.write(dir, "songs/a=song")
	end()
	dir, end = b.serve() // the path is replicated from this start on
	b.must(os.Truncate(dir+"/songs/a", fileset.MaxBytes+1))
	b.write(dir, "xp.txt=2")
	b.must(b.folder.Commit(t.Context()))
	wait.Until(t, "the status names the path", func() (isNamed bool) {
		b.view(func(bot *fsm.Bot) { isNamed = slices.Equal(bot.WorkerNodes()[0].StateFiles, []string{"songs"}) })
		return isNamed
	})
	end()
	if f := b.files(); b.committed("xp.txt") != "2" || strings.Join(f.Unnamed.Local, " ") != "songs" {
		t.Errorf("%q is committed, and %q are only on this node", b.committed("xp.txt"), f.Unnamed.Local)
	}
	if info, err := os.Lstat(b.home + "/songs/a"); err != nil || info.Size() != fileset.MaxBytes+1 {
		t.Errorf("the file hasn't come home: %v", err)
	}
}

func TestWithAnOverlapAFoundFileKeepsTheBotOnItsNode(t *testing.T) {
	b := newBed(t, "bot.js=0")
	b.settings.Overlap = true
	b.deploy("bot.js=1")
	dir, end := b.serve()
	b.write(dir, "warns.json=1")
	end()
	if f := b.files(); len(f.Wanted) > 0 || !slices.Equal(f.Unnamed.Local, []string{"warns.json"}) {
		t.Errorf("%q are replicated, and %q only on this node", f.Wanted, f.Unnamed.Local)
	}
}
