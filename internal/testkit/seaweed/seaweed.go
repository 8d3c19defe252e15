// Package seaweed runs SeaweedFS, a real S3 server, for tests.
package seaweed

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/botnode/botnode/internal/network/freeport"
	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// The credentials that the server wants.
const (
	KeyID  = "canary-key-id"
	Secret = "canary-secret-of-the-storage" //nolint:gosec // of a test's own server
)

const identities = `{"identities":[{"name":"botnode","credentials":[{"accessKey":%q,"secretKey":%q}],` +
	`"actions":["Admin","Read","Write","List"]}]}`

// Start starts the server on loopback, with a bucket whose only object is bots/notes.txt. It skips a short test, and
// any test on a machine without the server.
func Start(t testing.TB, bucket string) (addr string, client *minio.Client) {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	if testing.Short() {
		t.Skip("long form: it starts SeaweedFS; `.ci/release deploy` runs it")
	}
	path, err := exec.LookPath("weed")
	if err != nil {
		t.Skip("there is no SeaweedFS here (`weed`); `.ci/release deploy` gets it from conda-forge")
	}
	dir := t.TempDir()
	config := filepath.Join(dir, "s3.json")
	must(os.WriteFile(config, fmt.Appendf(nil, identities, KeyID, Secret), 0o600))
	args := []string{"server", "-dir=" + dir, "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-filer", "-s3",
		"-s3.config=" + config, "-s3.iam=false", "-s3.port.iceberg=0", "-master.volumeSizeLimitMB=64"}
	for _, part := range []string{"master", "volume", "filer", "s3"} {
		for _, port := range []string{".port", ".port.grpc"} {
			a, err := freeport.Addr()
			must(err)
			args = append(args, "-"+part+port+"="+a[strings.LastIndexByte(a, ':')+1:])
			if part+port == "s3.port" {
				addr = a
			}
		}
	}
	p, err := testproc.Start(testproc.Options{Path: path, Args: args, Log: filepath.Join(dir, "weed.log")})
	must(err)
	t.Cleanup(func() { p.Close() })
	client, err = minio.New(addr, &minio.Options{Creds: credentials.NewStaticV4(KeyID, Secret, ""), MaxRetries: 1})
	must(err)
	wait.For(t, "the storage has a bucket", func() error {
		if err := client.MakeBucket(t.Context(), bucket, minio.MakeBucketOptions{}); err != nil &&
			minio.ToErrorResponse(err).Code != "BucketAlreadyOwnedByYou" {
			return err
		}
		_, err := client.PutObject(t.Context(), bucket, "bots/notes.txt", strings.NewReader("mine"), 4,
			minio.PutObjectOptions{})
		return err
	})
	return addr, client
}
