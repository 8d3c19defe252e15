package versions

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/storage/datakey"
	"github.com/botnode/botnode/internal/storage/recordfile"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

const (
	testReach = 48 * time.Hour
	gap       = "a gap"
)

// bed is a store, and the log of a bot with one file.
type bed struct {
	*testing.T
	*Store
	folder recordfile.Folder
	key    *datakey.Key
	spare  int64
	log    []Version
	skew   time.Duration // of the leader's clock
}

func onBed(t *testing.T, test func(*bed)) {
	synctest.Test(t, func(t *testing.T) {
		b := &bed{T: t, folder: new(recordfile.Memory), key: datakey.New(), spare: 1 << 30}
		b.open()
		test(b)
	})
}

func (b *bed) open() {
	spare := func() int64 { return b.spare - b.used() }
	b.Store = Open(Options{Folder: b.folder, Cipher: b.key.AEAD, Reach: testReach, Spare: spare, Log: zap.NewNop()})
}

func (b *bed) must(err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

func (b *bed) read(name string) []byte {
	file, err := b.folder.Open(name)
	b.must(err)
	defer file.Close()
	content, err := io.ReadAll(io.NewSectionReader(file, 0, file.Size))
	b.must(err)
	return content
}

func (b *bed) used() (bytes int64) {
	names, err := b.folder.Names()
	b.must(err)
	for _, name := range names {
		bytes += int64(len(b.read(name)))
	}
	return bytes
}

func withFile(content []byte) fileset.Set {
	return fileset.Set{}.With(fileset.Changes{"a": &fileset.File{Path: "a", Contents: fileset.Of(content)}})
}

// commit appends an entry to the log, waits a second, and returns the entry's time. The store isn't told.
func (b *bed) commit(text string) time.Time {
	at := time.Now().Add(b.skew)
	index := uint64(len(b.log) + 1)
	set := withFile([]byte(text))
	b.log = append(b.log, Version{Index: index, At: at.UnixMilli(), Rev: index, Set: set, Bot: "bot"})
	time.Sleep(time.Second) // on the virtual clock
	return at
}

func (b *bed) apply(entries []Version) {
	for _, v := range entries {
		b.Note(v.Index, v.At, []Version{v})
	}
}

func (b *bed) writes(text string) time.Time {
	at := b.commit(text)
	b.apply(b.log[len(b.log)-1:])
	b.Flush()
	return at
}

// loadSnapshot applies the state after an entry, and the entries that follow it.
func (b *bed) loadSnapshot(index uint64) {
	b.Note(index, 0, b.log[index-1:index])
	b.apply(b.log[index:])
}

func (b *bed) textAt(at time.Time) string {
	ms := at.UnixMilli()
	for _, span := range slices.Backward(b.Spans("bot")) {
		if ms < span.From || ms > span.Until {
			continue
		}
		stream := span.Stream(func(offset int64) ([]byte, int64, error) { return b.Piece(span, offset) })
		v, err := Read(stream, Version{}, func(v *Version) bool { return v.At > ms })
		b.must(err)
		return string(v.Set.Contents("a").Bytes())
	}
	return gap
}

func (b *bed) has(at time.Time, want string) {
	b.Helper()
	if got := b.textAt(at); got != want {
		b.Errorf("at %v the history has %.40q, want %.40q", at, got, want)
	}
}

func noise(seed byte, size int) string {
	content := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{seed}).Read(content)
	return string(content)
}

func TestTheHistoryGrowsWithWhatHasChanged(t *testing.T) {
	onBed(t, func(b *bed) {
		large := noise(1, 1<<20)
		var times []time.Time
		for i := range 100 {
			times = append(times, b.writes(fmt.Sprint(large, "a secret ", i)))
		}
		for i := 0; i < 100; i += 9 {
			b.has(times[i], fmt.Sprint(large, "a secret ", i))
		}
		b.has(times[0].Add(-time.Second), gap)
		if more := b.used() - 1<<20; more > 100*300 {
			b.Errorf("100 small changes take %d bytes", more)
		}
		if bytes.Contains(b.read(segmentName(1)), []byte("a secret")) {
			b.Error("the history isn't encrypted")
		}
	})
}

