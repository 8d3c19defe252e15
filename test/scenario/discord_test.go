//go:build unix

package scenario

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// waitFatal waits until a node tells why Discord refuses the bot.
func (c *cluster) waitFatal(id, want string) {
	c.T.Helper()
	wait.For(c.T, "the refusal shows", func() error {
		st, err := c.StatusAt(id)
		if err != nil {
			return err
		}
		for _, b := range st.Bots {
			if strings.Contains(b.Fatal, want) {
				return nil
			}
		}
		return wait.That(false, "bots %+v, problems %+v", st.Bots, st.Problems)
	})
	st, err := c.StatusAt(id)
	c.Must(err)
	named := false
	for _, p := range st.Problems {
		named = named || p.Code == "bot_refused" && p.Hint != ""
	}
	if !named {
		c.T.Errorf("no problem says that discord refuses the bot: %+v", st.Problems)
	}
	if err := c.Request(http.MethodGet, id, "/livez", nil, nil); err != nil {
		c.T.Errorf("the process doesn't live: %v", err)
	}
}

func TestDiscordRefusesTheToken(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.Options(1))
		right := c.Token
		c.Start("joe", "--bootstrap")
		c.WaitReady()
		c.Kill9("joe")
		c.Token = right + "x"
		c.Restart("joe")
		c.waitFatal("joe", "4004")
		if out := c.OK("joe", "status"); !strings.Contains(out, "4004") {
			t.Errorf("`botnode status` doesn't tell: %s", out)
		}
		if log := c.Nodes["joe"].Proc.Log(); strings.Contains(log, right) {
			t.Error("the token is in the log")
		}
		if s := c.Summary(); s.Resumes > 2 || s.Identifies > 1 {
			t.Errorf("a refused bot goes on trying: %+v", s)
		}
		c.Kill9("joe")
		c.Token = right
		c.Restart("joe")
		c.WaitReady()
		c.Load(time.Second/2, func() {})
	})
}

func TestDiscordRefusesAWrongTokenFromTheStart(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.Options(1))
		c.Token += "x"
		c.Start("joe", "--bootstrap")
		c.waitFatal("joe", "401")
	})
}

func TestDiscordRefusesTheIntents(t *testing.T) {
	run(t, func(t *testing.T) {
		o := testcluster.Options(1)
		o.DisallowedIntents = int64(discord.IntentGuildPresences)
		c := newCluster(t, o)
		c.Start("joe", "--bootstrap", "--intents", "all")
		c.waitFatal("joe", "4014")
		if s := c.Summary(); s.Identifies > 1 {
			t.Errorf("%d IDENTIFYs: a refused bot goes on trying", s.Identifies)
		}
	})
}

// TestDiscordIsUnreachable cuts Discord off for a while that its sessions
// outlive. Messages wait at Discord, answers at the node.
func TestDiscordIsUnreachable(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.Options(3))
		c.Three()
		c.Load(6*time.Second, func() {
			c.Inject(sim.Fault{Kind: "outage", MS: 3000})
		})
		c.WaitReady()
		c.Intact()
	})
}
