//go:build linux

package setup

import (
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"time"

	"github.com/botnode/botnode/internal/storage/backupfile"
	"github.com/botnode/botnode/internal/testkit/fakes3"
)

const (
	// s3URL is on loopback, since only there may S3 do without TLS. Each machine of a site serves the same bucket.
	s3URL    = "http://127.0.0.1:9000/bucket/bot"
	s3Secret = "secret-of-the-bucket"
)

type bucket struct{ fakes3.Bucket }

func (s *site) serveS3() *bucket {
	b := new(bucket)
	for _, m := range append(slices.Clip(s.Servers), s.Laptop) {
		ln, err := m.Listen("tcp", "127.0.0.1:9000")
		must(s.t, err)
		server := &httptest.Server{Listener: ln, Config: &http.Server{Handler: b, ReadHeaderTimeout: time.Minute}}
		server.Start()
		s.t.Cleanup(server.Close)
	}
	return b
}

// newest returns the index of a cluster's newest backup.
func (b *bucket) newest(cluster string) (newest uint64) {
	for _, key := range b.Keys() {
		index, _, _ := backupfile.NamesOf(cluster).Parse(path.Base(key))
		newest = max(newest, index)
	}
	return newest
}
