//go:build unix

package integration

import (
	"os"
	"testing"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/testcluster"
)

func TestMain(m *testing.M) { os.Exit(testcluster.Main(m, crashingBot)) }

// cluster has this package's own verbs, too.
type cluster struct{ *testcluster.Cluster }

func newCluster(t *testing.T, o sim.Options) *cluster {
	t.Helper()
	return &cluster{testcluster.New(t, testcluster.Real{}, o)}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
