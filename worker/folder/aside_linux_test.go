package folder

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/worker"
)

func TestAReplacedKeyExpiresWithTheSavedFiles(t *testing.T) {
	b := newBed(t, "bot.js=0 .env=leaked botnode-aside/mine/a=1", ".env")
	_, end := b.start()
	end()
	b.endCopies()
	put := fsm.WriteFiles{Bot: "b", To: fsm.ToPut, ID: 1}
	key := &fileset.File{Path: ".env", Contents: fileset.Of([]byte("new"))}
	for write := range put.Commands(fileset.Set{}, fileset.Set{}.With(fileset.Changes{".env": key})) {
		b.cluster.Must(b, write)
	}
	b.start()
	copies := func() int {
		names, _ := filepath.Glob(b.home + "/botnode-aside/*/.env")
		return len(names)
	}
	b.folder.expireAside(time.Now())
	b.folder.expireAside(time.Now().Add(asideLifetime - time.Minute))
	if copies() != 1 {
		t.Fatal("the old key isn't aside")
	}
	b.folder.expireAside(time.Now().Add(asideLifetime + time.Minute))
	if copies() != 0 {
		t.Error("the old key is still there")
	}
	b.has(b.home, ".env=new botnode-aside/mine/a=1")
}

func TestWhatAnOlderVersionHasMovedAsideGetsAWeek(t *testing.T) {
	name := filepath.Join(worker.AsideDir, "2020-01-01T00-00-00.000000Z", "bot.db")
	b := newBed(t, name+"=rows")
	notice := filepath.Join(b.home, worker.AsideDir, noticeName)
	wait.Until(t, "the notice is written", func() bool { return describe("", notice) == notice+"="+noticeText })
	b.folder.expireAside(time.Now())
	b.has(b.home, name+"=rows")

	then := time.Now().Add(-asideLifetime - time.Minute)
	b.must(os.Chtimes(notice, then, then))
	b.restart()
	wait.Until(t, "the node has deleted the folder", func() bool { return describe(b.home, name) == name })
}
