package proxy

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

// The sizes of a feed: the entries read in one View, and the entries and bytes buffered for all connections. A
// connection that is further behind reads the journal itself, so a larger buffer would save little.
const (
	feedPage  = 256
	feedKeep  = 4096
	feedBytes = 4 << 20
)

// deflation caches a body's zlib and zstd forms, each computed once for all connections.
type deflation struct {
	zlib sync.Once
	z    []byte
	err  error

	zstd   sync.Once
	blocks []byte
}

// item is a journal entry with its shared compressed forms.
type item struct {
	*fsm.Entry
	deflation deflation
}

// feed reads a bot's journal once for all connections of this node, and wakes them. A connection that lags
// behind the feed's buffer reads the journal itself.
type feed struct {
	s      *Server
	bot    string
	cancel context.CancelFunc
	users  int // guarded by Server.mu

	judged sessionsRev // owned by run: the version at which all followers were last checked

	scans uint64 // owned by run: the bot's ScansEnded at the last read

	retain atomic.Int64 // how much the journal holds, in bytes

	mu         sync.Mutex // guards what follows
	items      []*item    // consecutive; the last one is before next
	bytes      int        // total size of the items' payloads
	next       uint64     // the position to read next
	generation uint64     // the generation that the positions belong to
	wake       chan struct{}
	followers  map[*follower]struct{}
}

// sessionsRev is a version of all clients' sessions. Connections need another check only when it changes.
type sessionsRev struct{ generation, rev uint64 }

// follower is a connection that serves a session for as long as the state allows.
type follower struct {
	sid        string
	attach     uint64
	key        [32]byte // the hash of its client key
	generation uint64   // the generation that its positions belong to
	end        func(*ending)
	// ended is why the connection must stop. The feed sets it before it offers any later commit, and the
	// connection checks it after each read from the feed.
	ended atomic.Pointer[ending]
}

// finish ends the follower's session or connection.
func (w *follower) finish(e *ending) {
	e.of = w
	w.ended.Store(e)
	w.end(e)
}

// follow returns the bot's feed; leave releases it.
func (s *Server) follow(bot string) *feed {
	s.mu.Lock()
	defer s.mu.Unlock()
	f := s.feeds[bot]
	if f == nil {
		ctx, cancel := context.WithCancel(s.ctx)
		f = &feed{s: s, bot: bot, cancel: cancel, wake: make(chan struct{}), followers: make(map[*follower]struct{})}
		s.o.Backend.View(func(st *fsm.State) {
			f.judged = sessionsRev{st.Generation, st.ClientsRev()}
			f.generation = st.Generation
			if b := st.Bot(bot); b != nil {
				f.next = b.LastPos + 1
				f.scans = b.ScansEnded
				f.retain.Store(b.Config.RetainBytes)
			}
		})
		s.feeds[bot] = f
		s.wg.Go(func() { f.run(ctx) })
	}
	f.users++
	return f
}

func (s *Server) leave(f *feed) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f.users--
	if f.users == 0 {
		f.cancel()
		delete(s.feeds, f.bot)
	}
}

func (f *feed) add(w *follower) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.followers[w] = struct{}{}
}

func (f *feed) remove(w *follower) {
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.followers, w)
}

