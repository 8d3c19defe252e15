//go:build unix

package integration

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/seaweed"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/wait"
)

const (
	s3Key    = seaweed.KeyID
	s3Secret = seaweed.Secret
)

// TestBackupsToS3 has a cluster copy its backups, also after the death of its leader, and
// opens one.
func TestBackupsToS3(t *testing.T) {
	t.Parallel()
	c := newCluster(t, testcluster.Options(3))
	addr, client := seaweed.Start(t, "backups")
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
