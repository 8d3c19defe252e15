// Package console (not public API) is the page that each node shows at its admin API: plain HTML, CSS and JavaScript
// modules, embedded as they are written. The files hold no data: the page queries the API, so a visitor sees only
// what the API allows.
package console

import (
	"bytes"
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"fmt"
	"mime"
	"net/http"
	"path"
	"sync"
	"time"
)

//go:embed page
var files embed.FS

// policy lets the page run its own modules and call its own node, and nothing else. User input
// can't become markup either: browsers that support Trusted Types reject that.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"worker-src 'self'; manifest-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; " +
	"require-trusted-types-for 'script'; trusted-types probe"

// probePolicy is the Content-Security-Policy of probeFile, a web worker that looks for another node when the page's
// node has died. The web worker may connect to any address, but has no access to the page.
const (
	probeFile   = "probe.js"
	probePolicy = "default-src 'none'; connect-src http: https:"
)

// types pins the MIME types that a machine's own table may lack or name differently.
var types = map[string]string{
	".js":   "text/javascript; charset=utf-8",
	".css":  "text/css; charset=utf-8",
	".html": "text/html; charset=utf-8",
	".svg":  "image/svg+xml",
}

// version is a hash of all files. The page loads them from a folder with this name, so a browser may keep them for
// good, and needn't ask for each of dozens at every visit. After an upgrade it can't mix old files with new ones.
var version = sync.OnceValue(func() string {
	sum := sha256.New()
	entries, _ := files.ReadDir("page") // they are embedded
	for _, entry := range entries {
		body, _ := files.ReadFile("page/" + entry.Name())
		fmt.Fprintf(sum, "%s %d %s", entry.Name(), len(body), body)
	}
	return base64.RawURLEncoding.EncodeToString(sum.Sum(nil)[:12])
})

// Handler serves the page at / and its files below /console/.
func Handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, r *http.Request) { serve(w, r, "index.html") })
	serveFile := func(w http.ResponseWriter, r *http.Request) { serve(w, r, r.PathValue("file")) }
	mux.HandleFunc("GET /console/{file}", serveFile)
	mux.HandleFunc("GET /console/{version}/{file}", serveFile)
	return mux
}

func serve(w http.ResponseWriter, r *http.Request, name string) {
	body, err := files.ReadFile("page/" + name)
	if err != nil {
		http.NotFound(w, r)
		return
	}
	if name == "index.html" {
		body = bytes.ReplaceAll(body, []byte(`"/console/`), []byte(`"/console/`+version()+"/"))
	}
	h := w.Header()
	h.Set("Content-Security-Policy", policy)
	if name == probeFile {
		h.Set("Content-Security-Policy", probePolicy)
	}
	h.Set("Content-Type", types[path.Ext(name)])
	if h.Get("Content-Type") == "" {
		h.Set("Content-Type", mime.TypeByExtension(path.Ext(name)))
	}
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "same-origin")
	h.Set("Cross-Origin-Opener-Policy", "same-origin")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("Cache-Control", "no-cache")
	if r.PathValue("version") == version() {
		h.Set("Cache-Control", "max-age=31536000, immutable")
	}
	sum := sha256.Sum256(body)
	h.Set("ETag", `"`+base64.RawURLEncoding.EncodeToString(sum[:12])+`"`)
	http.ServeContent(w, r, name, time.Time{}, bytes.NewReader(body))
}
