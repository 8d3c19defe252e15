package main

import (
	"archive/tar"
	"archive/zip"
	"compress/gzip"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// entry writes the header of one file of an archive, and returns where its content goes.
type entry func(name string, mode fs.FileMode, size int64) (io.Writer, error)

// create makes a file of the release.
func (r *release) create(name string, fill func(io.Writer) error) error {
	f, err := os.Create(filepath.Join(r.out, name))
	if err != nil {
		return err
	}
	r.files = append(r.files, name)
	return errors.Join(fill(f), f.Close())
}

// archive packs a folder: a zip for Windows, a tar.gz for the others.
func (r *release) archive(t target, stage string) error {
	name := filepath.Base(stage)
	if t.os == "windows" {
		return r.create(name+".zip", func(w io.Writer) error {
			z := zip.NewWriter(w)
			return errors.Join(each(stage, zipEntry(z, r.time)), z.Close())
		})
	}
	return r.create(name+".tar.gz", func(w io.Writer) error {
		g, err := gzip.NewWriterLevel(w, gzip.BestCompression)
		if err != nil {
			return err
		}
		t := tar.NewWriter(g)
		return errors.Join(each(stage, tarEntry(t, r.time)), t.Close(), g.Close())
	})
}

// tarEntry and zipEntry leave out all that differs between machines: owners, and the
// times and modes of files here.
func tarEntry(t *tar.Writer, at time.Time) entry {
	return func(name string, mode fs.FileMode, size int64) (io.Writer, error) {
		return t, t.WriteHeader(&tar.Header{Name: name, Mode: int64(mode), Size: size, ModTime: at,
			Format: tar.FormatUSTAR})
	}
}

func zipEntry(z *zip.Writer, at time.Time) entry {
	return func(name string, mode fs.FileMode, _ int64) (io.Writer, error) {
		h := &zip.FileHeader{Name: name, Method: zip.Deflate, Modified: at}
		h.SetMode(mode)
		return z.CreateHeader(h)
	}
}

// each adds the files of a folder to an archive, under the folder's name and in the order
// of their names.
func each(stage string, add entry) error {
	return filepath.WalkDir(stage, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		rel, err := filepath.Rel(filepath.Dir(stage), path)
		if err != nil {
			return err
		}
		mode := fs.FileMode(0o644)
		if slices.Contains(programs, strings.TrimSuffix(d.Name(), ".exe")) {
			mode = 0o755
		}
		content, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		w, err := add(filepath.ToSlash(rel), mode, int64(len(content)))
		if err != nil {
			return err
		}
		_, err = w.Write(content)
		return err
	})
}

// sums writes SHA256SUMS, as `sha256sum --check` reads it.
func (r *release) sums() error {
	slices.Sort(r.files)
	var lines strings.Builder
	for _, name := range r.files {
		content, err := os.ReadFile(filepath.Join(r.out, name))
		if err != nil {
			return err
		}
		fmt.Fprintf(&lines, "%x  %s\n", sha256.Sum256(content), name)
	}
	return r.create("SHA256SUMS", func(w io.Writer) error {
		_, err := io.WriteString(w, lines.String())
		return err
	})
}
