package filetar

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"strings"
	"testing"

	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

func sample() fileset.Set {
	files := fileset.Changes{"empty": {Path: "empty"}, "logs": {Path: "logs", Kind: fileset.Folder}}
	for name, kind := range map[string]fileset.Kind{
		"caf\xe9.js": fileset.Regular, "a\nb \\ %2f=": fileset.Executable, "l\xff": fileset.Link,
		strings.Repeat("é\xff/", 200) + "x": fileset.Regular,
	} {
		files[name] = &fileset.File{Path: name, Kind: kind, Contents: fileset.Of([]byte(name))}
	}
	return fileset.Set{}.With(files)
}

func written(t *testing.T, set fileset.Set, known map[string]bool) *bytes.Buffer {
	var b bytes.Buffer
	if err := Write(&b, set, known); err != nil {
		t.Fatal(err)
	}
	return &b
}

func TestOnlyAWholeArchiveIsRead(t *testing.T) {
	whole := written(t, sample(), nil).Bytes()
	for n := range len(whole) + 1 {
		got, err := Read(bytes.NewReader(whole[:n]), fileset.Set{}, 1<<20)
		if (err == nil) != (n == len(whole)) || err == nil && got.Sum() != sample().Sum() {
			t.Fatalf("%d of %d bytes: %d files, %v", n, len(whole), got.Len(), err)
		}
	}
}

func TestKnownContentsAreLeftOut(t *testing.T) {
	set, known := sample(), map[string]bool{}
	for f := range set.All() {
		known[f.Sum().String()] = true
	}
	if got, err := Read(written(t, set, known), set, set.Size()); err != nil || got.Sum() != set.Sum() {
		t.Errorf("with the base: %v", err)
	}
	if _, err := Read(written(t, set, known), set, set.Size()-1); err == nil {
		t.Error("known contents don't count against the limit")
	}
	if _, err := Read(written(t, set, known), fileset.Set{}, 1<<20); !errors.Is(err, ErrUnknownSum) {
		t.Errorf("without the base: %v", err)
	}
}

func TestRefusals(t *testing.T) {
	for want, headers := range map[string][]tar.Header{
		`"../x" is not a path`:  {{Name: "./"}, {Name: "./a/"}, {Name: "../x"}},
		`"/x" is not a path`:    {{Name: "/x"}},
		"which is not a folder": {{Name: "a", Typeflag: tar.TypeSymlink, Linkname: "b"}, {Name: "a/x"}},
		"not a regular file":    {{Name: "a", Typeflag: tar.TypeLink, Linkname: "b"}},
		"limit of 1 MiB":        {{Name: "only announced", Size: 1 << 62}},
	} {
		var b bytes.Buffer
		zipped := gzip.NewWriter(&b)
		for _, h := range headers {
			if err := tar.NewWriter(zipped).WriteHeader(&h); err != nil {
				t.Fatal(err)
			}
		}
		_ = zipped.Close()
		if _, err := Read(&b, fileset.Set{}, 1<<20); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
}
