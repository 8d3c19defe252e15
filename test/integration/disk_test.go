//go:build unix

package integration

import (
	"crypto/rand"
	"errors"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/testkit/disklab"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// logFile is the size of a file of the log, which is allocated whole: as long
// as a node writes to one that it has, a full disk does it no harm.
const logFile = 64 << 20

// outgrow writes to the cluster through a node until another one, whose disk is
// full, needs a new file for its log and ends.
func (c *cluster) outgrow(victim, through string) {
	c.T.Helper()
	value := make([]byte, 180<<10)
	for range 2 * logFile / len(value) {
		if !c.Nodes[victim].Proc.Alive() {
			return
		}
		_, _ = rand.Read(value) // never fails; what is random isn't compressed
		// It may fail while the leader changes.
		_ = c.Request(http.MethodPut, through, "/v1/kv/ballast", value, nil)
	}
}

// diskCluster is three nodes of which joe, the leader, has a disk that fails.
func diskCluster(t *testing.T, size int64) (*cluster, *disklab.Disk) {
	t.Helper()
	d, err := disklab.New(filepath.Join(t.TempDir(), "disk"), size)
	if errors.Is(err, disklab.ErrUnavailable) {
		t.Skip(err)
	}
	must(t, err)
	c := newCluster(t, testcluster.Options(3))
	joe := c.New("joe", "--builtin", "ping")
	t.Cleanup(func() {
		_ = d.Thaw()     // a test that failed may have left it frozen
		joe.Proc.Close() // it may have files open there
		if err := d.Close(); err != nil {
			t.Error(err)
		}
	})
	joe.Dir = filepath.Join(d.Dir, "joe")
	c.Restart("joe")
	for _, id := range []string{"mike", "robert"} {
		c.Start(id)
		c.Join(id, "joe")
	}
	c.WaitReady()
	c.Lead("joe")
	c.WaitReady()
	return c, d
}

// TestDiskIsFull fills the disk of the leader, owner of a shard: it must end
// rather than lead a cluster that can't commit, and be back when there is room.
func TestDiskIsFull(t *testing.T) {
	t.Parallel()
	// With room for the file after next too: the node that is back may need one before it can delete the first.
	c, d := diskCluster(t, 4*logFile)
	var code int
	r := c.Load(6*time.Second, func() {
		c.Must(d.Fill())
		wait.For(t, "the status says so before the node ends", func() error {
			st := c.Status()
			return wait.That(slices.ContainsFunc(st.Problems, func(p api.Problem) bool { return p.Code == "disk_low" }),
				"%+v", st.Problems)
		})
		c.outgrow("joe", "mike")
		code = c.WaitExit("joe")
	})
	if code == 0 {
		t.Error("exit code 0")
	}
	c.Wants("full disk", code, code, c.Nodes["joe"].Proc.Log(), "no space left")
	code, log := c.Exits(c.Nodes["joe"])
	c.Wants("a start on a full disk", code, 1, log, "no space left")
	for _, wrong := range []string{"data_damaged", "segment is sealed"} {
		if strings.Contains(log, wrong) {
			t.Errorf("the log says %s: %s", wrong, log)
		}
	}
	c.Must(d.Free())
	c.Restart("joe")
	c.WaitReady()
	c.Intact()
	t.Logf("FIGURE full disk of the leader: the shard hit was silent for %v", r.Worst.Round(time.Millisecond))
}

// TestDiskHasNoInodes is TestDiskIsFull for a disk that has room, but can't have another file.
func TestDiskHasNoInodes(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("long form: package status tests the problem")
	}
	c, d := diskCluster(t, 4*logFile)
	c.Load(3*time.Second, func() {
		c.Must(d.UseUpInodes())
		p := c.Problem("joe", "disk_low")
		c.Wants("the problem", 0, 0, p.Message, "node joe", "inodes left")
		_ = c.CLI("mike", "leader", "transfer", "--to", "mike") // joe can't write its vote, and may not answer
		c.Wants("an election", c.WaitExit("joe"), 1, c.Nodes["joe"].Proc.Log(), "no inodes left")
	})
	code, log := c.Exits(c.Nodes["joe"])
	c.Wants("a start without inodes", code, 1, log, "no inodes left")
	if strings.Contains(log, "data_damaged") {
		t.Errorf("the log says data_damaged: %s", log)
	}
	c.Must(d.Free())
	c.Restart("joe")
	c.WaitReady()
	c.Intact()
}

// TestDiskIsSlow delays the real syncs of the leader. Package scenario has the other cases, and judges the times.
func TestDiskIsSlow(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("strace"); err != nil || testing.Short() {
		t.Skip("long form, which needs strace")
	}
	c := newCluster(t, testcluster.Options(3))
	c.Three()
	slow := c.Leader()
	c.While(func() {
		defer c.SlowDisk(slow, 500*time.Millisecond)()
		wait.For(t, "the leadership and the shards have left "+slow, func() error {
			st := c.Status()
			return wait.That(st.Leader.ID != slow && testcluster.Placement(st)[slow] == 0, "%+v", st)
		})
		c.Wants("the problem", 0, 0, c.Problem(slow, "disk_slow").Message, "node "+slow)
	})
	c.Intact()
}

// TestDiskErrs has the disk of the leader, owner of a shard, return errors and
// lose what it had not been made to keep: the node must end at once, and be back
// with what it had answered for.
func TestDiskErrs(t *testing.T) {
	t.Parallel()
	c, d := diskCluster(t, 4*logFile)
	var code int
	r := c.Load(3*time.Second, func() {
		c.Must(d.Fail())
		code = c.WaitExit("joe")
	})
	if code == 0 {
		t.Error("exit code 0")
	}
	c.Wants("disk that errs", code, code, c.Nodes["joe"].Proc.Log(), "input/output error")
	c.Must(d.Replug())
	c.Restart("joe")
	c.WaitReady()
	c.Intact()
	t.Logf("FIGURE the leader's disk errs: the shard hit was silent for %v", r.Worst.Round(time.Millisecond))
}

// TestDiskHangs has the disk of the leader, owner of a shard, hang. The log's guard
// ends the node, but the process can't end, since one of its threads is in the
// kernel: the others must not wait for that.
func TestDiskHangs(t *testing.T) {
	t.Parallel()
	c, d := diskCluster(t, 4*logFile)
	r := c.While(func() {
		c.Must(d.Freeze())
		wait.For(t, "another node leads, and all shards are ready, while joe's disk hangs", func() error {
			st, err := c.StatusAt("mike")
			if err != nil {
				return err
			}
			for _, s := range st.Shards {
				if s.Owner == "joe" || s.State != "ready" {
					return wait.That(false, "shard %d is %s at %s", s.ID, s.State, s.Owner)
				}
			}
			return wait.That(st.Leader != nil && st.Leader.ID != "joe", "the leader is %v", st.Leader)
		})
		if !c.Nodes["joe"].Proc.Alive() {
			t.Error("joe's process has ended: its disk did not hang")
		}
		c.Must(d.Thaw())
	})
	if code := c.WaitExit("joe"); code == 0 {
		t.Error("exit code 0")
	}
	c.Restart("joe")
	c.WaitReady()
	c.Intact()
	t.Logf("FIGURE the leader's disk hangs: the shard hit was silent for %v", r.Worst.Round(time.Millisecond))
}
