//go:build clients

package clients

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// TestCompiledWorker deploys a discordgo bot that has the manual's file, and uses it while no process is ready.
func TestCompiledWorker(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	must(t, os.CopyFS(dir, os.DirFS("testdata/compiled")))
	_, text := code(t, "docs/runtime.md", "Other libraries")
	must(t, os.WriteFile(filepath.Join(dir, "botnode.go"), []byte(text), 0o600))
	must(t, os.WriteFile(filepath.Join(dir, ".gitignore"), []byte("/bot\n"), 0o600))
	must(t, os.Rename(build(t, dir, "compiled"), filepath.Join(dir, "bot")))
	must(t, os.Chmod(filepath.Join(dir, "bot"), 0o600))

	c := testcluster.New(t, testcluster.Real{}, testcluster.FewGuilds(1))
	n := c.New("joe", "--bootstrap", "--accept-deploys", "--", "./bot")
	n.Home = t.TempDir()
	c.Launch(n)
	c.WaitServing("joe")
	c.OK("joe", "wait", "--for", "leader")
	create := func(right string) string {
		return strings.TrimSpace(c.OK("joe", "admin-token", "create", right, "--rights", right))
	}
	admin := create("admin")
	c.Admin = admin
	c.Admin = create("deploy")
	c.OK("joe", "deploy", dir)
	c.Admin = admin

	var sent []sim.ID
	restarted := make(chan int, 1)
	go func() { restarted <- c.CLI("joe", "restart").Code }()
	for tick := time.Tick(200 * time.Millisecond); len(restarted) == 0 || len(sent) < 20; <-tick {
		used, err := c.Sim.Interact(sim.Interact{Name: "ping"})
		must(t, err)
		sent = append(sent, used.ID)
	}
	if code := <-restarted; code != 0 {
		t.Fatalf("the restart's exit code is %d", code)
	}
	wait.For(t, "each command has one answer", func() error {
		var answered []sim.ID
		for _, p := range c.Sim.Ledger().PostedFrom(0) {
			if p.Content == "pong" {
				answered = append(answered, p.Interaction)
			}
		}
		slices.Sort(answered)
		return wait.That(slices.Equal(answered, sent), "%d answers to %d commands", len(answered), len(sent))
	})
}
