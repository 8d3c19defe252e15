//go:build linux

package setup

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/botnode/botnode/internal/backupfile"
)

const (
	// s3URL is on loopback, since only there may S3 do without TLS. Each machine of a site serves the same bucket.
	s3URL    = "http://127.0.0.1:9000/bucket/bot"
	s3Secret = "secret-of-the-bucket"
)

// bucket lists, stores and returns objects as S3 does. It checks no signature.
type bucket struct {
	mu      sync.Mutex
	objects map[string][]byte
}

func (s *site) serveS3() *bucket {
	b := &bucket{objects: map[string][]byte{}}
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
	b.mu.Lock()
	defer b.mu.Unlock()
	for key := range b.objects {
		index, _, _ := backupfile.NamesOf(cluster).Parse(path.Base(key))
		newest = max(newest, index)
	}
	return newest
}

func (b *bucket) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body := readChunks(r.Body)
	b.mu.Lock()
	defer b.mu.Unlock()
	key := strings.TrimPrefix(r.URL.Path, "/bucket/")
	switch {
	case r.Method == http.MethodPut:
		b.objects[key] = body
	case r.Method == http.MethodDelete:
		delete(b.objects, key)
	case key != "":
		http.ServeContent(w, r, key, time.Now(), bytes.NewReader(b.objects[key]))
	default:
		list := "<ListBucketResult>"
		for key := range b.objects {
			list += "<Contents><Key>" + key + "</Key></Contents>"
		}
		_, _ = io.WriteString(w, list+"</ListBucketResult>")
	}
}

// readChunks reads an upload, in which each chunk begins with a line that has its size and its signature.
func readChunks(from io.Reader) []byte {
	var whole bytes.Buffer
	for in := bufio.NewReader(from); ; {
		line, err := in.ReadString('\n')
		if err != nil {
			return whole.Bytes()
		}
		var size int64
		_, _ = fmt.Sscanf(line, "%x;", &size) // the line that ends a chunk is empty
		_, _ = io.CopyN(&whole, in, size)
	}
}
