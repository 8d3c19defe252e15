//go:build linux

package scenario

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/testworker"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// writingBot is a cluster whose worker runs on robert. The test writes in the worker's place.
type writingBot struct {
	*cluster
	starts atomic.Int32
}

func newWritingBot(t *testing.T) *writingBot {
	b := new(writingBot)
	b.cluster = clusterWithPlainHome(t, func(p *testworker.Process) {
		b.starts.Add(1)
		idleBot(p)
	})
	return b
}

func (b *writingBot) at(node, name string) string { return filepath.Join(b.Nodes[node].Home, name) }

func (b *writingBot) write(node, name, text string) {
	b.Must(os.MkdirAll(filepath.Dir(b.at(node, name)), 0o700))
	b.Must(os.WriteFile(b.at(node, name), []byte(text), 0o600))
}

func (b *writingBot) has(node, name, want string) {
	b.T.Helper()
	if got, _ := os.ReadFile(b.at(node, name)); string(got) != want {
		b.T.Errorf("%s has %q in %s, want %q", node, got, name, want)
	}
}

func (b *writingBot) awaitReplicated(paths ...string) {
	b.T.Helper()
	b.awaitWorker("the replicated paths", func(w *api.Worker) bool {
		return w.Files != nil && slices.Equal(w.Files.Paths, paths)
	})
}

func (b *writingBot) awaitNode(id string) {
	b.T.Helper()
	b.awaitWorker("the worker on "+id, func(w *api.Worker) bool { return w.Node == id })
}

func (b *writingBot) awaitNoWorker() {
	b.T.Helper()
	wait.Until(b.T, "the other nodes don't start the worker", func() bool {
		st, err := b.StatusAt("joe")
		return err == nil && len(st.Bots) > 0 && st.Bots[0].Worker != nil && st.Bots[0].Worker.State == api.WorkerDown
	})
}

// writeTooMuch makes a file that can't be replicated, and takes no room on the disk.
func (b *writingBot) writeTooMuch(name string) {
	b.write("robert", name, "large")
	b.Must(os.Truncate(b.at("robert", name), fileset.MaxBytes+1))
	b.awaitWorker("the status names the file", func(*api.Worker) bool {
		return strings.Contains(b.Problem("joe", "worker_state_files").Message, name)
	})
}

func TestANewFileIsReplicatedWithoutARestart(t *testing.T) {
	t.Parallel()
	simtest.Run(t, func(t *testing.T) {
		b := newWritingBot(t)
		starts := b.starts.Load()
		b.write("robert", "warns.json", "[1,2,3]")
		b.awaitReplicated("warns.json")
		b.write("robert", "counter", "7")
		b.awaitReplicated("counter", "warns.json")
		if n := b.starts.Load() - starts; n != 0 {
			t.Errorf("the bot was restarted %d times", n)
		}
		b.Kill9("robert")
		b.awaitNode("joe")
		b.has("joe", "warns.json", "[1,2,3]")
		b.has("joe", "counter", "7")
	})
}

func TestAFileFromJustBeforeARebootFollowsTheBot(t *testing.T) {
	t.Parallel()
	simtest.Run(t, func(t *testing.T) {
		b := newWritingBot(t)
		b.write("robert", "warns.json", "[1,2,3]")
		b.Term("robert")
		b.awaitNode("joe")
		b.has("joe", "warns.json", "[1,2,3]")
	})
}

func TestTheBotDoesNotStartWithoutAFileThatIsTooLarge(t *testing.T) {
	t.Parallel()
	simtest.Run(t, func(t *testing.T) {
		b := newWritingBot(t)
		b.write("robert", "warns.json", "[1]")
		b.awaitReplicated("warns.json")
		b.writeTooMuch("songs.bin")
		for range 2 { // the node's second process hasn't seen the bot write the file
			starts := b.starts.Load()
			b.Kill9("robert")
			b.awaitNoWorker()
			b.matches("joe", "only node robert has songs.bin", "status")
			b.Restart("robert")
			b.awaitNode("robert")
			if n := b.starts.Load() - starts; n != 1 {
				t.Errorf("%d starts", n)
			}
		}
		b.Kill9("robert")
		b.awaitNoWorker()
		b.OK("joe", "files", "accept-loss", "--yes")
		b.awaitNode("joe")
		b.has("joe", "warns.json", "[1]")
	})
}

