package setup

import (
	"archive/tar"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/workerfiles/filekind"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/worker"
)

// This file adds the files of the host that has run the bot last to an export.

// writtenList matches the file in which a node lists what the bot has written.
var writtenList = regexp.MustCompile(`^` + worker.ReleasesDir + `/[^/]+/written\.json$`)

// hostFiles chooses among a host's files as its node would: see docs/design/releases.md, "The bot's files".
type hostFiles struct {
	code       fileset.Set
	replicated []string    // the paths that come from the cluster
	leftOut    []string    // the paths inside those that the cluster lacks
	exported   fileset.Set // all that has come from the cluster
	written    map[string]json.RawMessage
}

func (h *hostFiles) isWanted(name string) bool {
	if fileset.Covers(h.leftOut, name) {
		return h.exported.Get(name) == nil
	}
	if fileset.Covers(h.replicated, name) || fileset.Within(name, worker.AsideDir) {
		return false
	}
	return h.code.Get(name) == nil || h.isWritten(name) && !filekind.Is(name, filekind.Code)
}

// isWritten reports whether the bot has written a file, or made a folder above it.
func (h *hostFiles) isWritten(name string) bool {
	for ; name != "."; name = path.Dir(name) {
		if h.written[name] != nil {
			return true
		}
	}
	return false
}

// unpack writes the wanted files and folders of an archive into a folder. It has no limit, since these are the files
// that may have been too large to be replicated.
func (r *run) unpack(archive, folder string, host *hostFiles) error {
	file, err := os.Open(archive) //nolint:gosec // this run has written it
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }() // it was only read
	zipped, err := gzip.NewReader(file)
	if err != nil {
		return err
	}
	root, err := os.OpenRoot(folder)
	if err != nil {
		return err
	}
	defer func() { _ = root.Close() }() // the files are closed by then
	for entries := tar.NewReader(zipped); ; {
		h, err := entries.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		name := path.Clean(h.Name)
		switch {
		case writtenList.MatchString(name):
			err = json.NewDecoder(entries).Decode(&host.written)
		case fileset.Within(name, worker.ReleasesDir):
			return fmt.Errorf("%w: they are still in a release: close each `botnode exec`, "+
				"or run `botnode setup` if that node is down", errs.ErrNotReady)
		case !host.isWanted(name):
		case h.Typeflag == tar.TypeDir:
			err = root.MkdirAll(filepath.FromSlash(name), 0o700)
		case h.Typeflag == tar.TypeReg:
			err = writeEntry(root, h, entries, host.code.Get(name) != nil)
		case h.Typeflag == tar.TypeSymlink && !slices.Contains(strings.Split(h.Linkname, "/"), worker.ReleasesDir):
			r.noteLink(name, h.Linkname)
		}
		if err != nil {
			return err
		}
	}
}

// writeEntry writes a file of an archive. replaces says that the release has put its own version there.
func writeEntry(root *os.Root, h *tar.Header, contents io.Reader, replaces bool) error {
	name := filepath.FromSlash(h.Name)
	if replaces {
		if err := root.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	out, err := root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600|h.FileInfo().Mode()&0o100)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, contents)
	return errors.Join(err, out.Sync(), out.Close())
}
