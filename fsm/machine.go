package fsm

import (
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
)

// Observer is told what each applied entry did. Its methods are called in log
// order on the applying goroutine while the state is locked: they must not
// block and must not call the Machine.
type Observer interface {
	// Applied reports the index of an entry and its changes to journals.
	// The observer may keep the slices, except for the contents of Events.
	Applied(index uint64, changes Changes)
	// Restored reports that the whole state was replaced.
	Restored(index uint64)
}

// Machine is a State behind a lock: one goroutine applies, any may read.
type Machine struct {
	rules   atomic.Uint64                 // a copy of state.Rules
	offered atomic.Pointer[decodedCaches] // see OfferCaches

	// Strict compares the digest with one computed from scratch after each
	// entry, and panics when they differ. For tests. Set before use.
	Strict bool
	// OnFatal is called, with the state locked, when an error means that this node must stop. Set
	// before use; nil panics.
	OnFatal func(error)
	// HashEvery is how many entries lie between two hash points, the same on all
	// nodes of a cluster. Set before use; 0 for none.
	HashEvery uint64

	mu        sync.RWMutex // guards everything below
	state     *State
	index     uint64 // index of the last applied entry
	hashes    hashes // digests at recent hash points
	effort    effort
	stopped   error // why nothing is applied any more, or nil
	observers []Observer
	scratch   []byte        // buffer to unpack the next entry; only the applying goroutine uses it
	changed   chan struct{} // closed and replaced after each entry
}

// NewMachine returns a machine with an empty state.
func NewMachine() *Machine {
	return &Machine{HashEvery: DefaultHashEvery, state: NewState(), changed: make(chan struct{})}
}

// Observe adds an observer. Call it before the first entry is applied.
func (m *Machine) Observe(o Observer) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.observers = append(m.observers, o)
}

// Apply applies one log entry and returns a []Result, one per command. A malformed entry has a
// single result and only advances the index.
func (m *Machine) Apply(index uint64, entry []byte) any {
	// Parse before locking, so that readers needn't wait.
	cmds, results, buf, err := parse(m.scratch, entry)
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.stopped == nil && err != nil {
		m.fatal(fmt.Errorf("entry %d: %w", index, err))
	}
	if m.stopped != nil {
		// The state stays as it was before the entry that stopped the node.
		return []Result{refused("this node has stopped: " + m.stopped.Error())}
	}
	m.state.changes.reset()
	m.state.refersToEntry = false
	m.state.copiedBytes = 0
	agreed := m.state.agreed.Index
	for i, c := range cmds {
		if c.cmd != nil {
			results[i] = m.state.applyParsed(c)
		}
	}
	m.effort.add(m.state, max(len(buf), len(entry)))
	m.hashes.every = m.HashEvery
	m.hashes.passed(m.index, index, m.state.Digest)
	m.index = index
	m.rules.Store(m.state.Rules)
	for _, o := range m.observers {
		o.Applied(index, *m.state.changes)
	}
	m.wake()
	m.reuse(buf)
	// If one of the commands has recorded a newer digest that a majority agrees on, compare this node's own with it.
	if m.state.agreed.Index != agreed {
		m.checkAgreedHash()
	}
	if m.Strict && m.state.Digest() != m.state.Recompute() {
		m.fatal(fmt.Errorf("the state is inconsistent at Raft index %d: its checksum doesn't match its contents",
			index))
	}
	return results
}

// reuse saves an entry's buffer for a later entry, unless the state refers to the buffer, or one huge event has made
// the buffer large.
func (m *Machine) reuse(buf []byte) {
	switch {
	case buf == nil: // an uncompressed entry needs no buffer
		return
	case m.state.refersToEntry:
		// Comparing the addresses of the first bytes tells whether buf is the scratch buffer.
		if len(buf) > 0 && cap(m.scratch) > 0 && &buf[0] == &m.scratch[:1][0] {
			m.scratch = nil // the state owns it now
		}
		return
	case cap(buf) > 2*MaxBatch:
		return
	}
	if m.Strict {
		clear(buf) // expose any reference that is left
	}
	if cap(buf) >= cap(m.scratch) {
		m.scratch = buf // a small entry's own buffer doesn't replace a larger one
	}
}

