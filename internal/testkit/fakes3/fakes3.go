// Package fakes3 is a bucket in memory, for tests.
package fakes3

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"
)

// Bucket lists, stores, returns and removes objects as S3 does, under the name "bucket". It checks no signature. The
// zero value is an empty bucket.
type Bucket struct {
	mu      sync.Mutex // guards what follows
	objects map[string][]byte
	refuses bool
}

// Keys returns the keys of all objects, sorted.
func (b *Bucket) Keys() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Sorted(maps.Keys(b.objects))
}

// Refuse makes the bucket deny all requests, or serve them again.
func (b *Bucket) Refuse(all bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.refuses = all
}

// ServeHTTP implements http.Handler.
func (b *Bucket) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body := readChunks(r.Body)
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.objects == nil {
		b.objects = map[string][]byte{}
	}
	key := strings.TrimPrefix(r.URL.Path, "/bucket/")
	switch {
	case b.refuses:
		w.WriteHeader(http.StatusForbidden)
	case r.Method == http.MethodPut:
		b.objects[key] = body
	case r.Method == http.MethodDelete:
		delete(b.objects, key)
		w.WriteHeader(http.StatusNoContent)
	case key != "":
		http.ServeContent(w, r, key, time.Now(), bytes.NewReader(b.objects[key]))
	default:
		_, _ = io.WriteString(w, "<ListBucketResult>")
		for key, object := range b.objects {
			_, _ = fmt.Fprintf(w, "<Contents><Key>%s</Key><Size>%d</Size></Contents>", key, len(object))
		}
		_, _ = io.WriteString(w, "</ListBucketResult>")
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
