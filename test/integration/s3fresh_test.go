//go:build unix

package integration

import (
	"net/http/httptest"
	"path/filepath"
	"testing"
	"time"

	"github.com/botnode/botnode/internal/storage/backupfile"
	"github.com/botnode/botnode/internal/testkit/fakes3"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/wait"
)

func TestTurningS3OnCopiesTheStateOfNow(t *testing.T) {
	t.Parallel()
	bucket := new(fakes3.Bucket)
	storage := httptest.NewServer(bucket)
	t.Cleanup(storage.Close)
	c := newCluster(t, testcluster.FewGuilds(1))
	c.Env = []string{"AWS_ACCESS_KEY_ID=" + s3Key, "AWS_SECRET_ACCESS_KEY=" + s3Secret, "AWS_REGION=here"}
	joe := c.Start("joe", "--bootstrap", "--backup-dir", filepath.Join(c.Dir, "saved"), "--backup-every", "1h")
	wait.Until(t, "the scheduled backup is two seconds old", func() bool {
		saved := c.Status().Backups
		return saved != nil && saved.NewestMS != 0 && time.Since(time.UnixMilli(saved.NewestMS)) > 2*time.Second
	})
	c.OK("joe", "kv", "put", "later", "1")
	before := c.Status()
	c.Term("joe")
	joe.Args = append(joe.Args, "--backup-s3", storage.URL+"/bucket")
	c.Restart("joe")
	wait.Until(t, "the bucket has a backup", func() bool { return len(bucket.Keys()) > 0 })
	copied := backupfile.NamesOf(before.ClusterID).NewestFirst(bucket.Keys())
	if len(copied) != 1 || copied[0].Index < before.AppliedIndex {
		t.Errorf("the bucket has %v, want one backup from index %d or later", copied, before.AppliedIndex)
	}
}
