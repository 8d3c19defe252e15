// Package bundle packs nodes' diagnostics into an archive that is safe to share: it removes secrets
// and anything that looks like one.
package bundle

import (
	"archive/zip"
	"bytes"
	"io"
	"strings"
)

// File is one file of a node's diagnostics.
type File struct {
	Name string
	Data []byte
}

// profile is the suffix of files that aren't redacted: they hold only function names and numbers,
// and are compressed.
const profile = ".pprof"

// Pack returns a zip archive with the files in folder, and their secrets hidden.
func Pack(folder string, files []File, secrets []string) ([]byte, error) {
	var out bytes.Buffer
	z := zip.NewWriter(&out)
	for _, f := range files {
		w, err := z.Create(folder + "/" + f.Name)
		if err != nil {
			return nil, err
		}
		data := f.Data
		if !strings.HasSuffix(f.Name, profile) {
			data = Redact(data, secrets)
		}
		if _, err := w.Write(data); err != nil {
			return nil, err
		}
	}
	err := z.Close()
	return out.Bytes(), err
}

// Join writes one archive with the files of several.
func Join(w io.Writer, archives [][]byte) error {
	out := zip.NewWriter(w)
	for _, a := range archives {
		in, err := zip.NewReader(bytes.NewReader(a), int64(len(a)))
		if err != nil {
			return err
		}
		for _, f := range in.File {
			if err := out.Copy(f); err != nil {
				return err
			}
		}
	}
	return out.Close()
}
