//go:build workers && linux

package workers

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/botnode/botnode/internal/testkit/wait"
)

// wipeNode loses the worker's machine, and puts a new one in its place.
var wipeNode = stop{"wipe-node", false, func(c *cluster, w worker, l *load) {
	c.kill(w.node)
	c.wipe(w.node)
	l.served(0)
	c.join(c.living(), w.node)
}}

// living returns the first node that runs, or else the first.
func (c *cluster) living() string { return append(c.Alive(), nodes[0])[0] }

// kill kills nodes, and waits until the processes that they had started have ended with them.
func (c *cluster) kill(ids ...string) {
	c.T.Helper()
	var started []int
	for _, id := range ids {
		started = append(started, descendants(c.Nodes[id].Proc.PID())...)
	}
	c.end(syscall.SIGKILL, ids...)
	for _, pid := range started {
		wait.For(c.T, "a process has ended with its node", func() error { return ended(pid) })
	}
}

// wipe makes a node's home that of a new machine. The data directory is in it.
func (c *cluster) wipe(id string) {
	c.T.Helper()
	home := c.Nodes[id].Home
	c.Must(os.RemoveAll(home))
	c.Must(os.Mkdir(home, 0o700))
	for _, name := range c.setup.copied {
		c.Must(os.WriteFile(filepath.Join(home, name), []byte(c.contents(c.path(name))), 0o600))
	}
}

func (s *site) contents(path string) string {
	s.T.Helper()
	b, err := os.ReadFile(path)
	s.Must(err)
	return string(b)
}

// moveByBackup saves a backup, loses all machines, and restores it into a new cluster with other flags.
func (c *cluster) moveByBackup(flags ...string) {
	c.T.Helper()
	dir := c.T.TempDir()
	backup, key := filepath.Join(dir, "backup"), filepath.Join(dir, "key")
	c.OK("joe", "backup", "save", backup)
	c.OK("joe", "tls", "backup-key", "--out", key)
	c.kill(nodes...)
	for _, id := range nodes {
		c.wipe(id)
	}
	c.Admin, c.setup.flags = "", flags
	c.bootstrap()
	wait.For(c.T, "all nodes vote", func() error {
		st, err := c.status("joe")
		return cmp.Or(err, wait.That(st.Quorum.Have == len(nodes), "quorum %+v", st.Quorum))
	})
	c.OK("joe", "backup", "restore", "--yes", "--key-file", key, backup)
}

// metric returns a node's value of a metric without labels.
func (c *cluster) metric(id, name string) (value float64) {
	c.T.Helper()
	_, rest, _ := strings.Cut(c.Get(id, "/metrics"), "\n"+name+" ")
	if _, err := fmt.Sscan(rest, &value); err != nil {
		c.T.Fatalf("%s of %s: %v", name, id, err)
	}
	return value
}

func (c *cluster) logBytes(id string) float64 { return c.metric(id, "botnode_log_bytes_total") }
