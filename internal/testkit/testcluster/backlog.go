//go:build unix

package testcluster

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/testbot"
)

// BacklogOptions returns a simulated Discord that sends large messages and forgets none of them, so that all can be
// counted.
func BacklogOptions() sim.Options {
	o := Options(3)
	o.Guilds = 300
	o.PadMessages = 1100
	o.ReplayBuffer = -1
	return o
}

// Stuck starts three nodes of testbot.Stuck with a --max-backlog. It returns a function that lets their handlers work.
func (c *Cluster) Stuck(bound int, env ...string) (open func()) {
	c.T.Helper()
	file := filepath.Join(c.Dir, "open")
	c.Program.Bot = testbot.Stuck
	c.Env = append(env, "STUCKBOT_OPEN="+file)
	c.Three("--max-backlog", strconv.Itoa(bound))
	return func() { c.Must(os.WriteFile(file, nil, 0o600)) }
}

// BacklogFull returns nil if a status says that the backlog is full, and names the handler "save" as the cause.
func BacklogFull(st api.Status) error {
	for _, p := range st.Problems {
		if p.Code == "backlog_full" && strings.Contains(p.Message, "handler save") && st.Health != "ok" {
			return nil
		}
	}
	return fmt.Errorf("%s, %+v", st.Health, st.Problems)
}
