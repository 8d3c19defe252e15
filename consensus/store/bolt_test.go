package store

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/botnode/botnode/internal/testkit/simtest"
)

// TestDamagedDatabase flips bits of a database, and cuts it off. The library, left to itself, would end the process or hang
// in some of these cases.
func TestDamagedDatabase(t *testing.T) {
	t.Parallel()
	const last = 400
	dir := simtest.Dir(t)
	s := openTest(t, dir, Bolt)
	for i := uint64(1); i <= last; i++ { // some on many pages, many on one
		e := &raft.Log{Index: i, Term: 1, Data: []byte(strings.Repeat("x", int(i*i%97*i%9000)))}
		must(t, s.Log.StoreLog(e))
	}
	must(t, errors.Join(s.Log.DeleteRange(1, 20), s.Close()))
	path := filepath.Join(dir, boltFile)
	good, err := os.ReadFile(path)
	must(t, err)
	refused, served := 0, 0
	try := func(what string, b []byte) {
		t.Helper()
		must(t, os.WriteFile(path, b, 0o600))
		s, err := Open(Options{Dir: dir})
		if err != nil {
			if refused++; !errors.Is(err, ErrDamaged) {
				t.Errorf("%s: %v", what, err)
			}
			return
		}
		served++
		for i := uint64(21); i <= last; i++ {
			var e raft.Log
			if err := s.Log.GetLog(i, &e); err != nil || len(e.Data) != int(i*i%97*i%9000) {
				t.Fatalf("%s: entry %d: %d bytes, %v", what, i, len(e.Data), err)
			}
		}
		if err := errors.Join(s.Log.StoreLog(&raft.Log{Index: last + 1, Term: 1}), s.Log.DeleteRange(last+1, last+1), s.Close()); err != nil {
			t.Errorf("%s: it can't go on: %v", what, err)
		}
	}
	for at, n := 0, 0; ; n++ { // a field without its name isn't that of the entry which was read before
		next := bytes.Index(good[at:], []byte("Term"))
		if next < 0 {
			break
		}
		if at += next + 1; n%20 == 0 {
			b := append([]byte(nil), good...)
			b[at] ^= 1
			try(fmt.Sprintf("the name of a field at byte %d", at), b)
		}
	}
	page := os.Getpagesize()
	for n := range 300 {
		at := rand.IntN(len(good))
		if n%2 == 0 { // where the library looks for the next page
			at = at/page*page + rand.IntN(64)
		}
		b := append([]byte(nil), good...)
		b[at] ^= 1 << rand.IntN(8)
		try(fmt.Sprintf("a bit of byte %d", at), b)
	}
	for range 20 {
		at := rand.IntN(len(good))
		try(fmt.Sprintf("all from byte %d on", at), good[:at])
	}
	if refused < 50 || served < 10 {
		t.Errorf("%d refused, %d served whole", refused, served)
	}
	t.Logf("%d refused, %d served whole", refused, served)
}
