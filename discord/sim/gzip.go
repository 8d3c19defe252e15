package sim

import (
	"bytes"
	"net/http"
	"strings"

	"github.com/klauspost/compress/gzip"
)

// acceptsGzip reports whether a request's Accept-Encoding lists gzip.
func acceptsGzip(r *http.Request) bool {
	for coding := range strings.SplitSeq(r.Header.Get("Accept-Encoding"), ",") {
		name, weight, _ := strings.Cut(strings.ReplaceAll(coding, " ", ""), ";")
		if strings.EqualFold(name, "gzip") {
			return weight != "q=0"
		}
	}
	return false
}

// gzipped returns a body in gzip. The level is the one that needs no megabyte of tables for each answer.
func gzipped(body []byte) []byte {
	var out bytes.Buffer
	w, _ := gzip.NewWriterLevel(&out, gzip.StatelessCompression) // the level is valid, and a Buffer takes every write
	_, _ = w.Write(body)
	_ = w.Close()
	return out.Bytes()
}