// wake tells all who wait for Changed.
func (m *Machine) wake() {
	close(m.changed)
	m.changed = make(chan struct{})
}

// fatal stops the machine: nothing is applied or captured from here on.
func (m *Machine) fatal(err error) {
	m.stopped = err
	if m.OnFatal == nil {
		panic(err)
	}
	m.OnFatal(err)
}

// parsed is a command with the generation that it was proposed under; cmd is nil if parsing already
// gave its result.
type parsed struct {
	generation uint64
	cmd        Command
}

// parse decodes the commands of an entry, and fills in the results of malformed or skipped commands. It unpacks the
// entry into scratch if the entry fits. parse returns the buffer that the commands refer to, or nil if they refer to
// the entry itself. An error means that this version can't know what the entry does.
func parse(scratch, entry []byte) ([]parsed, []Result, []byte, error) {
	raws, buf, err := splitBatch(scratch, entry)
	if err != nil {
		// This result is equal on all nodes, because they all have the same bytes.
		return nil, []Result{{Code: Malformed, Msg: err.Error()}}, nil, nil
	}
	cmds := make([]parsed, len(raws))
	results := make([]Result, len(raws))
	for i, raw := range raws {
		if cmds[i], results[i], err = parseCommand(raw); err != nil {
			return nil, nil, nil, err
		}
	}
	return cmds, results, buf, nil
}

// parseCommand decodes one command. A malformed or skipped command gets a Result instead. An error means that this node
// must stop.
func parseCommand(raw []byte) (parsed, Result, error) {
	generation, cmd, err := Decode(raw)
	var unknown *UnknownKindError
	switch {
	case errors.As(err, &unknown):
		if unknown.isSkippable {
			return parsed{}, refused("skipped: this version of botnode doesn't know this kind of Raft command"), nil
		}
		return parsed{}, Result{}, err
	case err != nil:
		return parsed{}, Result{Code: Malformed, Msg: err.Error()}, nil
	}
	if rules, ok := cmd.(*Rules); ok && rules.N > KnownRules {
		return parsed{}, Result{}, &NewerRulesError{Rules: rules.N}
	}
	return parsed{generation: generation, cmd: cmd}, Result{}, nil
}

// Apply applies one command. It returns an error only for an unknown kind that must not be skipped,
// or for newer rules; everything else is a Result.
func (s *State) Apply(cmd []byte) (Result, error) {
	c, res, err := parseCommand(cmd)
	if c.cmd == nil {
		return res, err
	}
	return s.applyParsed(c), nil
}

// applyParsed applies a command if its generation is in force.
func (s *State) applyParsed(c parsed) Result {
	if c.generation != s.Generation && !ignoresGeneration(c.cmd) {
		return Result{
			Code: StaleGeneration, Version: s.Generation,
			Msg: "the write is out of date: it was sent before the cluster was restored or recovered",
		}
	}
	if !s.Allows(c.cmd) {
		return needsRules(rulesOf(c.cmd))
	}
	if !s.hasRules(RulesRanges) && needsRulesRanges(c.cmd) {
		return needsRules(RulesRanges)
	}
	if s.BotsHeld != "" && startsWork(c.cmd) {
		return botsHeld
	}
	r := c.cmd.apply(s)
	s.refersToEntry = s.refersToEntry || retainsBytes(c.cmd)
	if r.Code == OK {
		s.changes.note(c.cmd)
		if endsClients(c.cmd) {
			s.clientsRev++
		}
	}
	return r
}

