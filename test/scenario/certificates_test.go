//go:build unix

package scenario

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/trust"
)

// longOff is longer than a certificate lasts.
const longOff = trust.CertificateLife + 10*24*time.Hour

// switchOff kills all nodes, and lets a time pass.
func (c *cluster) switchOff(length time.Duration) {
	c.T.Helper()
	for _, id := range c.Alive() {
		c.Kill9(id)
	}
	time.Sleep(length) // on the virtual clock
}

func (c *cluster) restart(ids ...string) {
	c.T.Helper()
	for _, id := range ids {
		c.Restart(id)
	}
}

// onVirtualClock is run for a scenario that real processes can't wait for.
func onVirtualClock(t *testing.T, name string, f func(*testing.T)) {
	t.Helper()
	t.Run(name, func(t *testing.T) {
		if *processesFlag {
			t.Skip("it takes months")
		}
		run(t, f)
	})
}

func TestNodesRenewTheirExpiredCertificates(t *testing.T) {
	for name, switchOffAndOn := range map[string]func(*cluster){
		"all were off": func(c *cluster) { c.RestartAll(longOff) },
		"one is back long before the others": func(c *cluster) {
			c.switchOff(trust.CertificateLife - 30*time.Second)
			c.restart("joe")
			time.Sleep(40 * time.Second) // its certificate expires while it has no leader
			c.restart("mike")
			c.WaitServed()
			c.restart("robert")
		},
		"a rotation is under way": func(c *cluster) {
			c.Kill9("robert")
			c.WaitServed()
			c.Must(c.Client("joe").RotateTLS(c.T.Context()))
			c.RestartAll(longOff)
		},
		"a rotation is over": func(c *cluster) {
			c.OK("joe", "tls", "rotate")
			c.RestartAll(longOff)
		},
	} {
		onVirtualClock(t, name, func(t *testing.T) {
			c := newCluster(t, testcluster.FewGuilds(1))
			c.Secure()
			switchOffAndOn(c)
			c.WaitServed()
			c.Answers(5)
			c.SameDigests()
			if n := c.Logged("certificate_expired"); n > 0 {
				t.Errorf("%d lines ask for a join token", n)
			}
		})
	}
}

// TestCertificateFromAWrongClockIsReplaced has joe start once with a clock that is months ahead. A virtual clock can't
// go back, so a second one takes over the directories.
func TestCertificateFromAWrongClockIsReplaced(t *testing.T) {
	t.Parallel()
	saved := simtest.Dir(t)
	simtest.Run(t, func(t *testing.T) {
		c := &cluster{testcluster.New(t, testcluster.NewVirtual(t), testcluster.FewGuilds(1))}
		c.Secure()
		c.switchOff(longOff)
		c.restart("joe")
		c.switchOff(time.Second)
		for id, n := range c.Nodes {
			c.Must(os.Rename(n.Dir, filepath.Join(saved, id)))
		}
	})
	simtest.Run(t, func(t *testing.T) {
		c := &cluster{testcluster.New(t, testcluster.NewVirtual(t), testcluster.FewGuilds(1))}
		for _, id := range []string{"joe", "mike"} {
			c.New(id, "--builtin", "ping").Dir = filepath.Join(saved, id)
			c.restart(id)
		}
		c.WaitAll("joe and mike have a leader", func(st api.Status) error { return wait.That(st.Leader != nil, "none") })
	})
}

// TestFormerNodeStaysOutAfterAllWereOff has five nodes. While robert is away, eve is removed or replaced. Later eve's
// old directory comes back together with robert, which can't know of that, and with joe, which has no leader to tell it.
func TestFormerNodeStaysOutAfterAllWereOff(t *testing.T) {
	remove := func(c *cluster) { c.OK("joe", "node", "remove", "eve") }
	for name, tt := range map[string]struct {
		off     time.Duration
		shutOut func(*cluster)
	}{
		"removed":                 {longOff, remove},
		"replaced":                {longOff, (*cluster).replaceEve},
		"replaced, off for a day": {24 * time.Hour, (*cluster).replaceEve},
	} {
		onVirtualClock(t, name, func(t *testing.T) {
			c := newCluster(t, testcluster.FewGuilds(1))
			c.Secure()
			for _, id := range []string{"ann", "eve"} {
				c.Start(id, "--join", c.Nodes["joe"].Addr, "--join-token-file", c.Dir+"/join-token")
			}
			c.WaitServed()
			c.Kill9("robert")
			c.Kill9("eve")
			c.WaitServed()
			eve := c.Nodes["eve"]
			c.Must(os.Rename(eve.Dir, eve.Dir+".old"))
			tt.shutOut(c)
			c.SameDigests()

			c.switchOff(tt.off)
			c.Must(os.RemoveAll(eve.Dir))
			c.Must(os.Rename(eve.Dir+".old", eve.Dir))
			c.restart("joe", "robert")
			before, err := c.StatusAt("joe")
			c.Must(err)
			c.restart("eve")
			time.Sleep(5 * time.Second) // several elections' time
			after, err := c.StatusAt("joe")
			c.Must(err)
			if after.AppliedIndex != before.AppliedIndex {
				t.Errorf("the former eve has made a majority: joe has applied the log up to %d", after.AppliedIndex)
			}
			if !strings.Contains(c.Nodes["joe"].Proc.Log(), "node eve was removed from the cluster") {
				t.Error("joe hasn't refused eve")
			}
			if t.Failed() {
				return
			}

			c.restart("ann", "mike")
			for _, id := range []string{"ann", "joe", "mike", "robert"} {
				wait.For(t, id+" has all nodes but eve", func() error {
					st, err := c.StatusAt(id)
					isWrong := func(n api.Node) bool { return (n.State == "unknown") != (n.ID == "eve") }
					isRight := st.Leader != nil && !slices.ContainsFunc(st.Nodes, isWrong)
					return wait.That(err == nil && isRight, "%+v, %v", st.Nodes, err)
				})
			}
			if st, err := c.StatusAt("eve"); err == nil && st.Leader != nil {
				t.Errorf("eve has the leader %+v", st.Leader)
			}
		})
	}
}

// replaceEve has eve join again, with an empty directory.
func (c *cluster) replaceEve() {
	c.Restart("eve")
	c.WaitServed()
}
