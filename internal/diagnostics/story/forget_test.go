package story

import (
	"bytes"
	"encoding/binary"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/botnode/botnode/internal/storage/recordfile"
)

// stored counts a user's records in the files, without the index.
func stored(t *testing.T, o Options, of Subject) (n int) {
	t.Helper()
	names, _ := o.Folder.Names()
	for _, name := range names {
		f, err := o.Folder.Open(name)
		if err != nil {
			t.Fatal(err)
		}
		r := &reader{File: f, cipher: o.Cipher}
		blocks, _ := r.walk()
		for _, at := range blocks {
			block, _ := r.block(at.frameRef)
			n += bytes.Count(block, binary.BigEndian.AppendUint64(nil, uint64(of.User|of.Guild)))
		}
		f.Close()
	}
	return n
}

func TestForget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := optionsOf(recordfile.Dir(t.TempDir()))
		s := Open(o)
		minutes(s, 90) // a finished segment and a current one
		user, guild := Subject{User: firstUser + 1}, Subject{Guild: firstGuild}
		if n := stored(t, o, user); n != 9 {
			t.Fatalf("%d records are stored", n)
		}
		s.Record(arrival(message(91))) // in the queue
		for _, step := range []struct {
			of   Subject
			want int
		}{{user, 10}, {user, 0}, {guild, 27}} {
			n, err := s.Forget(t.Context(), step.of)
			if s.flush(); n != step.want || err != nil || stored(t, o, step.of) != 0 {
				t.Errorf("%+v: %d removed (%v), %d left", step.of, n, err, stored(t, o, step.of))
			}
		}
		if _, err := s.Forget(t.Context(), Subject{}); err == nil {
			t.Error("nobody's records were forgotten")
		}
		s.Record(answered(message(92)))
		s.Close()
		s = again(o)
		expect(t, find(t, s, Query{User: firstUser + 2}), 92, 82, 62, 52, 32, 22, 2)
		if res := find(t, s, Query{Limit: 100, Since: time.Now().Add(-time.Minute * 59)}); len(res.Gaps) > 0 {
			t.Errorf("gaps: %+v", res.Gaps)
		}
	})
}

func TestForgetOnAFullDiskDropsTheSegment(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		folder := new(watched)
		s := Open(optionsOf(folder))
		at := minutes(s, 2)
		folder.full.Store(true)
		if n, err := s.Forget(t.Context(), Subject{User: firstUser + 1}); n != 1 || err != nil {
			t.Errorf("%d removed: %v", n, err)
		}
		expect(t, find(t, s, Query{}))
		expectGaps(t, s, at[1], WriteFailed)
	})
}

func TestForgetAmidRecordsAndSearches(t *testing.T) {
	s := running(t, Open(optionsOf(new(recordfile.Memory))))
	var wg sync.WaitGroup
	wg.Go(func() {
		for range 30 {
			if _, err := s.Forget(t.Context(), Subject{User: firstUser}); err != nil {
				t.Error(err)
			}
		}
	})
	for pos := 1; pos < 300; pos += 10 {
		s.Record(answered(message(pos - 1)))
		s.Record(answered(message(pos)))
		if n := len(find(t, s, Query{User: firstUser + 1, Limit: 100}).Records); n != pos/10+1 {
			t.Errorf("%d records after position %d", n, pos)
		}
	}
	wg.Wait()
}

func TestTheFilesShowNothing(t *testing.T) {
	dir := recordfile.Dir(t.TempDir())
	o := optionsOf(dir)
	o.Text = true
	s, r := Open(o), answered(message(0))
	r.Event.Text, r.Event.Name = "a secret", "some name"
	s.Record(r)
	s.Close()
	names, _ := dir.Names()
	if len(names) != 2 {
		t.Fatalf("files: %v", names)
	}
	for _, name := range names {
		b, _ := os.ReadFile(filepath.Join(string(dir), name))
		id := binary.BigEndian.AppendUint64(nil, uint64(firstUser))
		for _, text := range []string{r.Event.Text, r.Event.Name, firstUser.String(), string(id)} {
			if bytes.Contains(b, []byte(text)) {
				t.Errorf("%s has %q", name, text)
			}
		}
	}
}

func TestARemovedBotLeavesNoStories(t *testing.T) {
	o := optionsOf(new(recordfile.Memory))
	s := Open(o)
	kept := message(100)
	kept.Bot = "music"
	s.Record(answered(kept))
	for i, step := range []struct {
		identity uint64
		left     int
	}{{0, 1}, {NoBot, 0}, {3, 1}, {3, 2}, {7, 0}} {
		s.Record(answered(message(i + 1)))
		if err := s.SetBot(t.Context(), "default", step.identity); err != nil {
			t.Fatal(err)
		}
		s.Close()
		s = again(o)
		if n := len(find(t, s, Query{Bot: "default"}).Records); n != step.left {
			t.Errorf("step %d: %d records, want %d", i, n, step.left)
		}
	}
	expect(t, find(t, s, Query{}), 100)
}
