package botlog

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/storage/datakey"
	"github.com/botnode/botnode/internal/storage/recordfile"
)

func optionsOf(f recordfile.Folder) Options {
	return Options{Limits: DefaultLimits(), Folder: f, Cipher: datakey.New().AEAD("logs"), Log: zap.NewNop()}
}

func add(s *Store, texts ...string) {
	for _, text := range texts {
		s.Add(Line{Bot: "bot", Kind: "stdout", Text: text})
	}
}

// texts reads all pages of a query.
func texts(t *testing.T, s *Store, q Query) (all []string) {
	t.Helper()
	q.Bot = "bot"
	for {
		res, err := s.Search(t.Context(), q)
		if err != nil {
			t.Fatal(err)
		}
		for _, l := range res.Lines {
			all = append(all, l.Text)
		}
		if !res.More {
			return all
		}
		q.After = res.Through
	}
}

func want(t *testing.T, got []string, lines ...string) {
	t.Helper()
	if !slices.Equal(got, lines) {
		t.Errorf("got %d lines, want %d: %.500s", len(got), len(lines), fmt.Sprintf("%q", got))
	}
}

// contents returns the bytes of all files, joined.
func contents(f recordfile.Folder) (all []byte) {
	names, _ := f.Names()
	for _, name := range names {
		file, _ := f.Open(name)
		b := make([]byte, file.Size)
		_, _ = file.ReadAt(b, 0)
		file.Close()
		all = append(all, b...)
	}
	return all
}

func TestLinesAreEncryptedAndSurviveARestart(t *testing.T) {
	t.Parallel()
	o := optionsOf(recordfile.Dir(t.TempDir()))
	s := Open(o)
	add(s, "a private text", "")
	s.Add(Line{Bot: "other", Text: "of another bot"}, Line{Bot: "bot", Event: 7, Text: "of a listener"})
	s.Close()
	if bytes.Contains(contents(o.Folder), []byte("private")) {
		t.Error("the files aren't encrypted")
	}
	s = Open(o)
	add(s, "later")
	want(t, texts(t, s, Query{}), "a private text", "", "later")
	want(t, texts(t, s, Query{Grep: "^l"}), "later")
	want(t, texts(t, s, Query{Events: []uint64{7}}), "of a listener")

	o.Cipher = optionsOf(nil).Cipher
	if res, _ := Open(o).Search(t.Context(), Query{Bot: "bot"}); !res.Damaged || len(res.Lines) > 0 {
		t.Errorf("with another key: %+v", res)
	}
}

func TestAPatternSeesThePrefixOfBotnodesOwnLines(t *testing.T) {
	t.Parallel()
	s := Open(optionsOf(new(recordfile.Memory)))
	add(s, "started by the program")
	s.Add(Line{Kind: "stderr", Text: "started badly"}, Line{Kind: "start", Text: "started"})
	want(t, texts(t, s, Query{Grep: "botnode:"}), "started")
	want(t, texts(t, s, Query{Grep: "^botnode: start"}), "started")
	want(t, texts(t, s, Query{Grep: "^started$"}), "started")
}

func TestPagesHaveEachLineOnce(t *testing.T) {
	t.Parallel()
	o := optionsOf(new(recordfile.Memory))
	s := Open(o)
	var all []string
	for i := range 5000 {
		all = append(all, fmt.Sprint(i, strings.Repeat(" ", i%3*50)))
		add(s, all[i])
		if i%100 == 0 { // begins a segment
			s.Close()
			s = Open(o)
		}
	}
	want(t, texts(t, s, Query{}), all...)
	want(t, texts(t, s, Query{Grep: "^4998$"}), "4998")
	res, _ := s.Search(t.Context(), Query{Bot: "bot", Last: 150})
	want(t, texts(t, s, Query{After: slices.Min(res.Times) - 1}), all[len(all)-150:]...)
}

func TestLimits(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		o := optionsOf(new(recordfile.Memory))
		o.Limits = Limits{Keep: 24 * time.Hour, Bytes: 1 << 20}
		s := Open(o)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go s.Run(ctx)
		for range 300 {
			add(s, strings.Repeat("x", 10<<10))
		}
		time.Sleep(12 * time.Hour)
		if size := len(contents(o.Folder)); size > 1<<20 || size < 800<<10 {
			t.Errorf("the files have %d bytes", size)
		}
		add(s, "younger")
		time.Sleep(12*time.Hour + time.Minute)
		if size := len(contents(o.Folder)); size > 100 {
			t.Errorf("the files have %d bytes after their time", size)
		}
		want(t, texts(t, s, Query{}), "younger")
		s.Expire(time.Now())
		want(t, texts(t, s, Query{}))
	})
}

