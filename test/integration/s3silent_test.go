//go:build unix

package integration

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// TestStorageRefusesAndFallsSilent: refused copies are a problem in every node's status, and a storage
// that stops answering in a multipart upload doesn't hold up the leader's stop.
func TestStorageRefusesAndFallsSilent(t *testing.T) {
	t.Parallel()
	var open, hangs atomic.Bool
	storage := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch q := r.URL.Query(); {
		case !open.Load():
			w.WriteHeader(http.StatusForbidden)
		case r.Method == http.MethodGet:
			_, _ = io.WriteString(w, "<ListBucketResult></ListBucketResult>")
		case q.Has("uploads"):
			_, _ = io.WriteString(w,
				"<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>")
		case q.Has("uploadId"): // a part, and the request to abort
			hangs.Store(true)
			<-t.Context().Done()
		default:
			_, _ = io.Copy(io.Discard, r.Body)
		}
	}))
	t.Cleanup(storage.Close)
	c := newCluster(t, testcluster.Options(3))
	c.Env = []string{"AWS_ACCESS_KEY_ID=" + s3Key, "AWS_SECRET_ACCESS_KEY=" + s3Secret, "AWS_REGION=here"}
	dir := filepath.Join(c.Dir, "saved")
	c.Trio("--backup-dir", dir, "--backup-every", "1s", "--backup-s3", storage.URL+"/backups")
	for _, want := range []bool{true, false} {
		wait.For(t, fmt.Sprint("the status has the problem: ", want), func() error {
			said := c.OK("robert", "status", "--json")
			return wait.That(strings.Contains(said, "backup_not_copied") == want, "%s", said)
		})
		open.Store(true)
	}

	leader, st := c.Leader(), c.Status()
	large := filepath.Join(c.Dir, "large")
	must(t, os.WriteFile(large, make([]byte, 17<<20), 0o600))
	name := fmt.Sprintf("botnode-%s-999999999-20200101T000000Z.backup", st.ClusterID)
	must(t, os.Rename(large, filepath.Join(dir, name)))
	wait.Until(t, "a part is on its way", func() bool { return hangs.Load() })
	c.Term(leader) // a stop that waited for the storage would time out, and end with code 1
	for _, text := range []string{"handover_incomplete", "transfer_failed", s3Secret} {
		if c.Nodes[leader].Proc.Logged(text) {
			t.Errorf("the log has %s", text)
		}
	}
	if !c.Nodes[leader].Proc.Logged(`"credentials":"AWS_ACCESS_KEY_ID`) {
		t.Error("the log doesn't name the source of the credentials")
	}
}
