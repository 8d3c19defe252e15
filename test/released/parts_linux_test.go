package released

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// TestReleasedPartsRun: a process of today's program gets a release's directory, and an empty working directory. It
// starts the deployed code once for each part, with that part's shards and variables.
func TestReleasedPartsRun(t *testing.T) {
	t.Parallel()
	for _, folder := range foldersNamed(t, "parts") {
		t.Run(releaseOf(folder), func(t *testing.T) { partsRun(t, folder) })
	}
}

func partsRun(t *testing.T, folder string) {
	t.Parallel()
	c := newSpreadMachine(t, "--", testproc.DiscordPy(t), "parts.py")
	c.startOnDirectoryOf(t, folder)
	c.shardsAnswer("!part", map[int]string{0: "shards [0, 1], port 8080", 3: "shards [2, 3], port 8081"})
}

// TestReleasedManagerRuns: a process of today's program starts the deployed manager and its two children, from a
// release's directory or its backup. The children reach each other through the manager.
func TestReleasedManagerRuns(t *testing.T) {
	t.Parallel()
	modules, err := filepath.Abs(cmp.Or(os.Getenv("NODE_PATH"), "../clients/discordjs/node_modules"))
	must(t, err)
	if _, err := os.Stat(filepath.Join(modules, "discord.js")); err != nil {
		t.Skip("it needs discord.js, which test/clients/install installs")
	}
	newManager := func(t *testing.T, flags ...string) machine {
		t.Helper()
		c := newSpreadMachine(t, append(flags, "--", "node", "manager.js")...)
		c.Nodes["joe"].Env = append(c.Nodes["joe"].Env, "NODE_PATH="+modules)
		return c
	}
	const children = " of: 0 argument variable, 1 argument variable"
	want := map[int]string{0: "shard 0" + children, 1: "shard 1" + children}
	for _, folder := range foldersNamed(t, "manager") {
		t.Run(releaseOf(folder)+"/directory", func(t *testing.T) {
			t.Parallel()
			c := newManager(t)
			c.startOnDirectoryOf(t, folder)
			c.shardsAnswer("!children", want)
		})
		t.Run(releaseOf(folder)+"/backup", func(t *testing.T) {
			t.Parallel()
			c := newManager(t, "--bootstrap", "--hold-bots")
			c.startFromBackup(folder)
			c.shardsAnswer("!children", want)
		})
	}
}

// newSpreadMachine is like newMachine, without the replicated files that would keep a worker from being spread.
func newSpreadMachine(t *testing.T, args ...string) machine {
	t.Helper()
	c := testcluster.New(t, testcluster.InNamespaces(t, 1), sim.Options{Guilds: 8, Members: 5, Latency: -1})
	n := c.New("joe", append([]string{"--accept-deploys"}, args...)...)
	n.Home = filepath.Join(c.Dir, "home")
	must(t, os.Mkdir(n.Home, 0o700))
	return machine{c}
}

// startOnDirectoryOf starts joe on a directory that cluster.sh has kept.
func (c machine) startOnDirectoryOf(t *testing.T, folder string) {
	t.Helper()
	c.Nodes["joe"].Addr = "127.0.0.1:17102"
	c.startOn(unpack(t, folder), readToken(t, folder, "admin-token"))
}

// shardsAnswer writes a message in a guild of some of four shards, and waits for each one's answer.
func (c machine) shardsAnswer(content string, answers map[int]string) {
	c.T.Helper()
	c.WaitServed()
	wait.For(c.T, "all shards have a process", func() error {
		w, err := c.Client("joe").Worker().Status(c.T.Context())
		isAway := func(part api.WorkerPart) bool { return part.State != api.WorkerActive }
		return cmp.Or(err, wait.That(len(w.Parts) == 2 && !slices.ContainsFunc(w.Parts, isAway), "%+v", w))
	})
	guilds := c.Sim.GuildIDs()
	for shard, want := range answers {
		i := slices.IndexFunc(guilds, func(g sim.ID) bool { return discord.ShardOf(discord.Snowflake(g), 4) == shard })
		said, err := c.Sim.Say(sim.Say{Guild: guilds[i], Content: content})
		c.Must(err)
		c.Answered(said, want)
	}
}