func TestErase(t *testing.T) {
	t.Parallel()
	s := Open(optionsOf(new(recordfile.Memory)))
	erase := func() {
		if err := s.Erase(); err != nil {
			t.Fatal(err)
		}
	}
	erase()
	want(t, texts(t, s, Query{}))
	add(s, "written")
	s.flush()
	add(s, "waiting")
	erase()
	add(s, "later")
	want(t, texts(t, s, Query{}), "`botnode forget` has erased the earlier lines of this node", "later")
}

// failing is a folder whose disk can be full.
type failing struct {
	recordfile.Memory
	full bool
}

func (f *failing) Write(name string, offset int64, b []byte) error {
	if f.full {
		return errors.New("no space left on device")
	}
	return f.Memory.Write(name, offset, b)
}

func (f *failing) Free() int64 {
	if f.full {
		return 0
	}
	return f.Memory.Free()
}

func TestLostLinesAreCounted(t *testing.T) {
	t.Parallel()
	disk := new(failing)
	s := Open(optionsOf(disk))
	add(s, "before")
	s.flush()
	disk.full = true
	add(s, "a", "b", "c")
	s.flush()
	if r, err := s.Search(t.Context(), Query{}); err != nil || !r.CannotWrite {
		t.Errorf("the reader isn't told of the full disk: %+v, %v", r, err)
	}
	disk.full = false
	want(t, texts(t, s, Query{}), "before", "lost 3 lines, because the node's disk was too slow or has failed")
}

func TestAFileThatIsCutOrDamaged(t *testing.T) {
	t.Parallel()
	o := optionsOf(new(recordfile.Memory))
	s := Open(o)
	written := []string{"one", "two", "three"}
	for _, text := range written {
		add(s, text)
		s.flush()
	}
	name := s.segments[0].name()
	whole := contents(o.Folder)
	for i := range whole {
		flipped := slices.Clone(whole)
		flipped[i] ^= 0x40
		for _, content := range [][]byte{whole[:i], flipped} {
			_ = o.Folder.Clear()
			_ = o.Folder.Replace(name, content)
			s = Open(o)
			add(s, "new")
			got := texts(t, s, Query{})
			unknown := slices.DeleteFunc(got, func(text string) bool { return slices.Contains(written, text) })
			want(t, unknown, "new")
		}
	}
}

func TestRandomContentIsSurvived(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	line := Line{At: 1 << 60, Bot: "bot", Kind: "stderr", Host: "host", PID: 5, Release: 2, Event: 9, Text: "text"}
	var got Line
	eachLine(appendLine(nil, &line), func(l Line) { got = l })
	if !reflect.DeepEqual(got, line) {
		t.Errorf("got %+v", got)
	}
	for range 5000 {
		content := appendLine(appendLine(nil, &line), &line)
		content[random.IntN(len(content))] = byte(random.Uint32())
		eachLine(content[:random.IntN(len(content))], func(Line) {})
	}
}

func TestAnEventHasFewLines(t *testing.T) {
	t.Parallel()
	s := Open(optionsOf(new(recordfile.Memory)))
	for range 2 * eventLines {
		s.Add(Line{Bot: "bot", Kind: "stdout", Event: 1, Text: strings.Repeat("é", eventLineBytes)})
	}
	res, _ := s.Search(t.Context(), Query{Bot: "bot", Events: []uint64{1}})
	if len(res.Lines) != eventLines+1 {
		t.Fatalf("got %d lines", len(res.Lines))
	}
	if len(res.Lines[0].Text) != eventLineBytes+len("...") || res.Lines[eventLines].Kind != Dropped {
		t.Errorf("got %+v", res.Lines)
	}
}

func TestHarmless(t *testing.T) {
	t.Parallel()
	for text, clean := range map[string]string{
		"a\tb ⚠️ 👩\u200d💻":          "a\tb ⚠️ 👩\u200d💻",
		"\x1b[31mred\x1b[2A\x1b[0m": "red",
		"a\rb\nc\bd":                "a�b�c�d",
		"\x1b]0;title\a\u009b2J":    "�]0;title��2J",
		"a\u202eb\u2028c\xff":       "a�b�c�",
	} {
		if got := Harmless(WithoutColours(text)); got != clean {
			t.Errorf("%q becomes %q, want %q", text, got, clean)
		}
	}
}
