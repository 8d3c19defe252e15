//go:build unix

package scenario

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node/forget"
	"github.com/botnode/botnode/test/datadir"
)

// TestStoodDownFolderKeepsOnlyTheStore: joe loses its disk, and runs a cluster of its own until the others reach it.
func TestStoodDownFolderKeepsOnlyTheStore(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.Options(1))
		c.Three()
		joe := c.Nodes["joe"]
		for _, id := range c.IDs() {
			c.Kill9(id)
		}
		c.Must(os.RemoveAll(joe.Dir))
		joe.Args = append(joe.Args, "--bootstrap")
		c.Restart("joe")
		c.OK("joe", "wait", "--for", "ready")
		c.OK("joe", "kv", "put", "coins", "4711")
		timer := `[{"key":"` + fsm.TimerKey("remind", "later") + `","value":{},"ttl":"30d"}]`
		c.OK("joe", "kv", "import", c.File("timer.json", timer))
		c.Say(0, "what a user wrote")
		c.Answered(c.Say(0, "!ping"), "pong")
		c.Restart("mike")
		c.Restart("robert")
		c.WaitExit("joe")
		folders, err := filepath.Glob(filepath.Join(joe.Dir, "stood-down-*"))
		if err != nil || len(folders) != 1 {
			t.Fatal(folders, err)
		}
		hasText := func() bool { return bytes.Contains(datadir.Plain(t, folders[0]), []byte("what a user wrote")) }
		if !hasText() {
			t.Fatal("the folder never had the message")
		}

		damaged := filepath.Join(joe.Dir, "stood-down-damaged")
		c.Must(os.Mkdir(damaged, 0o700))
		mark, yesterday := filepath.Join(joe.Dir, forget.PurgedFile), time.Now().Add(-24*time.Hour)
		c.Must(errors.Join(os.WriteFile(mark, nil, 0o600), os.Chtimes(mark, yesterday, yesterday)))
		c.Restart("joe")
		c.WaitReady()
		wait.Until(t, "the daily purge", func() bool { return joe.Proc.Logged("removed the events of an abandoned") })
		if _, err := os.Stat(filepath.Join(folders[0], "stories")); hasText() || err == nil {
			t.Error("the folder still has the message, or its story")
		}
		c.Wants("forget", 0, 0, c.OK("mike", "forget", "--user", "5", "--yes"),
			"the store, timers and files in "+filepath.Base(folders[0]), "events included, in stood-down-damaged")

		// An operator reads the store.
		aside := c.Beside()
		old := aside.New("joe")
		old.Dir = folders[0]
		aside.Launch(old)
		aside.WaitServing("joe")
		wait.Until(t, "its bots are held", func() bool { return aside.Problem("joe", "bots_held").Code != "" })
		aside.Wants("the export", 0, 0, aside.OK("joe", "kv", "list", "--json"), "4711", "remind/later")
	})
}
