//go:build linux

package setup

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// awaitNodeC waits until the status has c alive and caught up, and as wanted.
func (s goSite) awaitNodeC(what string, isAsWanted func(api.Node) bool) {
	s.t.Helper()
	const status = `botnode status --json 2>/dev/null | tr -d " \n"`
	wait.For(s.t, what, func() error {
		var st api.Status
		if err := json.Unmarshal([]byte(s.run(0, status)), &st); err != nil {
			return err
		}
		c := st.Nodes[2]
		return wait.That(c.Alive && !c.CatchingUp && isAsWanted(c), "%+v", c)
	})
}

func ownsShard(n api.Node) bool { return n.Shards == 1 }

// setUpPreferringC makes a cluster whose only shard goes to c whenever that node may have it.
func (s goSite) setUpPreferringC() {
	s.run(0, s.firstSetup("root@a root@b root@c"))
	s.run(0, "botnode config set placement=prefer:c failback=true failback_after=1s")
	s.awaitNodeC("the shard on c", ownsShard)
}

// staysAwayFromC asserts that the bot answers as a version until c has been up for longer than the wait of a fail-back.
func (s goSite) staysAwayFromC(version, secret string) {
	s.t.Helper()
	s.awaitNodeC("20 s with c", func(c api.Node) bool {
		s.answersAs(version, secret)
		return c.UptimeS > 20
	})
}

func TestGoBotIsChangedWhileAHostIsDown(t *testing.T) {
	s := newGoSite(t, 3)
	s.setUpPreferringC()
	c := s.Servers[2]

	// A plain restart and a failed deploy leave c with what the others have.
	c.PowerOff()
	s.run(0, "botnode restart", "goes on without root@c", "2 of 3 nodes run build")
	s.writeVersion("dying")
	s.run(5, "botnode deploy", "putting build", "2 of 3 nodes run build")
	must(t, c.Boot())
	s.awaitNodeC("the shard on c", ownsShard)

	// Only the variables differ.
	c.PowerOff()
	s.run(0, "botnode env set GREETING=changed", "the node c runs no handlers until")
	must(t, c.Boot())
	s.staysAwayFromC("first", "changed")
	s.run(0, "botnode status || true", "node c has missed", "`botnode restart`")
	s.run(1, "botnode shard move 0 --to c", "is outdated")
	s.run(0, "botnode restart", "all nodes run build")
	s.awaitNodeC("the shard on c", ownsShard)
	s.runs("first", "changed")

	// Only the build differs. Then c is needed for the majority, and is itself changed without a.
	c.PowerOff()
	s.writeVersion("second")
	s.run(0, "botnode deploy", "the node c runs no handlers until")
	must(t, c.Boot())
	s.staysAwayFromC("second", "changed")
	s.Servers[0].PowerOff()
	s.run(0, "botnode rollback", "the node a runs no handlers until")
	s.awaitNodeC("the shard on c", ownsShard)
	s.answersAs("first", "changed")
	if logged := s.run(0, "botnode logs"); strings.Contains(logged, "changed") {
		t.Errorf("the logs have a variable's value:\n%s", logged)
	}
}
