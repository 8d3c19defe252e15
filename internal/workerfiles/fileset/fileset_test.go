package fileset

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"pgregory.net/rapid"
)

func noise(seed byte, n int) []byte {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{seed}).Read(b)
	return b
}

func setOf(files map[string][]byte) Set {
	changes := Changes{}
	for path, data := range files {
		changes[path] = &File{Path: path, Contents: Of(data)}
	}
	return Set{}.With(changes)
}

// transfer returns what the patches make of base, and their size.
func transfer(t rapid.TB, base, next Set) (got Set, size int) {
	got = base
	for patch := range Diff(base, next) {
		var err error
		if got, err = Apply(base, got, patch, anyRoom); err != nil || len(patch) > 256<<10 {
			t.Fatalf("a patch of %d bytes: %v", len(patch), err)
		}
		size += len(patch)
		clear(patch)
	}
	if got.Sum() != next.Sum() || got.Size() != next.Size() || got.Len() != next.Len() {
		t.Fatalf("%d files of %d bytes, want %d of %d", got.Len(), got.Size(), next.Len(), next.Size())
	}
	return got, size
}

func TestPatchesGiveTheNextSet(t *testing.T) {
	sizes := rapid.SampledFrom([]int{0, 1, 31, 33, 4096, BlockSize - 1, BlockSize, BlockSize + 1, 300_000})
	rapid.Check(t, func(t *rapid.T) {
		files, set := map[string][]byte{}, Set{}
		for range 20 {
			path := rapid.SampledFrom([]string{"a", "b/c", "\xff"}).Draw(t, "path")
			old := files[path]
			from := rapid.IntRange(0, len(old)).Draw(t, "from")
			to := min(from+sizes.Draw(t, "removed"), len(old))
			files[path] = slices.Replace(old, from, to, noise(rapid.Byte().Draw(t, "seed"), sizes.Draw(t, "added"))...)
			switch rapid.IntRange(0, 9).Draw(t, "then") {
			case 9:
				delete(files, path)
			case 0, 1, 2:
				continue
			}
			set, _ = transfer(t, set, setOf(files))
			for path, want := range files {
				if !bytes.Equal(set.Get(path).Bytes(), want) {
					t.Fatalf("%q differs", path)
				}
			}
		}
	})
}

func TestPatchesGrowWithTheChange(t *testing.T) {
	database := noise(1, 10<<20)
	var users []byte
	for i := range 200_000 {
		users = fmt.Appendf(users, `"%d":{"xp":%d,"level":1,"badges":[],"language":"en-US"},`, 1e17+i*7919, i%100)
	}
	for name, c := range map[string]struct {
		old            []byte
		at, cut, added int
	}{
		"a page":       {database, 5 << 20, 4096, 4096},
		"a byte":       {database, 27, 1, 1},
		"appended":     {database, len(database), 0, 100},
		"truncated":    {database, 1000, len(database) - 1000, 0},
		"inserted":     {users, 1000, 0, 70},
		"much removed": {users, 1000, 100_000, 0},
	} {
		now := slices.Concat(c.old[:c.at], noise(2, c.added), c.old[c.at+c.cut:])
		_, size := transfer(t, setOf(map[string][]byte{"f": c.old}), setOf(map[string][]byte{"f": now}))
		if size > c.added+500 {
			t.Errorf("%s: %d bytes", name, size)
		}
	}
}

func TestVersionsShareTheirMemory(t *testing.T) {
	data := noise(1, 20*BlockSize+5)
	base := setOf(map[string][]byte{"f": data})
	old := base.Contents("f")
	data[3*BlockSize]++
	read, err := Read(iotest.HalfReader(bytes.NewReader(data)), old)
	if err != nil || read.Sum() != Of(data).Sum() || read.HasPrefix(old) || !read.HasPrefix(Of(data[:99_999])) {
		t.Fatal("other contents were read", err)
	}
	patched, _ := transfer(t, base, setOf(map[string][]byte{"f": data}))
	for _, c := range []Contents{read, patched.Contents("f")} {
		for i := range c.blocks() {
			if (c.block(i) == old.block(i)) != (i != 3) {
				t.Errorf("block %d", i)
			}
		}
	}
}

func TestBytesNotInAnEarlierVersion(t *testing.T) {
	data := noise(1, 3*BlockSize)
	base := setOf(map[string][]byte{"b": []byte("deleted"), "c": data, "d": []byte("kept")})
	data[BlockSize]++
	next, _ := transfer(t, base, setOf(map[string][]byte{"a": []byte("new"), "c": data, "d": []byte("kept")}))
	if got, want := next.BytesNotIn(base), int64(len("new")+BlockSize); got != want {
		t.Errorf("%d bytes are new, want %d", got, want)
	}
}

// TestDiffLeavesLittleGarbage bounds what the collector has to keep up with, during a VACUUM and during each snapshot.
func TestDiffLeavesLittleGarbage(t *testing.T) {
	const size = 64 << 20
	base := setOf(map[string][]byte{"a": noise(1, size)})
	next := setOf(map[string][]byte{"a": noise(2, size)})
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	sent := 0
	for patch := range Diff(base, next) {
		sent += len(patch)
	}
	runtime.ReadMemStats(&after)
	if allocated := after.TotalAlloc - before.TotalAlloc; sent < size || allocated > 2*size {
		t.Errorf("patches of %d MiB have taken %d MiB", sent>>20, allocated>>20)
	}
}

