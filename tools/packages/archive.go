// Package packages writes botnode's binary as npm packages and as Python wheels, which install it with no script and no
// download. It also has the writers of archives that the rest of a release uses. The same input always gives the same
// bytes.
package packages

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/gzip"
	"errors"
	"io/fs"
	"time"
)

// File is a file of an archive, or an archive itself.
type File struct {
	Name       string // with forward slashes
	Content    []byte
	Executable bool
}

func (f *File) mode() fs.FileMode {
	if f.Executable {
		return 0o755
	}
	return 0o644
}

// TarGz packs files in their order. They all get the time at, and no owner.
func TarGz(files []File, at time.Time) ([]byte, error) {
	var out bytes.Buffer
	g, err := gzip.NewWriterLevel(&out, gzip.BestCompression)
	if err != nil {
		return nil, err
	}
	t := tar.NewWriter(g)
	for _, f := range files {
		header := tar.Header{
			Name: f.Name, Mode: int64(f.mode()), Size: int64(len(f.Content)), ModTime: at, Format: tar.FormatUSTAR,
		}
		if err := t.WriteHeader(&header); err != nil {
			return nil, err
		}
		if _, err := t.Write(f.Content); err != nil {
			return nil, err
		}
	}
	err = errors.Join(t.Close(), g.Close())
	return out.Bytes(), err
}

// Zip is TarGz for the zip format.
func Zip(files []File, at time.Time) ([]byte, error) {
	var out bytes.Buffer
	z := zip.NewWriter(&out)
	for _, f := range files {
		header := &zip.FileHeader{Name: f.Name, Method: zip.Deflate, Modified: at}
		header.SetMode(f.mode())
		w, err := z.CreateHeader(header)
		if err != nil {
			return nil, err
		}
		if _, err := w.Write(f.Content); err != nil {
			return nil, err
		}
	}
	err := z.Close()
	return out.Bytes(), err
}
