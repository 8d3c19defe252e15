package files

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// dirty has the paths at or below which something has changed. The value is true if a writer has closed the file, or if
// the file was created or replaced.
type dirty map[string]bool

// has reports whether a path is one of the dirty paths, or is below one.
func (d dirty) has(path string) bool {
	for ; path != "."; path = filepath.Dir(path) {
		if _, ok := d[path]; ok {
			return true
		}
	}
	return false
}

// eventKind says what has happened to a file.
type eventKind int

const (
	written     eventKind = iota
	closed                // a writer has closed it
	touched               // its mode or its times have changed
	created               // it is a new file
	replaced              // it was removed or renamed, or created as a folder
	folderMoved           // it is a folder that was moved away from this name
	unwatched             // the kernel has ended the watch
	overflowed            // the kernel has lost events, so anything may have changed
)

// event is one event of inotify.
type event struct {
	watch int    // the id of the watch
	name  string // of the file in the watched folder; "" if the event is about the watched file or folder itself
	kind  eventKind
}

// watcher knows which of the worker's replicated paths have changed, from the events of inotify. The kernel queues a
// write's event before the write returns, so whoever empties the queue knows of all earlier writes. The methods are
// safe for concurrent use.
//
// The watcher also passes the events of each large SQLite database to a tracker (tracker.go). The tracker opens the
// database's journal when that is created, and learns from it which parts of the database are written.
type watcher struct {
	leftOut []string       // the paths in the roots whose changes don't count
	closing sync.WaitGroup // the goroutines in which trackers close journals

	mu    sync.Mutex // guards what follows; reading the queue never blocks
	queue *queue     // nil after close
	roots []string   // the replicated paths
	// watches says, by a watch's id and then by a file's name, which paths an event counts for. See watch.
	watches   map[int]map[string][]string
	dirty     dirty               // what has changed since the last take
	changes   uint64              // counts all changes
	unclosed  map[string]bool     // the files that were written since they were last closed
	databases map[string]bool     // the files whose closes don't count as changes
	trackers  map[string]*tracker // of the large databases, by path
	pass      uint64              // counts how often the queue was emptied
	opened    bool                // a tracker has opened a journal during this pass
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
	q.close() // this takes milliseconds, so it is done without the lock
	w.closing.Wait()
}

// watch watches the location at on the disk, and has its events count as changes of path. If name is given, at is a
// folder, and only the events of that one name in it count. If name is "", at is where path itself is, and the events
// of the files in it count for the paths below path.
func (w *watcher) watch(at, name, path string) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	id, err := w.queue.add(at)
	if err != nil {
		return unlessMissing(err) // if it is missing, the watch of the folder above reports when it appears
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

// take returns the paths that have changed since the last take, and the number of all changes so far.
func (w *watcher) take() (dirty, uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.drain()
	paths := w.dirty
	w.dirty = dirty{}
	return paths, w.changes
}

// peek returns the paths that have changed since the last take, and leaves them for the next take.
func (w *watcher) peek() dirty {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.drain()
	return maps.Clone(w.dirty)
}

// mark counts paths as changed, although no event says so.
func (w *watcher) mark(paths ...string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, path := range paths {
		w.note(path, touched)
	}
}

// markAll counts all replicated paths as changed.
func (w *watcher) markAll() {
	w.mu.Lock()
	roots := w.roots
	w.mu.Unlock()
	for _, root := range roots {
		w.mark(withJournals(root)...)
	}
}

// setRoots replaces the replicated paths, and counts all of them as changed. No other path counts from now on.
func (w *watcher) setRoots(roots []string) {
	defer w.markAll()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.roots = roots
	isDropped := func(path string) bool { return !fileset.Covers(roots, path) }
	for id, names := range w.watches {
		for name, paths := range names {
			names[name] = slices.DeleteFunc(paths, isDropped)
		}
		maps.DeleteFunc(names, func(_ string, paths []string) bool { return len(paths) == 0 })
		if len(names) == 0 {
			w.queue.remove(id)
			delete(w.watches, id)
		}
	}
	maps.DeleteFunc(w.dirty, func(path string, _ bool) bool { return isDropped(path) })
	for database := range w.trackers {
		if isDropped(database) {
			w.untrack(database)
		}
	}
}

// isUnclosed reports whether a file was written since it was last closed.
func (w *watcher) isUnclosed(path string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.unclosed[path]
}

// ignoreCloses says whether the close of a file counts as no change. That is so for a database, which SQLite opens for
// writing even to read it.
func (w *watcher) ignoreCloses(path string, ignore bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.databases, path)
	if ignore {
		w.databases[path] = true
	}
}

// drain handles all queued events. If a tracker has opened a journal meanwhile, drain empties the queue once more. If
// that pass doesn't show the journal's removal, the opened file was the right journal, and not already the next one.
func (w *watcher) drain() {
	for more := w.queue != nil; more; more = w.opened {
		w.opened = false
		w.pass++
		w.queue.read(w.handle)
	}
}

// handle notes one event for each path that it counts for.
func (w *watcher) handle(e event) {
	names := w.watches[e.watch]
	switch {
	case e.kind == overflowed:
		// Events are lost, so treat each root as if it had been moved: it is read again, and gets new watches.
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
	// The event is about a file in a watched folder. names[""] has the paths for which that whole folder is watched.
	case e.name != "" && !isIgnored(e.name):
		for _, dir := range slices.Clone(names[""]) {
			w.note(dir+"/"+e.name, e.kind)
		}
	}
	// These paths watch just this one name, or, if e.name is "", the watched file or folder itself.
	for _, path := range names[e.name] {
		w.note(path, e.kind)
	}
}

// note records that something has happened to a path.
func (w *watcher) note(path string, kind eventKind) {
	mayBeFolder := kind == replaced || kind == folderMoved
	if fsm.IsLeftOut(w.leftOut, path, mayBeFolder) {
		return
	}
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

// noteChange adds a path to w.dirty. closedOrReplaced becomes its value there.
func (w *watcher) noteChange(path string, closedOrReplaced bool) {
	w.dirty[path] = w.dirty[path] || closedOrReplaced
	w.changes++
}

// unwatch ends the watches at and below the path of a folder that has moved. They would follow the folder to its new
// name, and report its changes under the old one.
func (w *watcher) unwatch(path string) {
	for id, names := range w.watches {
		names[""] = slices.DeleteFunc(names[""], func(dir string) bool { return fileset.Within(dir, path) })
		if len(names) == 1 && len(names[""]) == 0 { // no path uses the watch any more
			w.queue.remove(id)
			delete(w.watches, id)
		}
	}
}

// isIgnored is true of the names that are never replicated: the index of a WAL, which SQLite rebuilds, and a folder
// that belongs to the file system.
func isIgnored(name string) bool { return strings.HasSuffix(name, "-shm") || name == "lost+found" }