// A VACUUM moves each page, so its patches have a copy for each. Every node applies them.
func TestApplyLeavesLittleGarbage(t *testing.T) {
	const size, page = 16 << 20, 4096
	data := noise(1, size)
	base := setOf(map[string][]byte{"a": data})
	var moved []byte
	for each := range slices.Chunk(data, page) {
		moved = append(moved, each[100:]...)
	}
	var patches [][]byte
	for patch := range Diff(base, setOf(map[string][]byte{"a": moved})) {
		patches = append(patches, patch)
	}
	runtime.GC() // or Apply would find the new blocks in memory
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	next := base
	for _, patch := range patches {
		var err error
		if next, err = Apply(base, next, patch, anyRoom); err != nil {
			t.Fatal(err)
		}
	}
	runtime.ReadMemStats(&after)
	if allocated := after.TotalAlloc - before.TotalAlloc; allocated > size*5/4 {
		t.Errorf("a file of %d MiB has taken %d MiB", size>>20, allocated>>20)
	}
	if !bytes.Equal(next.Contents("a").Bytes(), moved) {
		t.Error("the patches give other bytes")
	}
}

func TestEqualBytesAreInMemoryOnce(t *testing.T) {
	read := setOf(map[string][]byte{"f": noise(1, BlockSize)})
	applied, _ := transfer(t, Set{}, read)
	if read.Contents("f").block(0).data != applied.Contents("f").block(0).data {
		t.Error("the state has a copy")
	}
}

func TestRereadAroundTheEndsOfGroups(t *testing.T) {
	sizes := []int{0, 5, groupSize - 1, groupSize, groupSize + 1, 3*groupSize - BlockSize, 3 * groupSize}
	old := noise(1, 3*groupSize)
	now := bytes.Clone(old)
	now[groupSize]++
	for _, was := range sizes {
		base := setOf(map[string][]byte{"f": old[:was]})
		for _, size := range sizes {
			read, err := Reread(bytes.NewReader(now[:size]), base.Contents("f"), []int64{groupBlocks}, int64(size))
			patched, _ := transfer(t, base, setOf(map[string][]byte{"f": now[:size]}))
			for _, c := range []Contents{read, patched.Contents("f")} {
				if err != nil || c.Sum() != Of(now[:size]).Sum() || !bytes.Equal(c.Bytes(), now[:size]) {
					t.Fatalf("from %d to %d bytes: other contents, %v", was, size, err)
				}
				if min(was, size) >= groupSize && c.groups[0] != base.Contents("f").groups[0] {
					t.Errorf("from %d to %d bytes: an unchanged group was built again", was, size)
				}
			}
		}
	}
}

func TestPathsStayInTheirFolder(t *testing.T) {
	for _, path := range []string{"", "/a", "..", "b/../..", "./b", "b//c", "b\x00", "a/b", strings.Repeat("x", 2000)} {
		if setOf(map[string][]byte{"a": nil, "a.txt": nil, path: nil}).Check() == nil {
			t.Errorf("%q passes", path)
		}
	}
	for path, want := range map[string]bool{"data": true, "data/a": true, "database": false, "a.db-wal": true} {
		if Covers([]string{"data", "a.db"}, path) != want {
			t.Errorf("%q is covered: %v", path, !want)
		}
	}
}

func FuzzApply(f *testing.F) {
	base := setOf(map[string][]byte{"a": noise(1, BlockSize+9), "b": nil})
	for patch := range Diff(base, setOf(map[string][]byte{"a": noise(1, BlockSize+20)[3:], "c": {1}})) {
		for end := range len(patch) + 1 {
			f.Add(patch[:end])
		}
	}
	f.Fuzz(func(t *testing.T, patch []byte) {
		if set, err := Apply(base, base, patch, anyRoom); err == nil {
			transfer(t, base, set)
		}
	})
}

func TestEnvFilesFollowTheChanges(t *testing.T) {
	var s Set
	for _, step := range []struct{ changes, want string }{
		{"a=1 b/.env=1 .env=1", ".env=1 b/.env=1"},
		{"a=2 c=1", ".env=1 b/.env=1"},
		{".env=2 a.env=1 b/.env", ".env=2 a.env=1"},
		{".env a.env .env.gone", ""},
	} {
		changes := Changes{}
		for word := range strings.FieldsSeq(step.changes) {
			path, text, stays := strings.Cut(word, "=")
			changes[path] = nil
			if stays {
				changes[path] = &File{Path: path, Contents: Of([]byte(text))}
			}
		}
		s = s.With(changes)
		var got []string
		for f := range s.EnvFiles() {
			got = append(got, f.Path+"="+string(f.Bytes()))
		}
		if strings.Join(got, " ") != step.want {
			t.Errorf("after %s: %q, want %s", step.changes, got, step.want)
		}
	}
}

func anyRoom(int64) error { return nil }
