package versions

import (
	"slices"
	"sync"
)

const (
	// maxWaitingBytes bounds the memory of the versions that wait for a slow disk. Beyond it the history gets a gap.
	maxWaitingBytes = 64 << 20
	// versionBytes is about what a waiting version needs for each of its files, even if that hasn't changed.
	versionBytes = 8
	// maxSkewMS is how far the clocks of two leaders may differ. A larger step back is a jump of the clock.
	maxSkewMS = 60_000
)

// waiting is a version that has yet to be written.
type waiting struct {
	Version
	// followsBreak means that there may have been other versions between the one before and this one.
	followsBreak bool
	// isAfterJump means that the version before doesn't count for the time up to this one, even if they are the same.
	isAfterJump bool
	// earlierUntil is the last time at which the version before is known to have been the current one.
	earlierUntil  int64
	beginsRelease bool
	// isRewrite means that most of the files are new, as after a VACUUM. The version then begins a segment at once, so
	// that the one before needn't stay in memory for a patch.
	isRewrite  bool
	firstIndex uint64 // of the first version whose place this one has taken, or its own
}

// line has the waiting versions of one bot.
type line struct {
	latest  Version
	waiting []waiting
	bytes   int64  // about how much memory the waiting versions don't share with each other
	index   uint64 // of the last entry after which the bot had files
}

// queue takes versions from the goroutine that applies the log, which must never wait for the disk.
type queue struct {
	mu    sync.Mutex // guards all that follows
	lines map[string]*line
	// written is the index up to which an earlier process has recorded the log, which a restart applies again.
	written uint64
	index   uint64 // of the last entry
	at      int64  // of the last entry that had a time
	highest int64  // the highest at
}

// note is Store.Note. It reports whether a version is ready to be written.
func (q *queue) note(index uint64, at int64, all []Version) (isReady bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if at != 0 && at < q.at && q.at-at <= maxSkewMS {
		at = q.at
	}
	// A clock that was set back and is now corrected skips times that earlier versions have. The files of the last
	// entry must not count for those times.
	isCorrected := q.at < q.highest-maxSkewMS && at >= q.highest
	hasJumped := at != 0 && (at < q.at || isCorrected)
	for _, v := range all {
		v.Index = index
		v.At = at
		l := q.lines[v.Bot]
		isNew := l == nil
		if isNew {
			l = new(line)
			q.lines[v.Bot] = l
		}
		l.index = index
		switch {
		case index <= q.written:
			*l = line{latest: v, index: index, waiting: []waiting{{Version: v, followsBreak: true}}}
		case at == 0 || hasJumped || isNew:
			l.add(waiting{Version: v, followsBreak: true, isAfterJump: hasJumped, earlierUntil: q.at})
		case !v.IsSameAs(&l.latest) || l.latest.At == 0:
			beginsRelease := v.Release != l.latest.Release && l.latest.Rev != 0
			l.add(waiting{Version: v, earlierUntil: at - 1, beginsRelease: beginsRelease})
		}
		isReady = isReady || l.isReady()
	}
	for bot, l := range q.lines {
		if isRemoved := l.index != index && l.latest.Rev != 0; isRemoved {
			none := Version{Index: index, Bot: bot}
			l.add(waiting{Version: none, followsBreak: true, earlierUntil: q.at})
		}
	}
	q.index = index
	if at != 0 {
		q.at = at
		q.highest = max(q.highest, at)
	}
	return isReady
}

// isReady reports whether a version should be written before its second is over.
func (l *line) isReady() bool {
	if len(l.waiting) == 1 {
		return l.waiting[0].isRewrite
	}
	return len(l.waiting) > 1
}

// add appends a version. It takes the place of the last one if both are of the same second, or if too much waits.
func (l *line) add(w waiting) {
	newBytes := w.Set.BytesNotIn(l.latest.Set)
	w.isRewrite = newBytes > max(w.Set.Size()/2, leastPatchBytes)
	l.latest = w.Version
	w.firstIndex = w.Index
	if len(l.waiting) == 0 {
		l.waiting = append(l.waiting, w)
		return
	}
	last := &l.waiting[len(l.waiting)-1]
	switch {
	case last.mayBeReplacedAt(w.At) && !w.followsBreak:
		last.Version = w.Version
		last.beginsRelease = w.beginsRelease
		last.isRewrite = w.isRewrite
	case l.bytes > maxWaitingBytes && len(l.waiting) > 2:
		last.Version = w.Version
		last.beginsRelease = w.beginsRelease
		last.followsBreak = true
	default:
		l.bytes += newBytes + versionBytes*int64(w.Set.Len())
		l.waiting = append(l.waiting, w)
	}
}

// mayBeReplacedAt reports whether a later version with this time makes w needless.
func (w *waiting) mayBeReplacedAt(at int64) bool {
	return !w.followsBreak && !w.beginsRelease && !w.isRewrite && w.At/1000 == at/1000
}

// batch is what the queue hands to the disk.
type batch struct {
	versions []waiting
	// index and at say up to which entry all versions have been handed over.
	index uint64
	at    int64
}

// take removes the waiting versions, except those that a version with the time now may yet replace.
func (q *queue) take(now int64) batch {
	q.mu.Lock()
	defer q.mu.Unlock()
	b := batch{index: q.index, at: q.at}
	for _, l := range q.lines {
		count := len(l.waiting)
		if count > 0 && l.waiting[count-1].mayBeReplacedAt(now) {
			count--
			b.index = min(b.index, l.waiting[count].firstIndex-1)
			b.at = min(b.at, l.waiting[count].earlierUntil)
		}
		b.versions = append(b.versions, l.waiting[:count]...)
		l.waiting = slices.Clone(l.waiting[count:])
		l.bytes = 0
	}
	return b
}
