package console

import (
	"io/fs"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
)

func get(t *testing.T, path string, header ...string) *httptest.ResponseRecorder {
	t.Helper()
	r := httptest.NewRequest(http.MethodGet, path, nil)
	for i := 0; i+1 < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	w := httptest.NewRecorder()
	Handler().ServeHTTP(w, r)
	return w
}

// TestPolicy: no answer leaves a browser free to run or load what isn't the page's own, and
// only the one that looks for other nodes may speak to them.
func TestPolicy(t *testing.T) {
	parts, err := fs.ReadDir(files, "page")
	if err != nil || len(parts) == 0 {
		t.Fatal(parts, err)
	}
	paths := []string{"/"}
	for _, p := range parts {
		paths = append(paths, "/console/"+p.Name())
	}
	for _, path := range paths {
		w := get(t, path)
		policy := w.Header().Get("Content-Security-Policy")
		if w.Code != http.StatusOK || !strings.HasPrefix(policy, "default-src 'none'") || strings.Contains(policy, "unsafe") || w.Header().Get("Content-Type") == "" {
			t.Errorf("%s: %d %v", path, w.Code, w.Header())
		}
		if strings.Contains(policy, "http:") != (path == "/console/"+probeFile) {
			t.Errorf("%s may speak to others: %s", path, policy)
		}
		if again := get(t, path, "If-None-Match", w.Header().Get("ETag")); again.Code != http.StatusNotModified {
			t.Errorf("%s is sent again: %d", path, again.Code)
		}
	}
	for _, path := range []string{"/x", "/console/", "/console/x", "/console/..%2fconsole.go"} {
		if w := get(t, path); w.Code != http.StatusNotFound {
			t.Errorf("%s: %d", path, w.Code)
		}
	}
}

var (
	outside = regexp.MustCompile(`https?://[\w.]+`)
	markup  = regexp.MustCompile(`innerHTML|outerHTML|insertAdjacentHTML|document\.write|DOMParser|\beval\(|new Function|srcdoc`)
	imports = regexp.MustCompile(`(?m)^import .* from '\./([\w.]+)'`)
	preload = regexp.MustCompile(`modulepreload" href="/console/[\w-]+/([\w.]+)"`)
)

// TestPageIsWhole: the page loads nothing from elsewhere, makes no markup of text, and its
// modules are there, and named in the page, so that they come at the same time.
func TestPageIsWhole(t *testing.T) {
	if !outside.MatchString("https://cdn.example/x.js") || !markup.MatchString("el.innerHTML = x") {
		t.Fatal("the patterns find nothing")
	}
	index := get(t, "/").Body.String()
	named, wanted := map[string]bool{}, map[string]bool{}
	for _, m := range preload.FindAllStringSubmatch(index, -1) {
		named[m[1]] = true
	}
	parts, _ := fs.ReadDir(files, "page")
	for _, p := range parts {
		text := get(t, "/console/"+p.Name()).Body.String()
		for _, at := range outside.FindAllString(text, -1) {
			if at != "http://www.w3.org" && at != "https://discord.com" { // the name of SVG, and links to messages
				t.Errorf("%s names %s", p.Name(), at)
			}
		}
		if at := markup.FindString(text); at != "" {
			t.Errorf("%s uses %s", p.Name(), at)
		}
		for _, m := range imports.FindAllStringSubmatch(text, -1) {
			wanted[m[1]] = true
		}
	}
	for name := range wanted {
		if !named[name] || get(t, "/console/"+name).Code != http.StatusOK {
			t.Errorf("%s isn't there, or not named in the page", name)
		}
	}
	for name := range named {
		if !wanted[name] {
			t.Errorf("nobody imports %s", name)
		}
	}
}

func TestOnlyFilesOfThisVersionAreKeptByBrowsers(t *testing.T) {
	script := regexp.MustCompile(`src="(.*?)"`).FindStringSubmatch(get(t, "/").Body.String())[1]
	for path, isKept := range map[string]bool{
		script: true, "/": false, "/console/main.js": false, "/console/another-version/main.js": false,
	} {
		w := get(t, path)
		if caching := w.Header().Get("Cache-Control"); w.Code != http.StatusOK || (caching != "no-cache") != isKept {
			t.Errorf("%s: %d, Cache-Control %q", path, w.Code, caching)
		}
	}
}
