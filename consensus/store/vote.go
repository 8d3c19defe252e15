package store

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/botnode/botnode/internal/storage/durable"
)

// voteFile holds the term and the vote.
const voteFile = "vote.json"

// vote stores the few values that raft changes in elections. Their file has a checksum and is replaced as a whole: a
// flipped bit in the term or the vote would amount to a vote that was never cast.
type vote struct {
	dir string // "" in memory

	mu     sync.Mutex // guards what follows
	values map[string][]byte
	// voteTerm is the term of a vote whose candidate hasn't been set yet, or nil.
	voteTerm []byte
}

// Raft stores a vote as two values, first the term and then the candidate. After a crash between two writes, the
// previous candidate would have the new term's vote, whatever its log lacks (hashicorp/raft issue 661). So the term is
// kept back, and written together with the candidate.
const (
	keyVoteTerm      = "LastVoteTerm"
	keyVoteCandidate = "LastVoteCand"
)

var _ raft.StableStore = (*vote)(nil)

// openVote reads the file. known says that the directory isn't new, so the file must exist.
func openVote(dir string, known bool) (*vote, error) {
	s := &vote{dir: dir, values: map[string][]byte{}}
	b, err := durable.ReadChecked(dir, voteFile)
	if errors.Is(err, os.ErrNotExist) && !known {
		return s, durable.WriteChecked(dir, voteFile, []byte("{}"))
	}
	if err == nil {
		err = json.Unmarshal(b, &s.values)
	}
	return s, Damaged(PartVote, err)
}

// Set implements raft.StableStore.
func (s *vote) Set(key, value []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if string(key) == keyVoteTerm {
		s.voteTerm = bytes.Clone(value)
		return nil
	}
	next := maps.Clone(s.values)
	if string(key) == keyVoteCandidate && s.voteTerm != nil {
		next[keyVoteTerm] = s.voteTerm
		s.voteTerm = nil
	}
	next[string(key)] = append([]byte{}, value...)
	if s.dir != "" {
		b, err := json.Marshal(next)
		if err == nil {
			err = durable.WriteChecked(s.dir, voteFile, b)
		}
		if err != nil {
			return err
		}
	}
	s.values = next
	return nil
}

// clone returns a copy in memory.
func (s *vote) clone() *vote {
	s.mu.Lock()
	defer s.mu.Unlock()
	return &vote{values: s.values} // Set replaces the map instead of changing it
}

// errNoValue has the text by which raft tells an absent value from a failure.
var errNoValue = errors.New("not found")

// Get implements raft.StableStore.
func (s *vote) Get(key []byte) ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if v, ok := s.values[string(key)]; ok {
		return v, nil
	}
	return nil, errNoValue
}

// SetUint64 implements raft.StableStore.
func (s *vote) SetUint64(key []byte, value uint64) error {
	return s.Set(key, binary.BigEndian.AppendUint64(nil, value))
}

// GetUint64 implements raft.StableStore.
func (s *vote) GetUint64(key []byte) (uint64, error) {
	v, err := s.Get(key)
	if err != nil {
		return 0, err
	}
	if len(v) != 8 {
		return 0, fmt.Errorf("invalid value for %s: got %d bytes, expected an 8-byte number", key, len(v))
	}
	return binary.BigEndian.Uint64(v), nil
}
