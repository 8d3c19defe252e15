package datakey

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/botnode/botnode/internal/storage/durable"
)

// FileName is the file of a data directory that holds its key.
const FileName = "data-key.json"

// purposeSeal is the purpose (see Key.Derive) for which an outside key encrypts the data key.
const purposeSeal = "data key"

// Errors from opening a directory's key. None of them leaves the directory changed.
var (
	// ErrNeeded says that the key is sealed, and no outside key was given.
	ErrNeeded = errors.New("the data directory is encrypted with an external key: " +
		"pass the key file with --data-key-file")
	// ErrWrong says that none of the outside keys opens the directory's key.
	ErrWrong = errors.New("the key in --data-key-file doesn't decrypt the data directory: pass the correct file. " +
		"To replace the key, put the new one on the file's first line and the old one below it")
	// ErrLost says that the directory's own file is missing, damaged, or another directory's.
	ErrLost = errors.New("the data directory can't be decrypted without its " + FileName + ": restore that file")
)

// stored is the content of FileName. Exactly one field is set: the key in clear, or the key encrypted with an outside
// key.
type stored struct {
	Key    []byte `json:"key,omitempty"`
	Sealed []byte `json:"sealed,omitempty"`
}

// hasKey reports whether the file has a key in either form.
func (s *stored) hasKey() bool { return len(s.Key) == size || s.Sealed != nil }

// Open returns the key of a data directory that the caller has locked. If there are outside keys, Open makes sure that
// the stored key is encrypted with the first of them.
//
// id is the ID of the key that the directory is known to need. If id is "" and the directory has no key, Open creates a
// key.
func Open(dir, id string, outside Outside) (*Key, error) {
	k, current, err := load(dir, id, outside)
	if id == "" && errors.Is(err, os.ErrNotExist) {
		k = New()
		err = nil
	}
	if err != nil || current {
		return k, err
	}
	s := stored{Key: k.secret}
	if len(outside) > 0 {
		s = stored{Sealed: outside[0].AEAD(purposeSeal).Seal(nil, nil, k.secret, nil)}
	}
	b, err := json.Marshal(s)
	if err == nil {
		err = durable.WriteChecked(dir, FileName, b)
	}
	if err != nil {
		return nil, fmt.Errorf("can't store the data directory's encryption key: %w", err)
	}
	return k, nil
}

// Load returns a directory's key, which must have the ID id, and changes nothing.
func Load(dir, id string, outside Outside) (*Key, error) {
	k, _, err := load(dir, id, outside)
	return k, err
}

// load reads a directory's key. current reports whether the key is already stored in the form that outside calls for,
// so that the file needn't be rewritten.
func load(dir, id string, outside Outside) (k *Key, current bool, err error) {
	var s stored
	b, err := durable.ReadChecked(dir, FileName)
	switch {
	case errors.Is(err, os.ErrNotExist), errors.Is(err, durable.ErrDamaged):
		return nil, false, fmt.Errorf("%w (%w)", ErrLost, err)
	case err != nil:
		return nil, false, fmt.Errorf("can't read the data directory's encryption key: %w", err)
	case json.Unmarshal(b, &s) != nil || !s.hasKey():
		return nil, false, fmt.Errorf("%w (%s contains no key)", ErrLost, filepath.Join(dir, FileName))
	}
	if k, current, err = s.open(outside); err != nil {
		return nil, false, err
	}
	if id != "" && k.ID() != id {
		return nil, false, fmt.Errorf("%w (%s belongs to another data directory)",
			ErrLost, filepath.Join(dir, FileName))
	}
	return k, current, nil
}

func (s stored) open(outside Outside) (k *Key, current bool, err error) {
	if s.Sealed == nil {
		return &Key{s.Key}, len(outside) == 0, nil
	}
	if len(outside) == 0 {
		return nil, false, ErrNeeded
	}
	for i, o := range outside {
		if secret, err := o.AEAD(purposeSeal).Open(nil, nil, s.Sealed, nil); err == nil {
			return &Key{secret}, i == 0, nil
		}
	}
	return nil, false, ErrWrong
}