// The cluster has given the file up, so the node has to find it again without running the bot.
func TestWorkerReturnsByItselfForItsFiles(t *testing.T) {
	t.Parallel()
	simtest.Run(t, func(t *testing.T) {
		b := newWritingBot(t)
		b.writeTooMuch("bot.db")
		b.Kill9("robert")
		b.awaitNoWorker()
		b.OK("joe", "files", "accept-loss", "--yes")
		b.awaitPlaces("joe", "joe", "joe")
		b.Restart("robert")
		b.awaitPlaces("robert", "robert", "robert")
	})
}

func TestAFileThatTheOwnerHasRemovedStaysOut(t *testing.T) {
	t.Parallel()
	simtest.Run(t, func(t *testing.T) {
		b := newWritingBot(t)
		b.write("robert", "prices.json", "[1]")
		b.awaitReplicated("prices.json")
		b.writeTooMuch("songs.bin")
		b.OK("joe", "files", "remove", "prices.json", "songs.bin", "--yes")
		b.write("robert", "prices.json", "[2]")
		b.write("robert", "warns.json", "[3]")
		b.awaitReplicated("warns.json")
		b.OK("joe", "files", "add", "prices.json")
		b.awaitReplicated("prices.json", "warns.json")
		b.Kill9("robert")
		b.awaitNode("joe")
		b.has("joe", "prices.json", "[2]")
	})
}

// Such nodes have the same files, so the cluster's older copy must never replace them.
func TestNodesInOneFolderReplicateNothing(t *testing.T) {
	t.Parallel()
	simtest.Run(t, func(t *testing.T) {
		b := newWritingBot(t)
		b.Term("joe")
		b.Nodes["joe"].Home = b.Nodes["robert"].Home
		b.Restart("joe")
		b.write("robert", "warns.json", "[1]")
		b.awaitWorker("the status names the file", func(*api.Worker) bool {
			return b.Problem("mike", "worker_state_files").Code != ""
		})
		b.waitForSupervisors("joe")
		b.Term("robert")
		b.awaitNode("joe")
		if files := b.Bot().Worker.Files; files != nil {
			t.Errorf("%+v", files)
		}
	})
}

func TestAnOwnBackupNeedsNoFlag(t *testing.T) {
	t.Parallel()
	simtest.Run(t, func(t *testing.T) {
		b := newWritingBot(t)
		b.write("robert", "data/warns.json", "[1]")
		b.OK("joe", "files", "add", "data")
		file := filepath.Join(b.Dir, "own.backup")
		b.OK("mike", "backup", "save", file)
		b.write("robert", "data/warns.json", "[1,2]")
		b.OK("joe", "restart")

		b.OK("joe", "backup", "restore", file, "--yes")
		b.OK("joe", "wait", "--for", "worker")
		b.has(b.Bot().Worker.Node, "data/warns.json", "[1]")
	})
}

func TestABackupWithUnknownFilesIsRefusedBeforehand(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "other.backup")
	simtest.Run(t, func(t *testing.T) {
		other := newWritingBot(t)
		other.write("robert", "start", "other code")
		other.OK("joe", "files", "add", "start")
		other.OK("joe", "backup", "save", file)
	})
	simtest.Run(t, func(t *testing.T) {
		b := newWritingBot(t)
		b.write("robert", "start", "own code")
		b.OK("joe", "files", "add", "start")
		starts := b.starts.Load()
		b.Refused("joe", 1, []string{"nothing was changed", "--accept-deploys"}, "backup", "restore", file, "--yes")
		b.has("robert", "start", "own code")
		if b.starts.Load() != starts || b.Bot().Worker.Node != "robert" {
			t.Error("the bot was disturbed")
		}
	})
}

