package store

import (
	"errors"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"

	"github.com/botnode/botnode/internal/durable"
)

const (
	// copySuffix marks a copy of the log that is incomplete or not yet in force.
	copySuffix = ".new"
	// leftSuffix marks a log that its copy replaces. While such a log exists, the copy is in force.
	leftSuffix = ".old"
)

// moveTo migrates the log to another store. It first writes a complete, durable copy. It then renames the old log,
// which puts the copy in force. The next start undoes a move interrupted before the rename, and finishes one
// interrupted after it (finishMove).
func (l *checkedLog) moveTo(k Kind, o Options) error {
	log := filepath.Join(o.Dir, fileOf(l.kind))
	err := errors.Join(l.copyTo(k, o), l.engine.Close())
	l.engine = nil
	if err == nil {
		err = durable.Rename(log, log+leftSuffix)
	}
	if err == nil {
		err = finishMove(o.Dir)
	}
	if err != nil {
		return err
	}
	l.kind = k
	l.engine, err = openEngine(k, filepath.Join(o.Dir, fileOf(k)), o)
	return err
}

// finishMove finishes or undoes an interrupted move.
func finishMove(dir string) error {
	for _, k := range Kinds {
		left := filepath.Join(dir, fileOf(k)+leftSuffix)
		if _, err := os.Stat(left); err != nil {
			if err = ignoreAbsent(err); err != nil {
				return err
			}
			continue
		}
		log := filepath.Join(dir, fileOf(k.other()))
		if err := ignoreAbsent(durable.Rename(log+copySuffix, log)); err != nil {
			return err
		}
		if err := os.RemoveAll(left); err != nil {
			return err
		}
	}
	var errs []error
	for _, k := range Kinds {
		errs = append(errs, os.RemoveAll(filepath.Join(dir, fileOf(k)+copySuffix)))
	}
	return errors.Join(append(errs, durable.Sync(dir))...)
}

// other returns the store that isn't k.
func (k Kind) other() Kind {
	if k == WAL {
		return Bolt
	}
	return WAL
}

// fileOf names the file or the folder of a log.
func fileOf(k Kind) string {
	if k == Bolt {
		return boltFile
	}
	return walDir
}

// kindOf says where a directory keeps its log, if it has one.
func kindOf(dir string) (k Kind, known bool) {
	for _, k := range Kinds {
		if _, err := os.Stat(filepath.Join(dir, fileOf(k))); err == nil {
			return k, true
		}
	}
	return WAL, false
}

// copyBytes is about how much of a log is copied at a time.
const copyBytes = 4 << 20

// copyTo copies the entries with their checksums. Of the entries that a snapshot covers, it copies only those after the
// last damaged one; earlier ones are useless.
func (l *checkedLog) copyTo(k Kind, o Options) (err error) {
	to, err := openEngine(k, filepath.Join(o.Dir, fileOf(k)+copySuffix), o)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, to.Close()) }()
	first, err := l.FirstIndex()
	if err != nil {
		return err
	}
	last, err := l.LastIndex()
	if err != nil || last == 0 {
		return err
	}
	for i := min(last, l.snapshot()); i >= first; i-- {
		if l.GetLog(i, new(raft.Log)) != nil {
			first = i + 1
			break
		}
	}
	var batch []*raft.Log
	bytes := 0
	for i := first; i <= last; i++ {
		e := new(raft.Log)
		if err := l.read(i, e); err != nil {
			return err
		}
		batch, bytes = append(batch, e), bytes+len(e.Data)
		if i == last || bytes >= copyBytes {
			if err := to.StoreLogs(batch); err != nil {
				return err
			}
			batch, bytes = nil, 0
		}
	}
	return nil
}
