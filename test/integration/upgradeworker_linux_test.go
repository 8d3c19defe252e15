package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// TestUpgradeWithADeployedWorker upgrades a release with no rules held: the last one node by node under load, and
// an older one with all nodes stopped. Its worker keeps its files, and the present program rolls back to code that the
// released one has deployed.
func TestUpgradeWithADeployedWorker(t *testing.T) {
	t.Parallel()
	eachRelease(t, releasesWithDeploys, upgradeWithADeployedWorker)
}

func upgradeWithADeployedWorker(t *testing.T, old string, rules uint64) {
	c := newDeployed(t, old)
	c.deploy("two")
	if rules < fsm.OldestRules {
		c.replaceStopped()
		c.serves("two")
	} else {
		c.replaceAll(present, "two")
	}
	c.waitKnownRules()
	c.asDeployer("rollback")
	c.serves("one")
	c.deploy("three")
	c.Intact()
}

// TestGoBackWithADeployedWorker: while its rules are held, the last release takes back the files, the releases and
// the working directories that the present program has written.
func TestGoBackWithADeployedWorker(t *testing.T) {
	t.Parallel()
	old, rules := older(t, lastRelease.commit), lastRelease.rules
	c := newDeployed(t, old, fmt.Sprint("BOTNODE_HOLD_RULES=", rules))
	c.replaceAll(present, "one")
	c.rulesAreHeld(rules)
	useStored := c.deployAndSaveFiles("two")
	c.OK("joe", "forget", "--yes", "--user", "1") // nobody has this id: it only has each node write a snapshot
	c.waitSnapshots()
	c.replaceAll(old, "two")
	useStored()
	c.asDeployer("rollback")
	c.serves("one")
	c.Intact()
}

// deployAndSaveFiles deploys with a setting and a migration, to store what rules 10 have added. The result reads the
// setting and restores the files, with whichever program the nodes run by then.
func (c *deployed) deployAndSaveFiles(release string) (use func()) {
	c.T.Helper()
	c.OK("joe", "config", "set", "worker_drain_timeout=32s")
	c.deploy(release, "--migrate", "echo >>notes.json")
	saved := slices.Clone(c.notes[:len(c.notes)-1]) // the last note came after the migration
	return func() {
		c.T.Helper()
		settings := strings.Join(strings.Fields(c.OK("joe", "config", "get")), " ")
		c.Wants("the settings", 0, 0, settings, "worker_drain_timeout 32s")
		c.OK("joe", "files", "restore", "--yes", "saved-1")
		c.notes = saved
		c.serves(release)
	}
}

// deployed is three nodes that run test/released's bot, each in a working directory of its own.
type deployed struct {
	*cluster
	deployToken string
	notes       []string // that the bot has confirmed
}

// newDeployed starts the nodes with a program and an environment, and deploys the release "one".
func newDeployed(t *testing.T, program string, env ...string) *deployed {
	t.Helper()
	python := testproc.DiscordPy(t)
	guilds := testcluster.Options(1)
	guilds.Bare = true // up to 0.4, discord.py crashes in a guild with a sticker
	c := &deployed{cluster: newCluster(t, guilds)}
	c.Program.Path = program
	c.Env = append(env, "BOTNODE_WORKER_REPLAY=all") // each note counts, also one that is written in a handover
	c.PingRate = 20                                  // the worker gets each ping too
	for _, id := range []string{"joe", "mike", "robert"} {
		home := filepath.Join(c.Dir, id+"-home")
		must(t, os.Mkdir(home, 0o700))
		c.New(id, "--builtin", "ping", "--intents", "default,message_content", "--accept-deploys",
			"--files", "data", "--files", "notes.json", "--", python, "bot.py").Home = home
		c.Restart(id)
	}
	c.Join("mike", "joe")
	c.Join("robert", "joe")
	c.WaitReady()
	c.Admin = strings.TrimSpace(c.OK("joe", "admin-token", "create", "ops", "--right", "admin"))
	c.deployToken = strings.TrimSpace(c.OK("joe", "admin-token", "create", "deployer", "--right", "deploy"))
	c.deploy("one")
	return c
}

// asDeployer runs a command that needs the right deploy, which an admin doesn't have.
func (c *deployed) asDeployer(args ...string) {
	c.T.Helper()
	admin := c.Admin
	c.Admin = c.deployToken
	c.OK("joe", args...)
	c.Admin = admin
}

func (c *deployed) deploy(name string, flags ...string) {
	c.T.Helper()
	code, err := os.ReadFile("../released/testdata/bot.py")
	c.Must(err)
	dir := c.T.TempDir()
	c.Must(os.WriteFile(filepath.Join(dir, "bot.py"), code, 0o600))
	c.Must(os.WriteFile(filepath.Join(dir, "release.py"), fmt.Appendf(nil, "NAME = %q\n", name), 0o600))
	c.asDeployer(append([]string{"deploy", dir}, flags...)...)
	c.serves(name)
}

// replaceAll gives each node a program under load, after which the release has to serve. The worker's node is first,
// so that the worker is handed from one version to the other.
func (c *deployed) replaceAll(program, release string) {
	c.T.Helper()
	c.Program.Path = program
	first := c.workerNode()
	second := c.Other(first)
	third := c.Other(first, second)
	c.While(func() {
		for _, id := range []string{first, second, third} {
			c.replace(id, program)
			c.serves(release)
		}
	})
}

// workerNode waits until a process of the worker is active, and returns its node.
func (c *deployed) workerNode() (id string) {
	c.T.Helper()
	wait.For(c.T, "the worker is active", func() error {
		list, err := c.Client("joe").Releases().List(c.T.Context())
		id = list.Worker.Where
		return wait.That(id != "", "%+v, %v", list, err)
	})
	return id
}

// serves has the bot save another note. Then the code of a release has to answer with all notes, from both files.
func (c *deployed) serves(release string) {
	c.T.Helper()
	note := fmt.Sprint("note ", len(c.notes))
	c.Answered(c.Say(0, "!note "+note), "noted "+note)
	c.notes = append(c.notes, note)
	notes := strings.Join(c.notes, ", ")
	c.Answered(c.Say(0, "!notes"), fmt.Sprintf("release %s; JSON: %s; SQLite: %s", release, notes, notes))
}
