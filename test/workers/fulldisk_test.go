//go:build workers && linux

package workers

import (
	"errors"
	"path/filepath"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/testkit/disklab"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// onSmallDisk starts discord.py's bot with stores at joe, whose folder and data directory are on a disk of their own.
// That bot lives on after a failed write.
func onSmallDisk(t *testing.T) (*cluster, *disklab.Disk) {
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
		command: append([]string{"sh", "-c", copyThenRun, "sh"}, command...), flags: []string{"--files", "data"},
		homes: true, copied: command[1:], joesDisk: d.Dir, oneNode: true, env: []string{"SITE=" + s.Dir},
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
