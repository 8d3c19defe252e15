package story

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"github.com/botnode/botnode/internal/storage/recordfile"
)

// minutes writes the positions from 1 to n, each in a block of its own, and returns their times.
func minutes(s *Store, n int) (at []time.Time) {
	for pos := 1; pos <= n; pos++ {
		time.Sleep(time.Minute)
		at = append(at, time.Now())
		s.Record(answered(message(pos)))
		s.flush()
	}
	return at
}

func TestAKilledNodeSaysWhatItMayLack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := optionsOf(recordfile.Dir(t.TempDir()))
		s := Open(o)
		at := minutes(s, 2)
		time.Sleep(time.Minute)
		lost := message(3)
		s.Record(answered(lost))
		s.Abandon()
		for range 2 { // the gap outlasts the next start
			time.Sleep(time.Minute)
			s = again(o)
			expect(t, find(t, s, Query{}), 2, 1)
			expectGaps(t, s, at[0])
			expectGaps(t, s, lost.At, Killed)
			s.Close()
		}
	})
}

// TestNoDamageIsSilent cuts a file at many lengths and changes many of its bytes. Each record is then found, or in a
// gap.
func TestNoDamageIsSilent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		folder := new(recordfile.Memory)
		o := optionsOf(folder)
		s := Open(o)
		at := minutes(s, 3)
		name, blocks := s.segments[0].name, int(s.segments[0].size)
		killed := folder.Clone()
		s.Close()
		check := func(from *recordfile.Memory, content []byte, least int) {
			t.Helper()
			damaged := from.Clone()
			_ = damaged.Replace(name, content)
			o.Folder = damaged
			s, found := again(o), 0
			for i := range at {
				res := find(t, s, Query{Message: message(i + 1).Message, Since: at[i], Until: at[i]})
				if found += len(res.Records); len(res.Records)+len(res.Gaps) == 0 {
					t.Fatalf("record %d is missing, and in no gap", i+1)
				}
			}
			if s.Record(answered(message(4))); found < least || len(find(t, s, Query{Pos: 4}).Records) != 1 {
				t.Fatalf("%d records are left, want %d and a new one", found, least)
			}
		}
		for _, from := range []*recordfile.Memory{killed, folder} {
			whole := contentOf(from, name)
			for i := range whole {
				if i > blocks && i < len(whole)-400 && i%97 != 0 || i%3 != 0 {
					continue
				}
				check(from, slices.Clone(whole[:i]), min(i*3/(blocks+9), 3))
				changed := slices.Clone(whole)
				changed[i] ^= 0x10
				check(from, changed, min(i*3/(blocks+9), 3))
			}
		}
	})
}

func TestLostFilesAndKeys(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*Options, *recordfile.Memory)
		left   []uint64
		gaps   []Cause
	}{
		"another key": {
			func(o *Options, m *recordfile.Memory) { o.Cipher = optionsOf(m).Cipher }, nil, []Cause{Damaged},
		},
		"bad state": {
			func(_ *Options, m *recordfile.Memory) { _ = m.Replace(stateFile, nil) }, []uint64{1}, []Cause{Damaged},
		},
		"no folder":  {func(_ *Options, m *recordfile.Memory) { _ = m.Clear() }, nil, []Cause{Off}},
		"no cluster": {func(o *Options, _ *recordfile.Memory) { o.Ran = time.Time{} }, nil, nil},
		"a version without stories has run": {
			func(o *Options, _ *recordfile.Memory) { o.Ran = time.Now().Add(time.Second) }, []uint64{1}, []Cause{Off},
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				folder := new(recordfile.Memory)
				o := optionsOf(folder)
				s := Open(o)
				o.Ran = minutes(s, 1)[0]
				s.Close()
				tt.change(&o, folder)
				s = Open(o)
				expect(t, find(t, s, Query{}), tt.left...)
				expectGaps(t, s, time.Now(), tt.gaps...)
			})
		})
	}
}

func TestAFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		folder := new(watched)
		o := optionsOf(folder)
		core, logged := observer.New(zap.WarnLevel)
		o.Log = zap.New(core)
		s := Open(o)
		s.Record(answered(message(10)))
		s.flush()
		folder.full.Store(true)
		at := minutes(s, 3)
		expectGaps(t, s, at[1], WriteFailed)
		folder.full.Store(false)
		time.Sleep(time.Minute)
		s.Record(answered(message(11)))
		s.Close()
		s = again(o)
		expect(t, find(t, s, Query{}), 11, 10)
		expectGaps(t, s, at[1], WriteFailed)
		if logged.Len() != 1 {
			t.Errorf("logged: %v", logged.All())
		}
	})
}

func TestAFolderThatCantBeMade(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	s, ev := Open(optionsOf(recordfile.Dir(filepath.Join(path, "stories")))), message(1)
	s.Record(answered(ev))
	expectGaps(t, s, ev.At, WriteFailed)
	s.Close()
}

func TestRecordDoesntWaitForTheDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, r := Open(optionsOf(new(recordfile.Memory))), answered(message(1))
		r.Runs[0].Err = string(make([]byte, maxText))
		s.mu.Lock() // as a write that hangs
		for range maxQueue / maxText {
			s.Record(r)
		}
		s.Record(answered(message(2)))
		s.mu.Unlock()
		expect(t, find(t, s, Query{Pos: 2}))
		time.Sleep(time.Minute)
		s.Record(answered(message(3)))
		expect(t, find(t, s, Query{Pos: 3}), 3)
		if gaps := find(t, s, Query{Pos: 2, Since: r.Event.At}).Gaps; len(gaps) != 1 || gaps[0].Cause != Overflow {
			t.Errorf("gaps: %+v", gaps)
		}
	})
}
