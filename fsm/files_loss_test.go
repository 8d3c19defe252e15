package fsm

import (
	"bytes"
	"encoding/binary"
	"errors"
	"runtime"
	"slices"
	"testing"

	"github.com/klauspost/compress/s2"
)

func TestFirstFilesComeFromTheNodeThatRanTheWorker(t *testing.T) {
	for name, begin := range map[string]func(*bench){
		"it restarts to get the flag": func(b *bench) {
			b.must(setUp(joe, WorkerSetup{}), offer(1, joe), raise(1, CopyReady))
			b.must(setUp(mike, WorkerSetup{Paths: dataPaths}))
		},
		"it dies in its first cut": func(b *bench) {
			b.must(setUp(joe, WorkerSetup{Paths: dataPaths, HasFiles: true}), offer(1, joe), b.claim(joe, 11, ""))
			b.must(setUp(mike, WorkerSetup{Paths: dataPaths, HasFiles: true}))
		},
	} {
		t.Run(name, func(t *testing.T) {
			away := func() *bench {
				b := workerBench(t, "")
				begin(b)
				b.must(offer(2, mike), &Down{Node: joe})
				b.wantStarted("")
				return b
			}
			b, again := away(), NodeRef{ID: joe.ID, Inc: joe.Inc + 1}
			b.must(&Up{Node: again}, setUp(again, WorkerSetup{Paths: dataPaths}), offer(3, again))
			b.wantStarted("3 starting")
			b = away()
			b.must(&ResetFiles{Bot: testBot, Rev: b.bot().Files.Rev})
			b.wantStarted("2 starting")
		})
	}
}

// The files' node may have been a follower, which learns of a commit before it has the entry.
func TestRecoveryKeepsTheClaim(t *testing.T) {
	b := filesBench(t)
	before := b.bot().Files
	b.Renew(Renewal{Generation: b.state.Generation + 1, Members: []string{joe.ID}, Alone: true})
	if now := b.bot().Files; now.Claim != before.Claim || now.Rev != before.Rev {
		t.Errorf("claim %d at revision %d", now.Claim, now.Rev)
	}
}

func TestRoomForPatchesThatCopy(t *testing.T) {
	const mebibyte, create, literal, copied = 1 << 20, "\x02\x01a\x00", 4, 5
	stream := unpacked(t, filesBench(t).snapshot())
	head := reader{b: stream[1:]}
	head.bytes()
	head.bytes()
	out := writer{b: stream[:len(stream)-len(head.b)+1]}
	counting := make([]byte, mebibyte)
	for i := range counting {
		counting[i] = byte(i)
	}
	for i, patch := range [][]byte{
		append(binary.AppendUvarint([]byte{literal}, mebibyte), counting...),
		bytes.Repeat(binary.AppendUvarint([]byte{copied, 0}, mebibyte), 256), // these share their blocks
		binary.AppendUvarint([]byte{copied, 1}, 255*mebibyte),                // this can't
	} {
		var which writer
		which.string(testBot)
		which.uint(uint64(i))
		out.byte(sectionFiles)
		out.bytes(which.b)
		out.bytes(slices.Concat([]byte(create), patch))
		out.bytes(nil)
	}
	file := bytes.NewBufferString(snapshotMagic + "\x01")
	w := s2.NewWriter(file)
	_, _ = w.Write(out.b) // neither fails on a buffer
	_ = w.Close()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, _, err := ReadSnapshotWithin(bytes.NewReader(file.Bytes()), within(16*mebibyte))
	runtime.ReadMemStats(&after)
	if took := (after.TotalAlloc - before.TotalAlloc) / mebibyte; !errors.Is(err, errRoom) || took > 64 {
		t.Errorf("%d bytes took %d MiB: %v", file.Len(), took, err)
	}
}
