package browser

import (
	"os"
	"strings"
	"testing"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/testcluster"
)

func TestMain(m *testing.M) { os.Exit(testcluster.Main(m, failingBot)) }

// cluster is nodes as processes, and their Discord.
type cluster struct{ *testcluster.Cluster }

// newCluster starts a Discord, and no node yet.
func newCluster(t *testing.T, discord sim.Options) cluster {
	t.Helper()
	return cluster{testcluster.New(t, testcluster.Real{}, discord)}
}

// alone starts joe as the only node, and returns the address of his console.
func (c cluster) alone() string {
	c.T.Helper()
	c.Start("joe", "--bootstrap")
	c.OK("joe", "wait", "--for", "ready")
	return c.url("joe")
}

// url is the address of a node's console.
func (c cluster) url(id string) string { return "http://" + c.Nodes[id].HTTP }

// say has a user write a message.
func (c cluster) say(content string) {
	c.T.Helper()
	_, err := c.Sim.Say(sim.Say{Content: content})
	c.Must(err)
}

// load imports keys, given as JSON objects.
func (c cluster) load(objects ...string) {
	c.T.Helper()
	c.OK("joe", "kv", "import", c.File("kv.json", "["+strings.Join(objects, ",")+"]"))
}
