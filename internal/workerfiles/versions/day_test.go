package versions

import (
	"bytes"
	"math/rand/v2"
	"testing"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/storage/datakey"
	"github.com/botnode/botnode/internal/storage/recordfile"
	"github.com/botnode/botnode/internal/testkit/goal"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// In each second of a day, a database of 100 MiB gets a new row of 1 kB, and a new counter in its header.
func TestReadingADay(t *testing.T) {
	if testing.Short() {
		t.Skip("long form: a measurement")
	}
	const size, seconds = 100 << 20, 24 * 60 * 60
	b := &bed{T: t, folder: recordfile.Dir(t.TempDir()), key: datakey.New()}
	b.Store = Open(Options{
		Folder: b.folder, Cipher: b.key.AEAD, Reach: testReach, Spare: b.folder.Free, Log: zap.NewNop(),
	})
	random := rand.NewChaCha8([32]byte{})
	db := []byte(noise(1, size))
	file := fileset.Of(db)
	v := Version{At: time.Now().UnixMilli(), Bot: "bot"}
	var sums []fileset.Sum
	for i := range seconds {
		row := fileset.BlockSize + int64(random.Uint64()%(size/1024-16))*1024
		_, _ = random.Read(db[row : row+1024])
		db[27]++
		var err error
		file, err = fileset.Reread(bytes.NewReader(db), file, []int64{0, row / fileset.BlockSize}, size)
		b.must(err)
		v.Set = fileset.Set{}.With(fileset.Changes{"a": &fileset.File{Path: "a", Contents: file}})
		sums = append(sums, v.Set.Sum())
		v.Index++
		v.Rev++
		v.At += 1000
		b.apply([]Version{v})
		if i%100 == 0 {
			b.Flush()
		}
	}
	spans := b.Spans("bot")
	span := spans[0] // its last moment takes the longest
	began := time.Now()
	stream := span.Stream(func(offset int64) ([]byte, int64, error) { return b.Piece(span, offset) })
	got, err := Read(stream, Version{}, nil)
	took := time.Since(began)
	if err != nil || got.Index != maxVersions || got.Set.Sum() != sums[got.Index-1] {
		t.Fatalf("the first span ends with version %d, or with other files: %v", got.Index, err)
	}
	goal.AtMost(t, "reading the slowest moment of a day's history of 100 MiB", 10*time.Second, []time.Duration{took}, nil)
	t.Logf("FIGURE the history has %d MiB", b.used()>>20)
}
