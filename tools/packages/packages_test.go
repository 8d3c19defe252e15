package packages

import (
	"bytes"
	"compress/gzip"
	"io"
	"strings"
	"testing"
	"time"
)

func testRelease(version string) *Release {
	return &Release{Version: version, Time: time.Unix(1_800_000_000, 0).UTC(), License: []byte("a licence\n")}
}

// made returns a function that ends the test if a package couldn't be made.
func made(t *testing.T) func(File, error) File {
	return func(f File, err error) File {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return f
	}
}

func TestEverySystemHasItsOwnFilesWithTheSameBytes(t *testing.T) {
	all := func() map[string][]byte {
		r := testRelease("1.2.3")
		files := []File{made(t)(r.NPMLauncher())}
		for _, s := range Systems {
			files = append(files, made(t)(r.NPMBinary(s, []byte("binary"))), made(t)(r.Wheel(s, []byte("binary"))))
		}
		byName := make(map[string][]byte)
		for _, f := range files {
			byName[f.Name] = f.Content
		}
		return byName
	}
	first := all()
	for name, content := range all() {
		if !bytes.Equal(content, first[name]) {
			t.Errorf("%s differs between two runs", name)
		}
	}
	if len(first) != 1+2*len(Systems) {
		t.Errorf("%d files", len(first))
	}
	for _, name := range []string{
		"botnode-1.2.3.tgz", "botnode-win32-x64-1.2.3.tgz", "botnode-1.2.3-py3-none-macosx_13_0_arm64.whl",
	} {
		if first[name] == nil {
			t.Errorf("there is no %s", name)
		}
	}
}

func TestNPMPackagesNameTheirRepository(t *testing.T) {
	r := testRelease("1.2.3")
	for _, f := range []File{made(t)(r.NPMLauncher()), made(t)(r.NPMBinary(Systems[0], nil))} {
		archive, err := gzip.NewReader(bytes.NewReader(f.Content))
		if err != nil {
			t.Fatal(err)
		}
		files, err := io.ReadAll(archive)
		if err != nil || !bytes.Contains(files, []byte(`"url": "git+https://github.com/botnode/botnode.git"`)) {
			t.Errorf("%s lacks repository.url, which trusted publishing needs: %v", f.Name, err)
		}
	}
}

func TestPythonVersion(t *testing.T) {
	for version, want := range map[string]string{
		"1.2.3": "1.2.3", "1.2.3-rc.1": "1.2.3rc1", "1.2.3-beta2": "1.2.3b2", "1.2.3-dev": "", "v1.2.3": "", "": "",
	} {
		got, err := pythonVersion(version)
		if got != want || (err != nil) != (want == "") {
			t.Errorf("%q: got %q and %v, want %q", version, got, err, want)
		}
	}
}

func TestAnUnknownSystem(t *testing.T) {
	if _, err := SystemOf("linux/x64"); err == nil || !strings.Contains(err.Error(), "linux/amd64") {
		t.Error(err)
	}
}
