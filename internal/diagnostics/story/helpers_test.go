package story

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/storage/datakey"
	"github.com/botnode/botnode/internal/storage/recordfile"
)

// Ids of events, which look like Discord's.
const (
	firstGuild   discord.Snowflake = 1386140739522265089
	firstChannel discord.Snowflake = 1486140739522265089
	firstUser    discord.Snowflake = 1586140739522265089
	firstMessage discord.Snowflake = 1686140739522265089
)

func optionsOf(f recordfile.Folder) Options {
	return Options{
		Limits: DefaultLimits(), Folder: f, Cipher: datakey.New().AEAD("stories"), Node: "joe", Version: "v1",
		Log: zap.NewNop(),
	}
}

// again opens the store of a node that has run before.
func again(o Options) *Store {
	o.Ran = time.Unix(0, 0)
	return Open(o)
}

// running runs a store until the test ends.
func running(t *testing.T, s *Store) *Store {
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		s.Run(ctx)
	}()
	t.Cleanup(func() {
		cancel()
		<-done
	})
	return s
}

// message returns the event at a position, which one of ten users has just written in one of three guilds.
func message(pos int) Event {
	n := discord.Snowflake(pos)
	return Event{
		Bot: "default", Generation: 1, Pos: uint64(pos), Session: "session", Seq: int64(pos), At: time.Now(),
		Type: discord.EventMessageCreate, Guild: firstGuild + n%3, Channel: firstChannel + n%6, User: firstUser + n%10,
		Message: firstMessage + n,
	}
}

func arrival(ev Event) *Record {
	return &Record{Event: ev, Arrival: &Arrival{Wanted: []string{"echo"}}}
}

func answered(ev Event) *Record {
	return &Record{Event: ev, Runs: []Run{{
		Handler: "echo", Attempt: 1, Began: ev.At, End: Done,
		Requests: []Request{{Method: "POST", Route: "/channels/{id}/messages", Status: 200, Answer: true}},
	}}}
}

func find(t testing.TB, s *Store, q Query) Result {
	t.Helper()
	res, err := s.Search(t.Context(), q)
	if err != nil {
		t.Fatal(err)
	}
	return res
}

// expect checks the positions of a result's records.
func expect(t *testing.T, res Result, want ...uint64) {
	t.Helper()
	var got []uint64
	for _, r := range res.Records {
		got = append(got, r.Event.Pos)
	}
	if !slices.Equal(got, want) {
		t.Errorf("found positions %v, want %v", got, want)
	}
}

// expectGaps checks the causes of the gaps that cover a time.
func expectGaps(t *testing.T, s *Store, at time.Time, want ...Cause) {
	t.Helper()
	var got []Cause
	for _, g := range find(t, s, Query{Since: at, Until: at}).Gaps {
		got = append(got, g.Cause)
	}
	if got = slices.Compact(got); !slices.Equal(got, want) {
		t.Errorf("gaps at %v: %v, want %v", at, got, want)
	}
}

// contentOf returns a copy of a file's bytes; nil if the file is missing.
func contentOf(m *recordfile.Memory, name string) []byte {
	f, err := m.Open(name)
	if err != nil {
		return nil
	}
	b := make([]byte, f.Size)
	_, _ = f.ReadAt(b, 0)
	return b
}

// watched is a Memory that counts its uses, and can be full.
type watched struct {
	recordfile.Memory
	uses, bytesRead atomic.Int64
	full            atomic.Bool
}

var errFull = errors.New("no space left on device")

func (w *watched) Write(name string, offset int64, b []byte) error {
	if w.uses.Add(1); w.full.Load() {
		return errFull
	}
	return w.Memory.Write(name, offset, b)
}

func (w *watched) Replace(name string, b []byte) error { return w.Write(name, 0, b) }

func (w *watched) Free() int64 {
	w.uses.Add(1)
	return w.Memory.Free()
}

func (w *watched) Open(name string) (recordfile.File, error) {
	f, err := w.Memory.Open(name)
	return recordfile.File{ReaderAt: counted{f, &w.bytesRead}, Size: f.Size, Close: f.Close}, err
}

type counted struct {
	recordfile.File
	n *atomic.Int64
}

func (c counted) ReadAt(b []byte, offset int64) (int, error) {
	c.n.Add(int64(len(b)))
	return c.File.ReadAt(b, offset)
}