// retainsBytes reports whether the state may refer to a command's bytes after it was
// applied. The journal copies what it takes of Events.
func retainsBytes(cmd Command) bool {
	switch cmd := cmd.(type) {
	case *Events, *Fragment, *Fail, *Yield, *Permit, *ReleasePermit, *Grant, *Up, *Down, *Disconnect,
		*Connect, *Import, *Sweep, *Succession, *Succeed, *Settle, *ReportDiscord, *ReturnShard, *Repair,
		*CountMembers, *ReportSlowDisk:
		return false
	case *RememberAnswers, *Offer, *BeginCopy, *UpdateCopy, *Leave, *Ack, *RestartConsumer, *DropConsumer,
		*ReportHazard, *DescribeCopy, *EndLingering, *ReportUse, *ReportFindings, *PutDeferral, *AddHistory,
		*ReportErrors, *NoteOutcomes, *PutTrial:
		return false
	case *SetUpWorker, *ReportFolder, *ReportInstall, *WriteFiles, *ClaimFiles, *ResetFiles, *Rollback, *EndTrial,
		*ChangePaths, *ReportFileLimits, *ReportDisk, *ChangeEnv, *SetPlainNames, *LaunchPart, *JudgeCanary,
		*AgeSavedFiles, *ChangeFoundPaths, *ReportTies, *NoteFiles:
		return false
	case *Done:
		return len(cmd.Writes) > 0
	}
	return true
}

// ignoresGeneration reports whether a command is accepted under any generation.
func ignoresGeneration(c Command) bool {
	switch c.(type) {
	case *Renew, *Init:
		return true
	}
	return false
}

// Rules returns the rules in force. Unlike View it never waits for an entry that is being applied.
func (m *Machine) Rules() uint64 { return m.rules.Load() }

// Index returns the index of the last applied entry.
func (m *Machine) Index() uint64 {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.index
}

// Changed returns a channel that is closed after the next applied entry or
// restore.
func (m *Machine) Changed() <-chan struct{} {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.changed
}

// View calls f with the state read-locked. f must be quick, must not change the state, and may keep
// only what is documented as immutable.
func (m *Machine) View(f func(index uint64, s *State)) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	f(m.index, m.state)
}

// Capture captures the state for a snapshot. It fails only once the machine has stopped.
func (m *Machine) Capture() (*Capture, error) {
	// Capturing needs the write lock, because it marks the memory that the capture shares with the state.
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.stopped != nil {
		return nil, m.stopped
	}
	return m.state.capture(m.index), nil
}

// CaptureBackup is Capture without the events that are finished. A restore has no use for them, and in a backup they
// would neither expire nor be erased.
func (m *Machine) CaptureBackup() (*Capture, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.stopped != nil {
		return nil, m.stopped
	}
	for _, b := range m.state.bots {
		putBack := b.hideFinished()
		defer putBack()
	}
	return m.state.capture(m.index), nil
}

// Restore replaces the state by a snapshot's. On an error the old one stays.
func (m *Machine) Restore(from io.Reader) error {
	next, index, err := readSnapshot(from, readOptions{had: m.pendingAt, decoded: m.offered.Swap(nil)})
	if err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	next.clientsRev = m.state.clientsRev + 1
	m.state = next
	m.index = index
	m.rules.Store(next.Rules)
	m.effort.writes = next.cacheWrites()
	m.hashes.points = nil // they describe the old state
	for _, o := range m.observers {
		o.Restored(index)
	}
	m.wake()
	return nil
}

// pendingAt returns this node's pending entry at the position of a snapshot's entry, or nil. A restore lets the two
// entries share their payload if it is equal, so that a large backlog isn't in memory twice.
func (m *Machine) pendingAt(e *Entry) *Entry {
	m.mu.RLock()
	defer m.mu.RUnlock()
	_, sh, _ := m.state.shard(e.Bot, e.Shard)
	if sh == nil {
		return nil
	}
	had, _ := sh.pending.Get(e.Pos)
	return had
}
