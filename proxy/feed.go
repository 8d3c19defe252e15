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

const (
	// feedPage is how many entries of the journal are read in one view of the state.
	feedPage = 256
	// feedKeep and feedBytes bound the entries and the bytes that a feed buffers. A connection that is further behind
	// reads the journal itself, so a larger buffer would save little.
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

// feed reads a bot's journal, which is its committed events, once for all connections of this node, and wakes them. It
// buffers the newest entries, and a connection that lags behind that buffer reads the journal itself. The feed also
// ends the connections whose session or key is no longer valid.
type feed struct {
	s      *Server
	bot    string
	cancel context.CancelFunc
	users  int // calls of follow without a leave; guarded by Server.mu

	// Owned by run.
	checkedRev sessionsRev // the version of the sessions at which all followers were last checked
	scansEnded uint64      // the bot's ScansEnded at the last read; it changes when events have been erased

	retain atomic.Int64 // how much the journal holds, in bytes

	mu         sync.Mutex    // guards what follows
	items      []*item       // the buffer: entries with consecutive positions, up to the one before next
	bytes      int           // total size of the items' payloads
	next       uint64        // the position to read next
	generation uint64        // the state's generation that the positions belong to; a restore begins a new one
	wake       chan struct{} // closed and replaced when the buffer changes
	followers  map[*follower]struct{}
}

// sessionsRev is a version of all clients' sessions. Connections need another check only when it changes.
type sessionsRev struct{ generation, rev uint64 }

// follower is a connection as its feed sees it. It serves its session for as long as the state allows.
type follower struct {
	sid        string
	attach     uint64        // the session's Attach when this connection got it; a later connection changes it
	key        [32]byte      // the hash of its client key
	generation uint64        // the generation that its positions belong to
	end        func(*ending) // tells the connection to end
	// ended is why the connection must stop. The feed sets it before it buffers any event that was committed later,
	// and the connection checks it after each read from the feed. So the connection sends no such event.
	ended atomic.Pointer[ending]
}

// finish ends the follower's session or connection.
func (w *follower) finish(e *ending) {
	e.onlyFor = w
	w.ended.Store(e)
	w.end(e)
}

// follow returns the bot's feed, and starts it if needed. The caller has to call leave when it is done with the feed.
func (s *Server) follow(bot string) *feed {
	s.mu.Lock()
	defer s.mu.Unlock()
	f := s.feeds[bot]
	if f == nil {
		ctx, cancel := context.WithCancel(s.ctx)
		f = &feed{s: s, bot: bot, cancel: cancel, wake: make(chan struct{}), followers: make(map[*follower]struct{})}
		s.o.Backend.View(func(st *fsm.State) {
			f.checkedRev = sessionsRev{st.Generation, st.ClientsRev()}
			f.generation = st.Generation
			if b := st.Bot(bot); b != nil {
				f.next = b.LastPos + 1
				f.scansEnded = b.ScansEnded
				f.retain.Store(b.Config.RetainBytes)
			}
		})
		s.feeds[bot] = f
		s.wg.Go(func() { f.run(ctx) })
	}
	f.users++
	return f
}

// leave undoes follow. The feed stops when its last user has left.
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
	now := f.checkedRev
	scans := f.scansEnded
	f.s.o.Backend.View(func(st *fsm.State) {
		now = sessionsRev{st.Generation, st.ClientsRev()}
		b := st.Bot(f.bot)
		if b == nil {
			return
		}
		last = b.LastPos
		scans = b.ScansEnded
		f.retain.Store(b.Config.RetainBytes)
		replaced = now.generation != f.checkedRev.generation || last+1 < next
		if last >= next && !replaced {
			entries = page(b, next)
		}
	})
	nextWasDropped := last >= next && len(entries) == 0 // the journal no longer has the entries to read
	if replaced || nextWasDropped {
		f.restart(last+1, now.generation)
	} else if scans != f.scansEnded { // the buffer may still have data that was erased from the journal
		f.restart(next, now.generation)
	}
	f.scansEnded = scans
	if now != f.checkedRev || replaced {
		f.endStale(replaced)
		f.checkedRev = now
	}
	return f.appendEntries(entries)
}

// restart empties the buffer, whose positions or entries are no longer valid, and goes on at the position next.
func (f *feed) restart(next, generation uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.items = nil
	f.bytes = 0
	f.next = next
	f.generation = generation
	f.broadcast()
}

// endStale ends the connections that must stop, or with rewound, which means that positions have gone back, all of
// them. It runs only when the sessions have changed or the state was replaced. So a connection that is added later has
// to check itself, which storedSession.start does.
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
				ends[w] = invalidSession()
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
		return invalidSession()
	}
	if k, ok := b.ClientKeyOf(w.key); !ok || !k.Rights.Has(fsm.RightEvents) {
		return closing(discord.CloseAuthenticationFailed,
			`the client key was revoked, or no longer has the "events" right`)
	}
	switch cs, ok := b.ClientSession(w.sid); {
	case !ok:
		return invalidSession()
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

// appendEntries appends entries to the buffer, and wakes the connections. It reports whether the page was full.
func (f *feed) appendEntries(entries []*fsm.Entry) (more bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(entries) == 0 {
		return false
	}
	for _, e := range entries {
		if e.Pos != f.next {
			// Entries are missing, so the buffer begins anew. A connection that needs them finds out in readJournal.
			f.items = nil
			f.bytes = 0
		}
		f.items = append(f.items, &item{Entry: e})
		f.bytes += len(e.Raw)
		f.next = e.Pos + 1
	}
	f.trim()
	f.broadcast()
	return len(entries) == feedPage
}

// trim drops the oldest items once the buffer exceeds one of its bounds, until it is within half of both.
func (f *feed) trim() {
	if len(f.items) <= feedKeep && f.bytes <= feedBytes {
		return
	}
	from := 0
	bytes := f.bytes
	for from < len(f.items) {
		isSmallEnough := len(f.items)-from <= feedKeep/2 && bytes <= feedBytes/2
		if isSmallEnough {
			break
		}
		bytes -= len(f.items[from].Raw)
		from++
	}
	// The items are copied to a new array, because connections still read parts of the old one.
	f.items = append([]*item(nil), f.items[from:]...)
	f.bytes = bytes
}

// broadcast wakes the connections that wait for the buffer to change. The lock is held.
func (f *feed) broadcast() {
	close(f.wake)
	f.wake = make(chan struct{})
}

// after returns the known entries from a position on, and a channel that is closed when there are more.
// lost means that the journal has dropped the position, or that the position is of an older generation.
func (f *feed) after(w *follower, next uint64) (items []*item, wake <-chan struct{}, lost bool) {
	f.mu.Lock()
	items = f.items
	wake = f.wake
	behind := next < f.next
	if w.generation != f.generation {
		f.mu.Unlock()
		return nil, wake, w.generation < f.generation // if the follower's is newer, the feed is about to catch up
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
	items, lost = f.readJournal(w, next)
	return items, wake, lost
}

// readJournal reads the journal for one connection that lags behind the buffer. It first checks whether the connection
// must stop, since the state may be ahead of the feed's last check.
func (f *feed) readJournal(w *follower, next uint64) (items []*item, lost bool) {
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
