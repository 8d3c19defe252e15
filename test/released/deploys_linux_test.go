package released

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/wait"
)

func TestMain(m *testing.M) { os.Exit(testcluster.Main(m)) }

// TestReleasedDeploysRun: a process of today's program gets a release's directory or its backup, and an empty working
// directory. It runs the code that was deployed last on the replicated files, and rolls back to the code before.
func TestReleasedDeploysRun(t *testing.T) {
	t.Parallel()
	for _, archive := range archives(t) {
		folder := filepath.Dir(archive)
		if !hasDeploys(folder) {
			continue
		}
		t.Run(filepath.Base(folder)+"/directory", func(t *testing.T) { deploysOfDirectoryRun(t, folder) })
		t.Run(filepath.Base(folder)+"/backup", func(t *testing.T) { deploysOfBackupRun(t, folder) })
	}
}

// The notes that write-data has the worker save in each half.
const (
	notesBefore = "before 1, before 2, before 3, before 4, before 5"
	notesAfter  = "after 1, after 2, after 3, after 4, after 5"
)

func deploysOfDirectoryRun(t *testing.T, folder string) {
	t.Parallel()
	c := newMachine(t)
	c.Nodes["joe"].Addr = "127.0.0.1:17101" // as in write-data
	c.startOn(unpack(t, folder), readToken(t, folder, "admin-token"))
	c.runsAndRollsBack(readToken(t, folder, "deploy-token"), notesBefore+", "+notesAfter)
}

// readToken returns a token of a release's cluster.
func readToken(t *testing.T, folder, name string) string {
	t.Helper()
	return strings.TrimSpace(readText(t, folder, name))
}

// startOn starts joe on his directory in dir, and connects his bot to this machine's Discord.
func (c machine) startOn(dir, adminToken string) {
	c.T.Helper()
	c.Nodes["joe"].Dir = filepath.Join(dir, "joe")
	c.Admin = adminToken
	c.Restart("joe")
	c.OK("joe", "wait", "--for", "nodes=1")
	c.OK("joe", "config", "set", "discord_api="+c.Sim.APIURL())
	c.OK("joe", "shard", "renew", "0")
}

func deploysOfBackupRun(t *testing.T, folder string) {
	t.Parallel()
	c := newMachine(t, "--hold-bots")
	c.runsAndRollsBack(c.startFromBackup(folder), notesBefore)
}

// startFromBackup starts joe, who must hold his bots, restores a folder's backup, and connects its bot to this
// machine's Discord.
func (c machine) startFromBackup(folder string) (deployToken string) {
	c.T.Helper()
	c.Restart("joe")
	c.OK("joe", "wait", "--for", "nodes=1")
	c.Admin = strings.TrimSpace(c.OK("joe", "admin-token", "create", "ops", "--right", "admin"))
	deployer := strings.TrimSpace(c.OK("joe", "admin-token", "create", "deployer", "--right", "deploy"))
	c.OK("joe", "backup", "restore", "--yes", "--no-save", filepath.Join(folder, "released.backup"))
	c.OK("joe", "config", "set", "discord_api="+c.Sim.APIURL())
	c.OK("joe", "unhold")
	return deployer
}

// machine has a simulated Discord, and joe as a process.
type machine struct{ *testcluster.Cluster }

// newMachine gives joe the flags that write-data gives him, and doesn't start him. He is in a network namespace,
// because the released data name ports on loopback, which may be another program's here.
func newMachine(t *testing.T, flags ...string) machine {
	t.Helper()
	python := testproc.DiscordPy(t)
	c := testcluster.New(t, testcluster.InNamespaces(t, 1), sim.Options{Guilds: 3, Members: 5, Latency: -1})
	flags = append(flags, "--bootstrap", "--builtin", "ping", "--intents", "default,message_content",
		"--accept-deploys", "--files", "data", "--files", "notes.json", "--", python, "bot.py")
	home := filepath.Join(c.Dir, "home")
	must(t, os.Mkdir(home, 0o700))
	c.New("joe", flags...).Home = home
	return machine{c}
}

func (c machine) runsAndRollsBack(deployToken, notes string) {
	c.T.Helper()
	c.serves(2, "two", notes)
	c.Answered(c.Say(0, "!note today"), "noted today")
	admin := c.Admin
	c.Admin = deployToken
	c.OK("joe", "rollback")
	c.Admin = admin
	c.serves(1, "one", notes+", today")
}

// serves waits until a release is active, and then until its code has answered with the notes of both files.
func (c machine) serves(number uint64, name, notes string) {
	c.T.Helper()
	c.WaitServed()
	wait.For(c.T, "release "+name+" is active", func() error {
		list, err := c.Client("joe").Releases().List(c.T.Context())
		c.Must(err)
		return wait.That(list.Worker.Where != "" && list.Worker.Release == number, "%+v", list)
	})
	c.Answered(c.Say(0, "!notes"), fmt.Sprintf("release %s; JSON: %s; SQLite: %s", name, notes, notes))
}
