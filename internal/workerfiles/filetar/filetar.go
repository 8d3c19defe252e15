// Package filetar carries a set of files through the admin API, as a tar archive in gzip. Names may be any bytes, and
// gzip's checksum shows an archive that was cut short.
package filetar

import (
	"archive/tar"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/klauspost/compress/gzip"

	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

const (
	// sumRecord is the name of a PAX record with a file's checksum. It marks a file whose contents are left out of the
	// archive, because the reader already has them.
	sumRecord = "BOTNODE.sum"
	// maxHeaders is the most bytes that an archive may have in addition to the files' contents.
	maxHeaders = fileset.MaxFiles * (8 << 10)
)

// ErrUnknownSum means that an archive has left out contents that the reader doesn't have.
var ErrUnknownSum = errors.New("the archive refers to contents that the newest release doesn't have")

// Budget enforces the limits on the size and the number of a set's files, before each file is read.
type Budget struct {
	MaxBytes int64

	bytes int64
	files int
}

// Take counts a file, or refuses it.
func (b *Budget) Take(path string, size int64) error {
	if size > b.MaxBytes-b.bytes || b.files == fileset.MaxFiles {
		return fmt.Errorf("the files exceed the limit of %d MiB or %d files, at %q",
			b.MaxBytes>>20, fileset.MaxFiles, path)
	}
	b.bytes += size
	b.files++
	return nil
}

// Write writes a set as an archive. It leaves out the contents of each file whose checksum is in known.
func Write(w io.Writer, set fileset.Set, known map[string]bool) error {
	zipped, _ := gzip.NewWriterLevel(w, gzip.BestSpeed) // the level is valid
	out := tar.NewWriter(zipped)
	buf := make([]byte, 4*fileset.BlockSize)
	for f := range set.All() {
		h := header(f, known)
		if err := out.WriteHeader(h); err != nil {
			return err
		}
		if _, err := io.CopyBuffer(out, io.LimitReader(f.Reader(), h.Size), buf); err != nil {
			return err
		}
	}
	return errors.Join(out.Close(), zipped.Close())
}

func header(f *fileset.File, known map[string]bool) *tar.Header {
	h := &tar.Header{Name: f.Path, Typeflag: tar.TypeReg, Mode: 0o700}
	if f.Kind == fileset.Regular {
		h.Mode = 0o600
	}
	switch sum := f.Sum().String(); {
	case f.Kind == fileset.Folder:
		h.Typeflag = tar.TypeDir
	case f.Kind == fileset.Link:
		h.Typeflag = tar.TypeSymlink
		h.Linkname = string(f.Bytes())
	case known[sum]:
		h.PAXRecords = map[string]string{sumRecord: sum}
	default:
		h.Size = f.Size()
	}
	return h
}

// Stream returns what Write writes. The caller closes it.
func Stream(set fileset.Set, known map[string]bool) io.ReadCloser {
	r, w := io.Pipe()
	go func() { _ = w.CloseWithError(Write(w, set, known)) }()
	return r
}

// Read reads an archive into a valid set of at most maxBytes. Contents that the archive leaves out are taken from base,
// and the result shares their memory with base.
func Read(from io.Reader, base fileset.Set, maxBytes int64) (fileset.Set, error) {
	zipped, err := gzip.NewReader(from)
	if err != nil {
		return fileset.Set{}, fmt.Errorf("not a tar archive in gzip: %w", err)
	}
	plain := &io.LimitedReader{R: zipped, N: maxBytes + maxHeaders}
	r := reader{
		in: tar.NewReader(plain), base: base, budget: Budget{MaxBytes: maxBytes},
		known: map[string]fileset.Contents{}, files: fileset.Changes{},
	}
	for f := range base.All() {
		r.known[f.Sum().String()] = f.Contents
	}
	for err == nil {
		err = r.next()
	}
	if errors.Is(err, io.EOF) {
		_, err = io.Copy(io.Discard, plain) // reading to the end verifies gzip's checksum
	}
	if plain.N == 0 {
		err = fileset.ErrTooLarge
	}
	if err != nil {
		return fileset.Set{}, err
	}
	set := fileset.Set{}.With(r.files)
	return set, set.Check()
}

type reader struct {
	in     *tar.Reader
	base   fileset.Set
	known  map[string]fileset.Contents // those of base, by their sums
	budget Budget
	files  fileset.Changes
}

func (r *reader) next() error {
	h, err := r.in.Next()
	if err != nil {
		return err
	}
	if h.Typeflag == tar.TypeXGlobalHeader || h.Name == "./" { // as git and tar begin their archives
		return nil
	}
	// The name is cloned because it may be a slice of a large header, which would otherwise stay in memory.
	f := &fileset.File{Path: strings.Clone(strings.TrimSuffix(strings.TrimPrefix(h.Name, "./"), "/"))}
	if err := fileset.CheckPath(f.Path); err != nil {
		return err
	}
	r.files[f.Path] = f
	switch h.Typeflag {
	case tar.TypeReg:
		return r.regular(f, h)
	case tar.TypeDir:
		f.Kind = fileset.Folder
	case tar.TypeSymlink:
		f.Kind = fileset.Link
		f.Contents = fileset.Of([]byte(h.Linkname))
	default:
		return fmt.Errorf("%q is not a regular file, a folder or a symbolic link", f.Path)
	}
	return r.budget.Take(f.Path, f.Size())
}

func (r *reader) regular(f *fileset.File, h *tar.Header) (err error) {
	if h.Mode&0o100 != 0 {
		f.Kind = fileset.Executable
	}
	if sum, ok := h.PAXRecords[sumRecord]; ok {
		if f.Contents, ok = r.known[sum]; !ok {
			return ErrUnknownSum
		}
		return r.budget.Take(f.Path, f.Size())
	}
	if err := r.budget.Take(f.Path, h.Size); err != nil {
		return err
	}
	f.Contents, err = fileset.Read(r.in, r.base.Contents(f.Path))
	return err
}
