package released

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/testproc"
)

// TestReleasedPartsRun: a process of today's program gets a release's directory, and an empty working directory. It
// starts the deployed code once for each part, with that part's shards and variables.
func TestReleasedPartsRun(t *testing.T) {
	for _, folder := range partsFolders(t) {
		t.Run(releaseOf(folder), func(t *testing.T) { partsRun(t, folder) })
	}
}

func partsRun(t *testing.T, folder string) {
	python := testproc.DiscordPy(t)
	c := testcluster.New(t, testcluster.InNamespaces(t, 1), sim.Options{Guilds: 8, Members: 5, Latency: -1})
	n := c.New("joe", "--accept-deploys", "--", python, "parts.py")
	n.Home = filepath.Join(c.Dir, "home")
	must(t, os.Mkdir(n.Home, 0o700))
	n.Addr = "127.0.0.1:17102" // as in write-parts
	machine{c}.startOn(unpack(t, folder), readToken(t, folder, "admin-token"))

	c.WaitServed()
	guilds := c.Sim.GuildIDs()
	for shard, want := range map[int]string{0: "shards [0, 1], port 8080", 3: "shards [2, 3], port 8081"} {
		i := slices.IndexFunc(guilds, func(g sim.ID) bool { return discord.ShardOf(discord.Snowflake(g), 4) == shard })
		said, err := c.Sim.Say(sim.Say{Guild: guilds[i], Content: "!part"})
		must(t, err)
		c.Answered(said, want)
	}
}
