package files

import (
	"bytes"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// interruptions is how often a test tries to hit a read. It passes whenever the change comes.
const interruptions = 4

// unwatched opens a file by a name outside of the roots. Its changes have no event, like those still in progress.
func (n *node) unwatched(path string) *os.File {
	_ = os.Remove(n.at("unwatched")) // of the attempt before, if any
	check(n.t, os.Link(n.at(path), n.at("unwatched")))
	return n.openFile("unwatched", 0)
}

// commitDuring takes a cut, and makes a change soon after the cut has begun to read a file.
func (n *node) commitDuring(path string, change func() error) {
	fd, err := unix.InotifyInit1(unix.IN_CLOEXEC)
	check(n.t, err)
	defer unix.Close(fd)
	_, err = unix.InotifyAddWatch(fd, n.at(path), unix.IN_ACCESS)
	check(n.t, err)
	var changer sync.WaitGroup
	defer changer.Wait()
	changer.Go(func() {
		_, _ = unix.Read(fd, make([]byte, unix.PathMax)) // it waits for the first read
		if err := change(); err != nil {
			n.t.Error(err)
		}
	})
	check(n.t, os.Chmod(n.at(path), 0o600))
	check(n.t, n.Commit(n.t.Context()))
}

// The next two tests may miss the read on a busy machine. This one makes their changes at a fixed point.
func TestAChangeJustAfterAReadIsNoticed(t *testing.T) {
	for name, c := range map[string]struct{ path, changed string }{
		"emptied":     {"a.db-wal", ""},
		"overwritten": {"a.json", "other"},
	} {
		t.Run(name, func(t *testing.T) {
			at := filepath.Join(t.TempDir(), c.path)
			check(t, os.WriteFile(at, []byte("first"), 0o600))
			file, err := os.Open(at)
			check(t, err)
			defer file.Close()
			read := &fileset.File{Path: c.path}
			read.Contents, err = fileset.Read(file, fileset.Contents{})
			check(t, err)
			if !isStill(file, read) {
				t.Error("an unchanged file would be read again")
			}
			check(t, os.WriteFile(at, []byte(c.changed), 0o600))
			if isStill(file, read) {
				t.Error("the changed file wouldn't be read again")
			}
		})
	}
}

func TestAJournalThatIsEmptiedWhileItIsRead(t *testing.T) {
	for mode, path := range (texts{"truncate": "data/a.db-journal", "wal": "data/a.db-wal"}) {
		t.Run(mode, func(t *testing.T) {
			n, _ := running(t, nil)
			inspector := n.inspector()
			d := n.connect("data/a.db")
			d.sql("pragma synchronous=off; pragma journal_mode=%s; pragma wal_autocheckpoint=0", mode)
			d.sql("create table t(b); create index x on t(substr(b, 1, 8)); %s", insert(1000, 3000))
			// The inspector expects versions, and a second database.
			d.sql("alter table t add version default 0; attach '%s' as b; create table b.t(version)", n.at("data/b.db"))
			for range interruptions {
				journal := d.fillJournal(mode, path)
				file := n.unwatched(path)
				_, err := file.WriteAt(journal, 0)
				check(t, err)
				n.commitDuring(path, func() error { return file.Truncate(0) })
				inspector.verifyCut(n.files().Set, "true")
			}
		})
	}
}

// fillJournal changes all rows, and returns the journal or the WAL as it was just before SQLite emptied it.
func (d *database) fillJournal(mode, path string) []byte {
	end := "pragma wal_checkpoint(truncate)"
	if mode != "wal" {
		end = "commit"
		d.send("begin")
	}
	for part := range 10 {
		d.sql("update t set b=randomblob(3000) where rowid/101=%d", part)
	}
	journal, err := os.ReadFile(d.at(path))
	check(d.t, err)
	d.send(end)
	return journal
}

func TestAnOpenFileThatIsChangedWhileItIsRead(t *testing.T) {
	const size = 8 << 20
	for name, zero := range map[string]func(file *os.File, mapped []byte) error{
		"fallocate": func(file *os.File, _ []byte) error {
			return unix.Fallocate(int(file.Fd()), unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, 0, size)
		},
		"mmap": func(_ *os.File, mapped []byte) error {
			mapped[0] = 0
			mapped[size-1] = 0
			return nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			n := newCluster(t).node("joe", "data")
			n.o.times.open = 0
			n.write(texts{"data/a": ""})
			n.start("")
			file := n.unwatched("data/a")
			mapped, err := unix.Mmap(int(file.Fd()), 0, size, unix.PROT_WRITE, unix.MAP_SHARED)
			check(t, err)
			defer func() { check(t, unix.Munmap(mapped)) }()
			for version := range byte(interruptions) {
				_, err := file.WriteAt(bytes.Repeat([]byte{version + 1}, size), 0)
				check(t, err)
				n.commitDuring("data/a", func() error { return zero(file, mapped) })
				if cut := n.committed()["data/a"]; cut[0] != 0 && cut[size-1] == 0 {
					t.Fatal("the cut has the end of the change without its beginning")
				}
			}
		})
	}
}
