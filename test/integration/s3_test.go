//go:build unix

package integration

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/network/freeport"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/wait"
)

const (
	s3Key    = "canary-key-id"
	s3Secret = "canary-secret-of-the-storage"
)

// storage starts SeaweedFS with an empty bucket that wants credentials.
func (c *cluster) storage(bucket string) (addr string, client *minio.Client) {
	c.T.Helper()
	if testing.Short() {
		c.T.Skip("long form: it starts SeaweedFS; `.ci/release deploy` runs it")
	}
	path, err := exec.LookPath("weed")
	if err != nil {
		c.T.Skip("there is no SeaweedFS here (`weed`); `.ci/release deploy` gets it from conda-forge")
	}
	config := c.File("s3.json",
		fmt.Sprintf(`{"identities":[{"name":"botnode","credentials":[{"accessKey":%q,"secretKey":%q}],"actions":["Admin","Read","Write","List"]}]}`, s3Key, s3Secret))
	args := []string{"server", "-dir=" + c.Dir, "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-filer", "-s3",
		"-s3.config=" + config, "-s3.iam=false", "-s3.port.iceberg=0", "-master.volumeSizeLimitMB=64"}
	for _, part := range []string{"master", "volume", "filer", "s3"} {
		for _, port := range []string{".port", ".port.grpc"} {
			a, err := freeport.Addr()
			c.Must(err)
			args = append(args, "-"+part+port+"="+a[strings.LastIndexByte(a, ':')+1:])
			if part+port == "s3.port" {
				addr = a
			}
		}
	}
	p, err := testproc.Start(testproc.Options{Path: path, Args: args, Log: filepath.Join(c.Dir, "weed.log")})
	c.Must(err)
	c.T.Cleanup(func() { p.Close() })
	client, err = minio.New(addr, &minio.Options{Creds: credentials.NewStaticV4(s3Key, s3Secret, ""), MaxRetries: 1})
	c.Must(err)
	wait.For(c.T, "the storage has a bucket", func() error {
		if err := client.MakeBucket(c.T.Context(), bucket, minio.MakeBucketOptions{}); err != nil &&
			minio.ToErrorResponse(err).Code != "BucketAlreadyOwnedByYou" {
			return err
		}
		_, err := client.PutObject(c.T.Context(), bucket, "bots/notes.txt", strings.NewReader("mine"), 4,
			minio.PutObjectOptions{})
		return err
	})
	return addr, client
}

// TestBackupsToS3 has a cluster copy its backups, also after the death of its leader, and
// opens one.
func TestBackupsToS3(t *testing.T) {
	t.Parallel()
	c := newCluster(t, testcluster.Options(3))
	addr, client := c.storage("backups")
	c.Env = []string{"AWS_ACCESS_KEY_ID=" + s3Key, "AWS_SECRET_ACCESS_KEY=" + s3Secret}
	c.Trio("--backup-dir", filepath.Join(c.Dir, "saved"), "--backup-every", "1s", "--backup-keep", "2", "--backup-s3",
		"http://"+addr+"/backups/bots")
	list := func() (names []string) {
		for o := range client.ListObjects(t.Context(), "backups", minio.ListObjectsOptions{Prefix: "bots/"}) {
			if o.Err != nil {
				t.Log(o.Err)
				return nil
			}
			names = append(names, o.Key)
		}
		return names
	}
	var names []string
	changes := func(what string) {
		before := names
		wait.For(t, what, func() error {
			names = list()
			return wait.That(len(names) == 3 && !slices.Equal(names, before), "%v", names)
		})
	}
	load := c.Sim.StartLoad(sim.Load{Kind: "ping", Rate: 5, N: 10_000}) // or there is nothing new to save
	defer func() { _ = load.Stop() }()
	changes("two backups are there beside what was")
	changes("the oldest makes room")
	c.Kill9(c.Leader())
	changes("another leader copies")
	if !slices.Contains(names, "bots/notes.txt") {
		t.Errorf("what isn't a backup is gone: %v", names)
	}

	object, err := client.GetObject(t.Context(), "backups", names[0], minio.GetObjectOptions{})
	must(t, err)
	defer func() { _ = object.Close() }()
	whole, err := io.ReadAll(object)
	must(t, err)
	file := filepath.Join(c.Dir, "from-s3.backup")
	must(t, os.WriteFile(file, whole, 0o600))
	if said := c.OK(c.Alive()[0], "snapshot", "inspect", file); !strings.Contains(said, "default") &&
		!strings.Contains(said, "guilds") {
		t.Errorf("the backup has %s", said)
	}
	for id, n := range c.Nodes {
		if strings.Contains(n.Proc.Log(), s3Secret) {
			t.Errorf("%s's log has the secret", id)
		}
	}
}
