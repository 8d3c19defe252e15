package consensus

import (
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/botnode/botnode/consensus/store"
)

// Offline is the data directory of a stopped node. When a majority is lost for good, a new cluster can be founded from
// it.
type Offline struct {
	opts  Options
	store *store.Store
}

// Survey says what a directory holds.
type Survey struct {
	// LastIndex and LastTerm identify the last entry, in the log or covered by the snapshot. Of two nodes, the one with
	// the higher term, or the higher index in the same term, has every committed entry that the other has.
	LastIndex, LastTerm uint64
	// LastAt is when the last entry was proposed, by its leader's clock; zero where only the snapshot is left.
	LastAt time.Time
	// Entries up to SnapshotIndex and up to CommittedIndex are known to be committed.
	SnapshotIndex, CommittedIndex uint64
	// Term is the highest term that the node has seen.
	Term uint64
	// Servers is the newest configuration, committed or not.
	Servers []Server
}

// OpenOffline opens a directory that no process uses. It uses ID, Dir, Key, Encrypt, Memory and Logger of o.
func OpenOffline(o Options) (*Offline, error) {
	o = o.withDefaults()
	st, err := o.openStore(newHCLogger(o.Logger))
	if err != nil {
		return nil, err
	}
	f := &Offline{opts: o, store: st}
	if has, err := raft.HasExistingState(st.Log, st.Vote, st.Snapshots); err != nil || !has {
		return nil, errors.Join(err, f.Close(), ErrNoState)
	}
	return f, nil
}

// ErrNoState says that a directory holds no log.
var ErrNoState = errors.New("the data directory contains no Raft log or snapshot")

// Close closes the files.
func (f *Offline) Close() error { return f.store.Close() }

// Replay restores the newest readable snapshot into a new machine and applies the rest of the log, whose last entries
// may be uncommitted.
func (f *Offline) Replay(m Machine) (Survey, error) {
	s := Survey{}
	term, err := f.store.Vote.GetUint64([]byte(keyTerm))
	if err != nil && err.Error() != "not found" {
		return s, fmt.Errorf("can't read the Raft term: %w", err)
	}
	s.Term = term
	if err := f.restore(m, &s); err != nil {
		return s, err
	}
	if err := f.apply(m, &s); err != nil {
		return s, err
	}
	return s, nil
}

// restore loads the newest readable snapshot into m, and records its position and members in s.
func (f *Offline) restore(m Machine, s *Survey) error {
	list, err := f.store.Snapshots.List()
	if err != nil {
		return fmt.Errorf("can't list snapshots: %w", err)
	}
	var errs []error
	for _, meta := range list {
		err := f.read(meta.ID, m.Restore)
		if err != nil {
			errs = append(errs, fmt.Errorf("snapshot %s: %w", meta.ID, err))
			f.opts.Logger.Warn("can't read snapshot", zap.String("code", "snapshot_damaged"),
				zap.String("id", meta.ID), zap.Error(err))
			continue
		}
		s.SnapshotIndex = meta.Index
		s.LastIndex = meta.Index
		s.LastTerm = meta.Term
		s.Servers = servers(meta.Configuration)
		return nil
	}
	return store.Damaged(store.PartSnapshot, errors.Join(errs...))
}

func (f *Offline) read(id string, to func(io.Reader) error) error {
	_, body, err := f.store.Snapshots.Open(id)
	if err != nil {
		return err
	}
	return errors.Join(to(body), body.Close())
}

func (f *Offline) apply(m Machine, s *Survey) error {
	first, err := f.store.Log.FirstIndex()
	if err != nil {
		return err
	}
	last, err := f.store.Log.LastIndex()
	if err != nil {
		return err
	}
	if first > s.SnapshotIndex+1 && last > s.SnapshotIndex {
		return store.Damaged(store.PartSnapshot,
			fmt.Errorf("%w: snapshot is at index %d, log starts at %d", ErrLogGap, s.SnapshotIndex, first))
	}
	s.CommittedIndex = f.store.Committed()
	if err := f.store.Check(s.SnapshotIndex); err != nil {
		return err
	}
	for i := s.SnapshotIndex + 1; i <= last; i++ {
		var e raft.Log
		if err := f.store.Log.GetLog(i, &e); err != nil {
			if i <= f.store.Snapshots.Reach() {
				err = store.ErrBelowDamagedSnapshot
			}
			return store.Damaged(store.PartLog, fmt.Errorf("entry %d: %w", i, err))
		}
		if e.Term < s.LastTerm {
			break // a deposed leader's entries above an installed snapshot: see tailLog
		}
		switch {
		case e.Type == raft.LogCommand && len(e.Data) > 0:
			m.Apply(e.Index, e.Data)
		case e.Type == raft.LogConfiguration:
			s.Servers = servers(raft.DecodeConfiguration(e.Data))
		}
		s.LastIndex = e.Index
		s.LastTerm = e.Term
		if !e.AppendedAt.IsZero() {
			s.LastAt = e.AppendedAt
		}
	}
	return nil
}

// Found turns the directory into a new cluster of this one node, with snap as its state. The caller must call Discard
// next. After a crash Found may be called again with the same index, and keeps the work already done.
func (f *Offline) Found(snap Snapshot, addr string, index, term uint64) error {
	conf := raft.Configuration{
		Servers: []raft.Server{{Suffrage: raft.Voter, ID: raft.ServerID(f.opts.ID), Address: raft.ServerAddress(addr)}},
	}
	done, err := f.Founded(index)
	if err != nil {
		return fmt.Errorf("can't list snapshots: %w", err)
	}
	if !done {
		// Create needs a transport only to encode addresses.
		_, trans := raft.NewInmemTransport(raft.ServerAddress(addr))
		sink, err := f.store.Snapshots.Create(raft.SnapshotVersionMax, index, term, conf, 1, trans)
		if err != nil {
			return fmt.Errorf("can't create a snapshot: %w", err)
		}
		if err := (fsmSnapshot{snap}).Persist(sink); err != nil {
			return fmt.Errorf("can't write a snapshot: %w", err)
		}
	}
	return nil
}

// Discard removes the log, which the snapshot of Found covers. The log must go because its entries name the old
// cluster's members.
func (f *Offline) Discard() error {
	first, err := f.store.Log.FirstIndex()
	if err != nil {
		return err
	}
	last, err := f.store.Log.LastIndex()
	if err != nil || last == 0 {
		return err
	}
	return f.store.Log.DeleteRange(first, last)
}

// Purge removes from the disk the snapshots that are older than the one of Found, and what is left of the log after
// Discard.
func (f *Offline) Purge() error { return f.store.Purge() }

// Founded reports whether Found has written the state of the new cluster.
func (f *Offline) Founded(index uint64) (bool, error) {
	list, err := f.store.Snapshots.List()
	return err == nil && len(list) > 0 && list[0].Index >= index, err
}

func servers(conf raft.Configuration) []Server {
	out := make([]Server, 0, len(conf.Servers))
	for _, s := range conf.Servers {
		out = append(out, Server{ID: string(s.ID), Addr: string(s.Address), Voter: s.Suffrage == raft.Voter})
	}
	return out
}
