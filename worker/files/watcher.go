package files

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/botnode/botnode/internal/fileset"
)

// dirty has the paths at or below which something has changed. The value says whether a file was closed or replaced.
type dirty map[string]bool

// has reports whether a path is among them, or below one.
func (d dirty) has(path string) bool {
	for ; path != "."; path = filepath.Dir(path) {
		if _, ok := d[path]; ok {
			return true
		}
	}
	return false
}

type eventKind int

const (
	written     eventKind = iota
	closed                // by a writer
	touched               // its mode or its times
	created               // as a new file
	replaced              // removed or renamed, or created as a folder
	folderMoved           // away from this name
	unwatched
	overflowed
)

type event struct {
	watch int
	name  string // in the watched folder; "" for what is watched itself
	kind  eventKind
}

// watcher knows which paths have changed. The kernel queues a write's event before the write returns, so whoever
// empties the queue knows of all earlier writes. Its methods are safe for concurrent use.
type watcher struct {
	roots   []string
	closing sync.WaitGroup // of journals

	mu        sync.Mutex                  // guards what follows; reading the queue never blocks
	queue     *queue                      // nil after close
	watches   map[int]map[string][]string // the paths that a name stands for; see watch
	dirty     dirty
	changes   uint64 // counts them
	unclosed  map[string]bool
	databases map[string]bool
	trackers  map[string]*tracker // by the database's path
	pass      uint64              // counts how often the queue was emptied
	opened    bool                // a journal was opened in this pass
}

func newWatcher(roots []string) (*watcher, error) {
	q, err := newQueue()
	return &watcher{
		roots: roots, queue: q, watches: map[int]map[string][]string{},
		dirty: dirty{}, unclosed: map[string]bool{}, databases: map[string]bool{}, trackers: map[string]*tracker{},
	}, err
}

func (w *watcher) close() {
	w.mu.Lock()
	q := w.queue
	w.queue = nil
	for _, t := range w.trackers {
		t.endTransaction()
	}
	w.mu.Unlock()
	q.close() // it takes milliseconds
	w.closing.Wait()
}

// watch has the changes of one name in a folder count for a path. Without a name, the location is the path's own.
func (w *watcher) watch(at, name, path string) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	id, err := w.queue.add(at)
	if err != nil {
		return unlessMissing(err) // the folder above reports that
	}
	if w.watches[id] == nil {
		w.watches[id] = map[string][]string{}
	}
	if names := w.watches[id]; !slices.Contains(names[name], path) {
		names[name] = append(names[name], path)
	}
	return nil
}

// count returns the number of changes so far.
func (w *watcher) count() uint64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.drain()
	return w.changes
}

// take returns the changes since the last take, and the count.
func (w *watcher) take() (dirty, uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.drain()
	paths := w.dirty
	w.dirty = dirty{}
	return paths, w.changes
}

// peek returns the changes since the last take, and leaves them for the next.
func (w *watcher) peek() dirty {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.drain()
	return maps.Clone(w.dirty)
}

func (w *watcher) mark(paths ...string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, path := range paths {
		w.note(path, touched)
	}
}

func (w *watcher) markAll() {
	for _, root := range w.roots {
		w.mark(withJournals(root)...)
	}
}

// isUnclosed reports whether a file was written since it was last closed.
func (w *watcher) isUnclosed(path string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.unclosed[path]
}

// ignoreCloses is for databases, which are opened for writing even to be read.
func (w *watcher) ignoreCloses(path string, ignore bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.databases, path)
	if ignore {
		w.databases[path] = true
	}
}

// drain makes a further pass after a journal was opened. If that doesn't find its removal, it was the right one.
func (w *watcher) drain() {
	for more := w.queue != nil; more; more = w.opened {
		w.opened = false
		w.pass++
		w.queue.read(w.handle)
	}
}

func (w *watcher) handle(e event) {
	names := w.watches[e.watch]
	switch {
	case e.kind == overflowed:
		clear(w.unclosed)
		for _, root := range w.roots {
			for _, path := range withJournals(root) {
				w.note(path, folderMoved)
			}
		}
		return
	case e.kind == unwatched:
		delete(w.watches, e.watch)
		return
	case e.name != "" && !isIgnored(e.name):
		for _, dir := range slices.Clone(names[""]) {
			w.note(dir+"/"+e.name, e.kind)
		}
	}
	for _, path := range names[e.name] {
		w.note(path, e.kind)
	}
}

func (w *watcher) note(path string, kind eventKind) {
	w.noteForTrackers(path, kind)
	switch kind {
	case written:
		w.unclosed[path] = true
	case closed:
		delete(w.unclosed, path)
		if w.databases[path] {
			return
		}
	case created, replaced:
		delete(w.unclosed, path)
		delete(w.databases, path)
	case folderMoved:
		w.unwatch(path)
	}
	w.noteChange(path, kind == closed || kind == created || kind == replaced)
}

func (w *watcher) noteChange(path string, ended bool) {
	w.dirty[path] = w.dirty[path] || ended
	w.changes++
}

// unwatch ends the watches at and below a path, which would follow their folders elsewhere.
func (w *watcher) unwatch(path string) {
	for id, names := range w.watches {
		names[""] = slices.DeleteFunc(names[""], func(dir string) bool { return fileset.Within(dir, path) })
		if len(names) == 1 && len(names[""]) == 0 {
			w.queue.remove(id)
			delete(w.watches, id)
		}
	}
}

// isIgnored is true of the index of a WAL, which SQLite rebuilds, and of a folder that belongs to the file system.
func isIgnored(name string) bool { return strings.HasSuffix(name, "-shm") || name == "lost+found" }