func TestASecondHasItsLastVersionAndThatBeforeARelease(t *testing.T) {
	onBed(t, func(b *bed) {
		b.writes("first")
		at := time.Now()
		for i, release := range []uint64{0, 0, 8, 8, 8} {
			b.apply([]Version{{
				Index: uint64(i + 2), At: at.UnixMilli() + int64(i), Rev: uint64(i + 2),
				Set: withFile(fmt.Append(nil, i)), Bot: "bot", Release: release,
			}})
		}
		b.has(at.Add(4*time.Millisecond), "4")
		b.has(at.Add(3*time.Millisecond), "2")
		want := []Release{{Number: 8, Index: 4, At: at.UnixMilli() + 2, Sum: withFile([]byte("2")).Sum()}}
		if got := b.Spans("bot")[0].Releases; !slices.Equal(got, want) {
			b.Errorf("the releases are %v, want %v", got, want)
		}
	})
}

func TestARestartRecordsNothingTwice(t *testing.T) {
	for name, hint := range map[string]bool{"with the file written": true, "without it": false} {
		t.Run(name, func(t *testing.T) {
			onBed(t, func(b *bed) {
				times := []time.Time{b.writes("0"), b.writes("1"), b.writes("2"), b.commit("3")}
				before := b.read(segmentName(1))
				if !hint {
					b.must(b.folder.Remove(writtenFile))
				}
				b.open()
				b.loadSnapshot(1)
				for i, at := range times {
					b.has(at, fmt.Sprint(i))
				}
				after := b.read(segmentName(1))
				if len(b.Spans("bot")) != 1 || !bytes.HasPrefix(after, before) || len(after)-len(before) > 200 {
					b.Errorf("the segment has grown from %d to %d bytes: %+v", len(before), len(after), b.Spans("bot"))
				}
			})
		})
	}
}

func TestASnapshotLeavesAGap(t *testing.T) {
	onBed(t, func(b *bed) {
		before := b.writes("before")
		missed := b.commit("missed")
		b.commit("in the snapshot")
		after := b.commit("after")
		b.loadSnapshot(3)
		for range 2 {
			b.has(before, "before")
			b.has(missed, gap)
			b.has(after, "after")
			b.open()
		}
	})
}

func TestATornOrDamagedSegmentYieldsNoWrongVersion(t *testing.T) {
	onBed(t, func(b *bed) {
		times := []time.Time{b.writes("0"), b.writes("1"), b.writes("2")}
		whole := b.read(segmentName(1))
		for size := range len(whole) {
			flipped := slices.Clone(whole)
			flipped[size] ^= 1
			for _, content := range [][]byte{whole[:size], flipped} {
				b.must(b.folder.Clear())
				b.must(b.folder.Write(segmentName(1), 0, content))
				b.open()
				b.has(times[2], gap)
				b.apply(b.log) // the log still has what the history lacks
				for i, at := range times {
					b.has(at, fmt.Sprint(i))
				}
			}
		}
	})
}

func TestAClockThatJumps(t *testing.T) {
	for name, jump := range map[string]time.Duration{"ahead": 1000 * time.Hour, "back": -time.Hour} {
		t.Run(name, func(t *testing.T) {
			onBed(t, func(b *bed) {
				early := b.writes("early")
				time.Sleep(10 * time.Minute)
				b.writes("before")
				b.skew = jump
				b.writes("meanwhile")
				b.skew = 0
				after := b.writes("after")
				b.writes("last")
				b.has(early, "early")
				b.has(after, "after")
			})
		})
	}
}

func TestTheHistoryReachesBackAndNoFurther(t *testing.T) {
	onBed(t, func(b *bed) {
		var times []time.Time
		for hour := range 200 {
			times = append(times, b.writes(fmt.Sprint(hour)))
			if hour >= 47 {
				b.has(times[hour-47], fmt.Sprint(hour-47))
			}
			if hour >= 73 {
				b.has(times[hour-73], gap)
			}
			time.Sleep(time.Hour - time.Second)
		}
		time.Sleep(1000 * time.Hour) // or the clock has jumped
		b.writes("later")
		b.has(times[180], "180")
	})
}