func TestAFileThatIsNewerThanARestoredBackupStaysReplicated(t *testing.T) {
	t.Parallel()
	simtest.Run(t, func(t *testing.T) {
		b := newWritingBot(t)
		b.write("robert", "warns.json", "[1]")
		b.awaitReplicated("warns.json")
		file := b.at("robert", "state.backup")
		b.OK("mike", "backup", "save", file)
		b.write("robert", "later.json", "[2]")
		b.awaitReplicated("later.json", "warns.json")

		b.OK("joe", "backup", "restore", file, "--yes")
		b.OK("joe", "wait", "--for", "worker")
		b.awaitReplicated("later.json", "warns.json")
		b.Kill9("robert")
		b.awaitWorker("another node", func(w *api.Worker) bool { return w.Node != "robert" && w.Node != "" })
		b.OK("joe", "wait", "--for", "worker")
		b.has(b.Bot().Worker.Node, "later.json", "[2]")
	})
}

func TestAFileThatIsCreatedWithoutAMajorityIsReplicatedLater(t *testing.T) {
	t.Parallel()
	simtest.Run(t, func(t *testing.T) {
		b := newWritingBot(t)
		b.write("robert", "warns.json", "[1]")
		b.awaitReplicated("warns.json")
		b.Term("joe")
		b.Term("mike")
		b.idleFor(10 * time.Second)
		b.write("robert", "save.json", "[2]")
		b.Must(os.Chtimes(b.at("robert", "save.json"), time.Now(), time.Now())) // the disk's clock is ahead of the test's
		b.Term("robert")
		for _, id := range []string{"joe", "mike", "robert"} {
			b.Restart(id)
		}
		b.WaitReady()
		b.awaitReplicated("save.json", "warns.json")
	})
}

// The bot has no replicated file, and creates its first when the cluster can't be told.
func TestAFirstFileCountsWhenServersStopInTurn(t *testing.T) {
	t.Parallel()
	simtest.Run(t, func(t *testing.T) {
		b := newWritingBot(t)
		b.Term("joe")
		b.Term("mike")
		b.write("robert", "warns.json", "[1]")
		b.Term("robert")
		starts := b.starts.Load()
		b.Restart("joe")
		b.Restart("mike")
		b.awaitNoWorker()
		b.waitForSupervisors("joe", "mike")
		b.matches("joe", "still running on node robert when the majority was shut down", "status")
		if b.starts.Load() != starts {
			t.Fatal("the bot has started without its file")
		}
		b.Restart("robert")
		b.awaitReplicated("warns.json")
		b.Kill9("robert")
		b.awaitNode("joe")
		b.has("joe", "warns.json", "[1]")
	})
}

func TestTheBotFailsOverAgainWhenTheMajorityIsBack(t *testing.T) {
	t.Parallel()
	simtest.Run(t, func(t *testing.T) {
		b := newWritingBot(t)
		b.Term("joe")
		b.Term("mike")
		b.Restart("joe")
		b.Restart("mike")
		b.waitForSupervisors("joe", "mike")
		b.awaitWorker("any node may start the worker", func(w *api.Worker) bool {
			return !slices.ContainsFunc(w.Copies, func(cp api.WorkerCopy) bool { return cp.Obstacle != "" })
		})
		b.Kill9("robert")
		b.awaitNode("joe")
	})
}

func TestAReplacedKeyLeavesTheNodesThatRanTheBotEarlier(t *testing.T) {
	t.Parallel()
	simtest.Run(t, func(t *testing.T) {
		b := &writingBot{cluster: clusterWithWorker(t, idleBot, []string{"--accept-deploys", "--files", ".env"})}
		b.Admin = strings.TrimSpace(b.OK("joe", "admin-token", "create", "ops", "--right", "admin"))
		moveTo := func(id string) {
			b.OK("joe", "config", "set", "placement=prefer:"+id)
			b.OK("joe", "restart")
			b.awaitNode(id)
		}
		moveTo("robert")
		b.write("robert", ".env", "KEY=leaked")
		moveTo("joe")
		b.asDeployer("", "files", "put", ".env", "--from", b.File("new.env", "KEY=new"), "--yes")
		wait.Within(t, "robert has the new key", 2*time.Minute, func() error {
			text, _ := os.ReadFile(b.at("robert", ".env"))
			return wait.That(string(text) == "KEY=new", "it has %q", text)
		})
		if aside, _ := filepath.Glob(b.at("robert", "botnode-aside/*/.env")); len(aside) != 1 {
			t.Errorf("%q are aside", aside)
		}
		b.write("joe", ".env", "KEY=newest")
		moveTo("robert")
		b.has("robert", ".env", "KEY=newest")
	})
}
