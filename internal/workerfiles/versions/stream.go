// Package versions keeps the history of a worker's replicated files: a stream of versions, each as the patches from the
// one before. A Store keeps such streams on a node's disk. The package knows nothing of the cluster.
// docs/design/files.md#the-history explains it.
package versions

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"

	"github.com/klauspost/compress/s2"

	"github.com/botnode/botnode/internal/storage/recordfile"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// Version is a bot's files after one entry of the Raft log.
type Version struct {
	Index uint64
	// At is when the leader appended the entry, in Unix milliseconds. It is 0 for the state of a snapshot.
	At  int64
	Rev uint64 // the files' revision
	Set fileset.Set
	Facts
}

// Facts are what seldom changes from one version to the next.
type Facts struct {
	Bot        string
	Generation uint64
	// Paths are those for which the set is complete, apart from LeftOut.
	Paths, LeftOut []string
	// Release is the release whose writes follow this version. LastMigration is the newest release whose migration has
	// succeeded.
	Release, LastMigration uint64
	// Claim and Node name the folder with the newest files. Unreplicated says why the set lacks those, or is "".
	Claim              uint64
	Node, Unreplicated string
}

// IsSameAs reports whether nothing has happened to the files between two versions of a bot.
func (v *Version) IsSameAs(other *Version) bool { return v.identity() == other.identity() }

// identity changes whenever the set or the facts do, and is quick to compare.
type identity struct {
	generation, rev, release, lastMigration uint64
	sum                                     fileset.Sum
}

func (v *Version) identity() identity {
	return identity{v.Generation, v.Rev, v.Release, v.LastMigration, v.Set.Sum()}
}

// A stream consists of frames, with the header of package recordfile. A version is some patches and then a record, so a
// version that was cut off doesn't count.
const (
	kindPatch  = 'p' // a patch of package fileset, compressed
	kindRecord = 'r' // a record in JSON
	// maxFrame is more than the largest patch, and than the record of the most and the longest paths.
	maxFrame = 4 << 20
)

// record ends a version in a stream.
type record struct {
	Index uint64 `json:"i"`
	At    int64  `json:"t"`
	Rev   uint64 `json:"r"`
	Sum   []byte `json:"s"`
	// Facts is nil if they are those of the version before.
	Facts *Facts `json:"facts,omitempty"`
	// BeginsRelease means that these are the files that Facts.Release has taken over from another release.
	BeginsRelease bool `json:"begins,omitempty"`
	// Opening is set in the first record of a segment.
	Opening *opening `json:"opening,omitempty"`
}

// ErrDamaged is returned for a stream that doesn't yield the files that were written to it.
var ErrDamaged = errors.New("the history of the files is damaged")

// Write writes the part of a stream that leads from one version to the next. A stream begins from the zero Version.
func Write(to io.Writer, from, next *Version) error {
	return encode(from, next, record{}, func(kind byte, content []byte) error {
		_, err := to.Write(appendPlain(nil, kind, content))
		return err
	})
}

// encode passes on the frames of a version. r has the fields that only a segment needs.
func encode(from, next *Version, r record, emit func(kind byte, content []byte) error) error {
	for patch := range fileset.Diff(from.Set, next.Set) {
		if err := emit(kindPatch, s2.Encode(nil, patch)); err != nil {
			return err
		}
	}
	sum := next.Set.Sum()
	r.Index = next.Index
	r.At = next.At
	r.Rev = next.Rev
	r.Sum = sum[:]
	if !reflect.DeepEqual(&from.Facts, &next.Facts) {
		r.Facts = &next.Facts
	}
	content, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return emit(kindRecord, content)
}

func appendPlain(dst []byte, kind byte, content []byte) []byte {
	dst = binary.LittleEndian.AppendUint32(append(dst, kind), uint32(len(content)))
	return append(dst, content...)
}

// readFrame returns the next frame of a stream, or io.EOF at its end.
func readFrame(from io.Reader) (kind byte, content []byte, err error) {
	header := make([]byte, recordfile.HeaderSize)
	if _, err := io.ReadFull(from, header); err != nil {
		return 0, nil, err
	}
	size := recordfile.FrameSize(header) - recordfile.HeaderSize
	if size > maxFrame {
		return 0, nil, ErrDamaged
	}
	content = make([]byte, size)
	if _, err = io.ReadFull(from, content); errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	return header[0], content, err
}

// Read applies a stream to a version, and returns the last version that it reaches. If isTooLate isn't nil, Read stops
// before the first version for which it is true.
func Read(from io.Reader, v Version, isTooLate func(*Version) bool) (Version, error) {
	partial := v.Set
	for {
		kind, content, err := readFrame(from)
		switch {
		case errors.Is(err, io.EOF):
			return v, nil
		case err != nil:
			return Version{}, err
		case kind == kindPatch:
			if partial, err = applyPatch(v.Set, partial, content); err != nil {
				return Version{}, fmt.Errorf("%w: %w", ErrDamaged, err)
			}
			continue
		}
		r, err := parseRecord(content)
		if err != nil || fileset.Sum(r.Sum) != partial.Sum() {
			return Version{}, ErrDamaged
		}
		next := r.after(v.Facts)
		next.Set = partial
		if isTooLate != nil && isTooLate(&next) {
			return v, nil
		}
		v = next
	}
}

func applyPatch(base, partial fileset.Set, packed []byte) (fileset.Set, error) {
	if size, err := s2.DecodedLen(packed); err != nil || size > maxFrame {
		return partial, s2.ErrCorrupt
	}
	patch, err := s2.Decode(nil, packed)
	if err != nil {
		return partial, err
	}
	return fileset.Apply(base, partial, patch, func(int64) error { return nil })
}

func parseRecord(content []byte) (r record, err error) {
	if json.Unmarshal(content, &r) != nil || len(r.Sum) != len(fileset.Sum{}) {
		return r, ErrDamaged
	}
	return r, nil
}

// after returns the record's version without its set. earlier are the facts of the version before.
func (r *record) after(earlier Facts) Version {
	v := Version{Index: r.Index, At: r.At, Rev: r.Rev, Facts: earlier}
	if r.Facts != nil {
		v.Facts = *r.Facts
	}
	return v
}
