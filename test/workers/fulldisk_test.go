//go:build workers && linux

package workers

import (
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/storage/disk"
	"github.com/botnode/botnode/internal/testkit/disklab"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// onSmallDisk starts discord.py's bot with stores at joe, whose folder and data directory are on a disk of their own.
// That bot lives on after a failed write.
func onSmallDisk(t *testing.T, flags ...string) (*cluster, *disklab.Disk) {
	command := withProgram(discordPy.command(t), "stores")
	d, err := disklab.New(filepath.Join(t.TempDir(), "disk"), 512<<20)
	if errors.Is(err, disklab.ErrUnavailable) {
		t.Skip(err)
	} else if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := d.Close(); err != nil {
			t.Error(err)
		}
	})
	s := newSite(t, 4)
	c := newCluster(s, setup{
		command: append([]string{"sh", "-c", copyThenRun, "sh"}, command...),
		flags:   append(flags, "--files", "data"),
		homes:   true, copied: command[1:], joesDisk: d.Dir, oneNode: true, env: []string{"SITE=" + s.Dir},
	})
	// The others join afterwards, since the first node to offer gets the bot.
	c.awaitWorker("the bot runs at joe", func(w api.Worker) bool { return w.Node == "joe" })
	c.join("joe", nodes[1:]...)
	return c, d
}

func TestBotLeavesAFullDisk(t *testing.T) {
	t.Parallel()
	c, d := onSmallDisk(t)
	c.serving()
	l := c.numbered(20, "write")
	l.served(0)
	if node := c.active().node; node != "joe" {
		t.Fatalf("the bot runs at %s", node)
	}
	c.Must(d.Fill())
	filledAt := time.Now()
	w := c.awaitWorker("the bot has moved", func(w api.Worker) bool { return w.Node != "" && w.Node != "joe" })
	t.Logf("FIGURE another node serves %v after the disk has filled", time.Since(filledAt).Round(time.Millisecond))
	l.served(0)
	pid := c.active().pid
	c.checkFound(pid, []string{"in-place.json", "renamed.json", "delete.db", "wal.db"}, receipts(l.read(), pid))
	if w.Crashes > 0 {
		t.Errorf("the bot has crashed: %s", w.Why)
	}
	c.WaitOwned(0, w.Node) // an election for the worker's sake would come now, and would end joe
	l.served(0)
	wait.For(t, "the status names the disk", func() error { return c.says("folder on node joe is full", "status") })
}

func TestBackupsLeaveRoomForTheBot(t *testing.T) {
	if testing.Short() {
		t.Skip("it saves more backups than the disk can hold")
	}
	c, d := onSmallDisk(t, "--backup-dir", "botnode-data/backups", "--backup-every", "1s", "--backup-daily")
	c.serving()
	data := make([]byte, 16<<20)
	_, _ = rand.Read(data)
	c.Must(os.WriteFile(filepath.Join(c.Nodes["joe"].Home, "data", "large"), data, 0o600))
	l := c.numbered(5, "write")
	wait.Within(t, "joe has saved 48 backups", 5*time.Minute, func() error {
		if space, _ := disk.SpaceOf(d.Dir); space.Free < space.Total/10 {
			t.Fatalf("only %d MiB are free", space.Free>>20)
		}
		st, err := c.status("mike")
		isComplete := func(p api.Problem) bool { return thinnedOf48.MatchString(p.Message) }
		return errors.Join(err, wait.That(slices.ContainsFunc(st.Notes, isComplete), "%+v", st.Notes))
	})
	l.finish()
	c.Must(c.says("node joe keeps only", "status"))
	if w, err := c.worker(); err != nil || w.Node != "joe" || w.Crashes > 0 {
		t.Errorf("%+v, %v", w, err)
	}
}

var thinnedOf48 = regexp.MustCompile(`node joe keeps only [1-9]\d* of 4[89] backups`)
