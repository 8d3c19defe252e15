//go:build linux

package setup

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path"
	"slices"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/storage/backupfile"
	"github.com/botnode/botnode/internal/storage/offsite"
	"github.com/botnode/botnode/internal/testkit/fakes3"
	"github.com/botnode/botnode/internal/testkit/seaweed"
)

const (
	// s3URL is on loopback, since only there may S3 do without TLS. Each machine of a site serves the same bucket.
	s3URL    = "http://127.0.0.1:9000/bucket/bot"
	s3Secret = "secret-of-the-bucket"
)

type bucket struct{ fakes3.Bucket }

func (s *site) serveS3() *bucket {
	b := new(bucket)
	s.serveAsS3(b)
	return b
}

func (s *site) serveAsS3(h http.Handler) {
	for _, m := range append(slices.Clip(s.Servers), s.Laptop) {
		ln, err := m.Listen("tcp", "127.0.0.1:9000")
		must(s.t, err)
		server := &httptest.Server{Listener: ln, Config: &http.Server{Handler: h, ReadHeaderTimeout: time.Minute}}
		server.Start()
		s.t.Cleanup(server.Close)
	}
}

// newest returns the index of a cluster's newest backup.
func (b *bucket) newest(cluster string) (newest uint64) {
	for _, key := range b.Keys() {
		index, _, _ := backupfile.NamesOf(cluster).Parse(path.Base(key))
		newest = max(newest, index)
	}
	return newest
}

// The bot counts its answers in its database, so its next answer shows which writes have come back.
func TestAllServersAreLostWithinTheHour(t *testing.T) {
	addr, _ := seaweed.Start(t, "bucket")
	s := newSite(t, 2).withPythonBot().inWALMode()
	s.serveAsS3(httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: addr}))
	bucket, err := offsite.OpenBucket("http://"+addr+"/bucket/bot", seaweed.KeyID, seaweed.Secret, "")
	must(t, err)
	s.env = []string{"AWS_ACCESS_KEY_ID=" + seaweed.KeyID, "AWS_SECRET_ACCESS_KEY=" + seaweed.Secret}
	s.run(0, s.firstSetup("--backup-s3 "+s3URL+" root@a"+python), "copies its backups")
	s.env = nil
	for range 2 {
		s.counts()
		s.awaitPatch(bucket)
	}
	s.Servers[0].PowerOff()
	s.run(0, "botnode setup --yes root@b --restore", "files in S3: ", "goes on with the files from S3")
	s.counts()
}

// awaitPatch waits until the bucket has the files as they are now, which must take less than a minute.
func (s *site) awaitPatch(bucket *offsite.Bucket) {
	ctx, cancel := context.WithTimeout(s.t.Context(), time.Minute)
	defer cancel()
	var now api.Status
	must(s.t, json.Unmarshal([]byte(s.run(0, "botnode status --json")), &now))
	s.run(0, "botnode exec -- sh -c 'echo >>data/uploads'") // so that a patch follows that index
	must(s.t, pause.Poll(ctx, time.Second, func() bool {
		all, _ := bucket.Patches(ctx, now.ClusterID)
		chain := offsite.Chain(all, "default")
		return len(chain) > 0 && chain[len(chain)-1].To >= now.AppliedIndex
	}))
}
