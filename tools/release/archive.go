package main

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/botnode/botnode/tools/packages"
)

// create makes a file of the release.
func (r *release) create(name string, fill func(io.Writer) error) error {
	f, err := os.Create(filepath.Join(r.out, name))
	if err != nil {
		return err
	}
	r.files = append(r.files, name)
	return errors.Join(fill(f), f.Close())
}

// save is create for the results of a function that makes a whole file.
func (r *release) save(f packages.File, err error) error {
	if err != nil {
		return err
	}
	return r.create(f.Name, func(w io.Writer) error {
		_, err := w.Write(f.Content)
		return err
	})
}

// archive packs a folder: a zip for Windows, a tar.gz for the others.
func (r *release) archive(t packages.System, stage string) error {
	files, err := filesOf(stage)
	if err != nil {
		return err
	}
	ending := ".tar.gz"
	pack := packages.TarGz
	if t.OS == "windows" {
		ending = ".zip"
		pack = packages.Zip
	}
	content, err := pack(files, r.Time)
	return r.save(packages.File{Name: filepath.Base(stage) + ending, Content: content}, err)
}

// filesOf reads the files of a folder, in the order of their names, which begin with the folder's.
func filesOf(stage string) (files []packages.File, err error) {
	err = filepath.WalkDir(stage, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		rel, err := filepath.Rel(filepath.Dir(stage), path)
		if err != nil {
			return err
		}
		content, err := os.ReadFile(path)
		isProgram := slices.Contains(programs, strings.TrimSuffix(d.Name(), ".exe"))
		files = append(files, packages.File{Name: filepath.ToSlash(rel), Content: content, Executable: isProgram})
		return err
	})
	return files, err
}

// packForLanguages makes the npm package and the wheel that carry a system's binary.
func (r *release) packForLanguages(t packages.System, stage string) error {
	binary, err := os.ReadFile(filepath.Join(stage, t.Program()))
	if err != nil {
		return err
	}
	return errors.Join(r.save(r.NPMBinary(t, binary)), r.save(r.Wheel(t, binary)))
}

// sums writes SHA256SUMS, as `sha256sum --check` reads it.
func (r *release) sums() error {
	slices.Sort(r.files)
	var lines []byte
	for _, name := range r.files {
		content, err := os.ReadFile(filepath.Join(r.out, name))
		if err != nil {
			return err
		}
		lines = fmt.Appendf(lines, "%x  %s\n", sha256.Sum256(content), name)
	}
	return r.save(packages.File{Name: "SHA256SUMS", Content: lines}, nil)
}
