package node_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"runtime/debug"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/s2"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/storage/backupfile"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/node/backup"
)

// bomb makes of a backup one that is sound as a file and goes on without end where a
// key of the store is: the item comes again and again, some bytes for 256 KiB each.
func bomb(t *testing.T, file []byte, key string, times int) []byte {
	t.Helper()
	const magic = len("BNSNAP\x00") + 1
	r, err := backupfile.NewReader(bytes.NewReader(file), nil)
	must(t, err)
	var payload, stream, out bytes.Buffer
	_, err = payload.ReadFrom(r)
	must(t, err)
	_, err = stream.ReadFrom(s2.NewReader(bytes.NewReader(payload.Bytes()[magic:])))
	must(t, err)
	at := bytes.Index(stream.Bytes(), []byte("\x07default"+string(rune(len(key)))+key)) - 3
	n, of := binary.Uvarint(stream.Bytes()[at:])
	if of != 3 {
		t.Fatalf("the item of %s isn't where it is looked for", key)
	}
	item := stream.Bytes()[at : at+of+int(n)]
	packed := bytes.NewBuffer(slices.Clone(payload.Bytes()[:magic]))
	w := s2.NewWriter(packed, s2.WriterConcurrency(1))
	_, err = w.Write(stream.Bytes()[:at])
	must(t, err)
	must(t, w.Flush())
	before := packed.Len()
	_, err = w.Write(item)
	must(t, err)
	must(t, w.Flush())
	again := bytes.Repeat(packed.Bytes()[before:], times-1)
	to, err := backupfile.NewWriter(&out, r.Header, backupfile.Seal{})
	must(t, err)
	_, err = to.Write(append(packed.Bytes(), again...))
	must(t, err)
	must(t, to.Close())
	return out.Bytes()
}

// TestBombIsRefused: a file of some megabytes that unpacks to many gigabytes takes a node
// neither its memory nor its time; what it refuses changes nothing.
func TestBombIsRefused(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		l, ctx := cluster(t, "joe")
		// a single byte unpacks more slowly
		must(t, l.PutKV(ctx, "bomb", bytes.Repeat([]byte("thirty-two bytes that come again"), 8<<10)))
		file := save(t, ctx, l.Node("joe"))
		bad := bomb(t, file, "bomb", 64<<10)
		t.Logf("%d KiB that unpack to 16 GiB", len(bad)>>10)

		defer debug.SetMemoryLimit(debug.SetMemoryLimit(256 << 20)) // as GOMEMLIMIT does
		_, err := restore(ctx, l.Node("joe"), bad, api.RestoreOptions{})
		if !errors.Is(err, errs.ErrRefused) || !strings.Contains(err.Error(), "256 MiB of memory") ||
			errs.Hint(err) == "" {
			t.Errorf("%v (%s)", err, errs.Hint(err))
		}
		if _, err := backup.Read(bytes.NewReader(bad), nil); !errors.Is(err, errs.ErrRefused) {
			t.Errorf("inspected: %v", err)
		}
		if got := stored(t, l, "bomb").Value; len(got) != 256<<10 {
			t.Errorf("%d bytes are left", len(got))
		}
		_, err = restore(ctx, l.Node("joe"), file, api.RestoreOptions{})
		must(t, err)
	})
}