func TestWhatAnIdleOrRemovedBotHadExpires(t *testing.T) {
	for name, isRemoved := range map[string]bool{"idle": false, "removed": true} {
		t.Run(name, func(t *testing.T) {
			onBed(t, func(b *bed) {
				deleted := b.writes("deleted")
				last := b.writes("last")
				if isRemoved {
					b.Note(3, time.Now().UnixMilli(), nil)
				}
				for range 73 {
					b.Flush()
					time.Sleep(time.Hour)
				}
				b.has(deleted, gap)
				if isRemoved {
					b.has(last, gap)
				} else {
					b.has(last, "last")
				}
			})
		})
	}
}

func TestARemovedBotsHistoryExpiresOnANodeThatRestartsDaily(t *testing.T) {
	onBed(t, func(b *bed) {
		last := b.writes("last")
		for day := range uint64(4) {
			b.open()
			b.Note(2+day, time.Now().UnixMilli(), nil)
			if day <= 2 {
				b.has(last, "last")
			}
			time.Sleep(24*time.Hour - time.Minute)
		}
		b.has(last, gap)
	})
}

func TestARewriteOfLargeFilesIsWrittenWithinItsSecond(t *testing.T) {
	onBed(t, func(b *bed) {
		first := b.writes(noise(1, leastPatchBytes+1))
		rewrite := b.commit(noise(2, leastPatchBytes+1))
		b.apply(b.log[1:])
		b.write(rewrite.UnixMilli())
		if segments := len(b.tracks["bot"].segments); segments != 2 {
			t.Errorf("there are %d segments, want one for each version", segments)
		}
		if b.textAt(first) != noise(1, leastPatchBytes+1) || b.textAt(rewrite) != noise(2, leastPatchBytes+1) {
			t.Error("the history has other files")
		}
	})
}

func TestTheHistoryGivesWayOnALowDisk(t *testing.T) {
	onBed(t, func(b *bed) {
		const size = 100_000
		old := b.writes(noise(1, size))
		time.Sleep(testReach / 2)
		b.writes(noise(1, size))
		newer := b.writes(noise(1, size) + "more")
		b.spare = size * 3 / 2
		b.has(old, gap)
		b.has(newer, noise(1, size)+"more")

		b.spare = 0
		full := b.writes("not recorded")
		b.has(newer, gap)
		b.has(full, gap)

		b.spare = size
		time.Sleep(retryAfter)
		b.has(full, "not recorded")
	})
}

func TestASlowDiskCostsAGapAndNoMemory(t *testing.T) {
	onBed(t, func(b *bed) {
		v := Version{Set: withFile(make([]byte, 8<<20)), Bot: "bot"}
		other := withFile(bytes.Repeat([]byte{1}, 8<<20))
		start := time.Now()
		for i := range 30 {
			v.Set, other = other, v.Set
			v.Rev++
			b.Note(v.Rev, start.UnixMilli()+1000*int64(i), []Version{v})
		}
		if count := len(b.queue.lines["bot"].waiting); count > maxWaitingBytes>>23+2 {
			b.Errorf("%d versions of 8 MiB wait", count)
		}
		b.has(start.Add(time.Second), string(make([]byte, 8<<20)))
		b.has(start.Add(20*time.Second), gap)
		b.has(start.Add(29*time.Second), string(v.Set.Contents("a").Bytes()))
	})
}

func TestAStreamFitsOnlyItsOwnBase(t *testing.T) {
	base := Version{Set: withFile([]byte(noise(1, 50_000)))}
	next := Version{Set: withFile([]byte(noise(1, 50_000) + "more"))}
	var stream bytes.Buffer
	if err := Write(&stream, &base, &next); err != nil {
		t.Fatal(err)
	}
	other := Version{Set: withFile([]byte(noise(2, 50_000)))}
	if _, err := Read(&stream, other, nil); !errors.Is(err, ErrDamaged) {
		t.Errorf("got %v, want ErrDamaged", err)
	}
}
