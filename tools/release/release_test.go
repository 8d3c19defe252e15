package main

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/tools/packages"
)

// made makes the release of programs that are a few bytes long, and returns its files. Each
// call has another folder and other times of files, as another machine would.
func made(t *testing.T) map[string][]byte {
	t.Helper()
	t.Chdir("../..")
	r := &release{Release: packages.Release{Version: "1.2.3", Time: time.Unix(1_800_000_000, 0).UTC()}}
	r.work = t.TempDir()
	r.out = t.TempDir()
	for _, ending := range shells {
		write(t, filepath.Join(r.work, "botnode."+ending), "# completion\n")
	}
	for _, name := range []string{"linux/amd64", "windows/arm64"} {
		system, err := packages.SystemOf(name)
		if err != nil {
			t.Fatal(err)
		}
		stage := filepath.Join(r.work, "botnode_1.2.3_"+system.OS+"_"+system.Arch)
		for _, p := range programs {
			if system.OS == "windows" {
				p += ".exe"
			}
			write(t, filepath.Join(stage, p), "a program\n")
		}
		if err := errors.Join(r.furnish(system, stage), r.archive(system, stage)); err != nil {
			t.Fatal(err)
		}
		if err := r.packForLanguages(system, stage); err != nil {
			t.Fatal(err)
		}
		if system.OS != "linux" {
			continue
		}
		if err := errors.Join(r.pack("deb", system.Arch, stage), r.pack("rpm", system.Arch, stage)); err != nil {
			t.Fatal(err)
		}
	}
	if err := r.sums(); err != nil {
		t.Fatal(err)
	}
	files := make(map[string][]byte)
	for _, name := range r.files {
		text, err := os.ReadFile(filepath.Join(r.out, name))
		if err != nil {
			t.Fatal(err)
		}
		files[name] = text
	}
	return files
}

func write(t *testing.T, path, text string) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)); err != nil {
		t.Fatal(err)
	}
	old := time.Now().Add(-time.Duration(len(path)) * time.Hour)
	if err := os.Chtimes(path, old, old); err != nil {
		t.Fatal(err)
	}
}

// TestSameBytes makes a release twice. What the compiler adds to that, `tools/reproduce` looks at.
func TestSameBytes(t *testing.T) {
	var first, second map[string][]byte
	t.Run("first", func(t *testing.T) { first = made(t) })
	t.Run("second", func(t *testing.T) { second = made(t) })
	if len(first) != 9 {
		t.Errorf("%d files, want an archive, an npm package and a wheel of each system, a deb, a rpm and the sums", len(first))
	}
	for name, text := range first {
		if !bytes.Equal(text, second[name]) {
			t.Errorf("%s differs between two runs", name)
		}
	}
}

func TestContents(t *testing.T) {
	files := made(t)
	g, err := gzip.NewReader(bytes.NewReader(files["botnode_1.2.3_linux_amd64.tar.gz"]))
	if err != nil {
		t.Fatal(err)
	}
	modes := make(map[string]int64)
	for r := tar.NewReader(g); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		modes[strings.TrimPrefix(h.Name, "botnode_1.2.3_linux_amd64/")] = h.Mode
	}
	if modes["botnode"] != 0o755 || modes["systemd/botnode.service"] != 0o644 || modes["completions/botnode.zsh"] != 0o644 {
		t.Errorf("the archive has %v", modes)
	}
	text := files["botnode_1.2.3_windows_arm64.zip"]
	z, err := zip.NewReader(bytes.NewReader(text), int64(len(text)))
	if err != nil {
		t.Fatal(err)
	}
	if !slices.ContainsFunc(z.File, func(f *zip.File) bool { return strings.HasSuffix(f.Name, "/botnode.exe") && f.Mode() == 0o755 }) {
		t.Error("the zip has no program")
	}
	if sums := string(files["SHA256SUMS"]); strings.Count(sums, "\n") != 8 || !strings.Contains(sums, "  botnode_1.2.3-1_amd64.deb\n") {
		t.Errorf("SHA256SUMS:\n%s", sums)
	}
}

func TestTagFits(t *testing.T) {
	if err := errors.Join(fits("1.2.3", nil), fits("1.2.3", []string{"v1.2.3"})); err != nil {
		t.Error(err)
	}
	if fits("1.2.3", []string{"v1.2.4"}) == nil {
		t.Error("a tag of another version is taken")
	}
}