// run reads the journal until ctx ends.
func (f *feed) run(ctx context.Context) {
	for {
		changed := f.s.o.Backend.Changed() // before the read, so that no change is missed
		for again := true; again; {
			if ctx.Err() != nil {
				return
			}
			again = f.read()
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// read reads the next page and ends the followers that must stop. It reports whether there may be more.
func (f *feed) read() bool {
	f.mu.Lock()
	next := f.next
	f.mu.Unlock()
	var entries []*fsm.Entry
	last := next - 1
	replaced := false // the state was replaced, so old positions are meaningless
	now := f.judged
	scans := f.scans
	f.s.o.Backend.View(func(st *fsm.State) {
		now = sessionsRev{st.Generation, st.ClientsRev()}
		b := st.Bot(f.bot)
		if b == nil {
			return
		}
		last = b.LastPos
		scans = b.ScansEnded
		f.retain.Store(b.Config.RetainBytes)
		replaced = now.generation != f.judged.generation || last+1 < next
		if last >= next && !replaced {
			entries = page(b, next)
		}
	})
	if replaced || last >= next && len(entries) == 0 {
		f.restart(last+1, now.generation)
	} else if scans != f.scans { // the buffer may have what the journal has erased
		f.restart(next, now.generation)
	}
	f.scans = scans
	if now != f.judged || replaced {
		f.endStale(replaced)
		f.judged = now
	}
	return f.take(entries)
}

// restart drops the buffer, whose positions or entries belong to another state.
func (f *feed) restart(next, generation uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.items = nil
	f.bytes = 0
	f.next = next
	f.generation = generation
	f.broadcast()
}

// endStale ends the connections that must stop; all of them if positions went back. It runs only when the
// sessions have changed or the state was replaced, so a later connection checks itself (conn.start).
func (f *feed) endStale(rewound bool) {
	f.mu.Lock()
	watched := slices.Collect(maps.Keys(f.followers))
	f.mu.Unlock()
	ends := make(map[*follower]*ending)
	f.s.o.Backend.View(func(st *fsm.State) {
		for _, w := range watched {
			if e := w.stopReason(st, f.bot); e != nil {
				ends[w] = e
			} else if rewound {
				ends[w] = invalid()
			}
		}
	})
	for w, e := range ends {
		w.finish(e)
	}
}

// stopReason returns why a connection must stop, or nil.
func (w *follower) stopReason(st *fsm.State, bot string) *ending {
	if st.Removed(bot) {
		return closing(discord.CloseAuthenticationFailed, "the bot and its client keys were removed")
	}
	b := st.Bot(bot)
	if b == nil || st.Generation != w.generation {
		return invalid()
	}
	if k, ok := b.ClientKeyOf(w.key); !ok || !k.Rights.Has(fsm.RightEvents) {
		return closing(discord.CloseAuthenticationFailed,
			`the client key was revoked, or no longer has the "events" right`)
	}
	switch cs, ok := b.ClientSession(w.sid); {
	case !ok:
		return invalid()
	case cs.Attach != w.attach:
		return dropped("the session was resumed on another connection")
	}
	return nil
}

// page returns at most feedPage entries from a position on. It is called inside View.
func page(b *fsm.Bot, from uint64) []*fsm.Entry {
	var entries []*fsm.Entry
	for e := range b.RetainedFrom(from) {
		entries = append(entries, e)
		if len(entries) == feedPage {
			break
		}
	}
	return entries
}

// take appends entries to the buffer.
func (f *feed) take(entries []*fsm.Entry) (more bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(entries) == 0 {
		return false
	}
	for _, e := range entries {
		if e.Pos != f.next {
			f.items, f.bytes = nil, 0 // a hole: lagging detects it for connections that are behind
		}
		f.items = append(f.items, &item{Entry: e})
		f.bytes += len(e.Raw)
		f.next = e.Pos + 1
	}
	f.trim()
	f.broadcast()
	return len(entries) == feedPage
}

// trim cuts the buffer to half its bounds once it exceeds them, oldest first.
func (f *feed) trim() {
	if len(f.items) <= feedKeep && f.bytes <= feedBytes {
		return
	}
	from, bytes := 0, f.bytes
	for from < len(f.items) && (len(f.items)-from > feedKeep/2 || bytes > feedBytes/2) {
		bytes -= len(f.items[from].Raw)
		from++
	}
	// Into a new array: readers hold parts of the old one.
	f.items = append([]*item(nil), f.items[from:]...)
	f.bytes = bytes
}

func (f *feed) broadcast() {
	close(f.wake)
	f.wake = make(chan struct{})
}

// after returns the known entries from a position on, and a channel that is closed when there are more.
// lost means that the journal has dropped the position, or that the position is of an older generation.
func (f *feed) after(w *follower, next uint64) (items []*item, wake <-chan struct{}, lost bool) {
	f.mu.Lock()
	items, wake, behind := f.items, f.wake, next < f.next
	if w.generation != f.generation {
		f.mu.Unlock()
		return nil, wake, w.generation < f.generation // if newer, the feed is about to catch up
	}
	if behind && len(items) > 0 && next >= items[0].Pos {
		items = items[next-items[0].Pos:]
		f.mu.Unlock()
		return items[:min(len(items), feedPage)], wake, false
	}
	f.mu.Unlock()
	if !behind {
		return nil, wake, false
	}
	items, lost = f.lagging(w, next)
	return items, wake, lost
}

// lagging reads the journal for one connection. It checks the connection first, since the state may be ahead of the
// feed.
func (f *feed) lagging(w *follower, next uint64) (items []*item, lost bool) {
	var entries []*fsm.Entry
	var over *ending
	f.s.o.Backend.View(func(st *fsm.State) {
		over = w.stopReason(st, f.bot)
		if over != nil {
			return
		}
		b := st.Bot(f.bot)
		lost = !b.HasFrom(next)
		if !lost {
			entries = page(b, next)
		}
	})
	if over != nil {
		w.finish(over)
	}
	for i, e := range entries {
		if e.Pos != next+uint64(i) {
			return items, i == 0
		}
		items = append(items, &item{Entry: e})
	}
	return items, lost
}
